"""The `AsyncClient` methods that import and export people, seats, bookings and closures as CSV or .xlsx, and list public holidays."""

from typing import Any, Literal

from deskraft.client.admin.import_jobs import ImportJobs, Progress, is_large, needs_job
from deskraft.client.admin.table_files import (
    READING_SECONDS,
    WRITING_SECONDS,
    ReadOptions,
    options_body,
    table_body,
)
from deskraft.client.errors import Refused
from deskraft.client.models import Holidays, Imported

_IMPORT = "/api/v1/admin/import"
_EXPORT = "/api/v1/admin/export"


class Tables(ImportJobs):
    """Client methods for imports and exports. They raise Refused "forbidden" unless the caller is an administrator."""

    async def import_table(
        self,
        what: Literal["people", "seats", "bookings", "assignments"],
        csv: str | bytes,
        *,
        space_id: str | None = None,
        dry_run: bool = False,
        key: str | None = None,
        options: ReadOptions | None = None,
        history: bool = False,
        progress: Progress | None = None,
        paid: bool = False,
        create_groups: bool | None = None,
        sync: bool = False,
        adopt: bool = False,
        update: bool = True,
        atomic: bool = True,
        hold: bool = False,
    ) -> Imported:
        """Import a table. `csv` is text, or the bytes of a CSV or .xlsx file. `space_id` overrides the table's space column.
        `history` also imports bookings that have already started. With `paid`, the bookings spend no passes. `create_groups`
        creates the missing groups that a table of people names; by default only the groups in a `team` column are created.
        `sync` blocks the missing people whom an import created or a `sync` list named; with `adopt`, also
        those whom any other list named. With `update=False`, existing accounts stay as they are. With `hold`,
        a doubtful row of people waits while the other rows apply, and `held` in the result has its question.

        A table of up to 1,000 rows and 1 MiB is imported atomically. A larger table, except one of assignments, becomes a job,
        which is validated in full and then applied in batches; `progress` is called with the job's state a few times a second.
        With `atomic=False`, so does a table of over 200 lines or 16 KiB, which keeps the nodes responsive meanwhile.
        If the job's node fails, the import resumes on another node. After any other interruption, call this method again:
        nothing is imported twice.

        Raises Refused: "import-refused" with `problem.lines`. A dry run returns the same lines, and a `preview` of the rows.
        """
        body: dict[str, Any] = {"what": what}
        if space_id is not None:
            body["space_id"] = space_id
        flags = {"history": history, "paid": paid, "sync": sync, "adopt": adopt, "hold": hold}
        body |= {name: True for name, is_set in flags.items() if is_set}
        if not update:
            body["update"] = False
        if create_groups is not None:
            body["create_groups"] = create_groups
        data = csv.encode() if isinstance(csv, str) else csv
        has_jobs = what != "assignments"
        if not (has_jobs and is_large(data, atomic=atomic)):
            query = {"dry_run": "true"} if dry_run else None
            try:
                result = await self.send(
                    "POST",
                    _IMPORT,
                    body | table_body(csv, options),
                    Imported,
                    query=query,
                    key=key,
                    outside_seconds=READING_SECONDS,
                )
                if not (has_jobs and needs_job(result.lines)):
                    return result
            except Refused as refused:
                if not has_jobs or (
                    refused.code != "body-too-large" and not needs_job(refused.problem.lines)
                ):
                    raise
        body |= options_body(options) | ({"encoding": "utf-8"} if isinstance(csv, str) else {})
        return await self._import_as_job(body | {"dry_run": dry_run}, data, progress)

    async def export_table(
        self,
        what: Literal["people", "seats", "bookings", "closures", "assignments"],
        *,
        space_id: str = "",
        first: str = "",
        last: str = "",
        status: str = "",
        search: str = "",
        file_format: Literal["csv", "xlsx"] = "csv",
        delimiter: Literal["comma", "semicolon"] = "comma",
    ) -> bytes:
        """Export a table as CSV (RFC 4180) in UTF-8, or as a workbook. `status` and the local start dates `first` to `last` filter
        bookings; `search` filters people by login. Raises Refused: "report-too-large".
        """
        params = {
            "what": what,
            "space_id": space_id,
            "from": first,
            "to": last,
            "status": status,
            "search": search,
            "format": "" if file_format == "csv" else file_format,
            "delimiter": "" if delimiter == "comma" else delimiter,
        }
        query = {name: value for name, value in params.items() if value}
        return await self.fetch(_EXPORT, query, outside_seconds=WRITING_SECONDS)

    async def holidays(
        self, country: str | None = None, year: int | None = None, *, region: str = "", language: str = "en"
    ) -> Holidays:
        """Return a country's public holidays in a year. Without `year`, list the country's regions; without `country`, the
        supported countries.
        """
        query = {"country": country, "year": year, "region": region or None, "language": language}
        return await self._read("/api/v1/admin/holidays", Holidays, query, signed=True)
