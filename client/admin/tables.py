"""Import and export, for administrators: people, seats, bookings and closures as CSV or .xlsx, and public holidays. Calls of `AsyncClient`."""

from __future__ import annotations

from typing import Any, Literal

from deskraft.client._session import BaseClient
from deskraft.client.admin.table_files import ReadOptions, table_body
from deskraft.client.models import Holidays, Imported

_IMPORT = "/api/v1/admin/import"
_EXPORT = "/api/v1/admin/export"


class Tables(BaseClient):
    """Imports and exports. For anybody but administrators each raises Refused "forbidden"."""

    async def import_table(
        self,
        what: Literal["people", "seats", "bookings"],
        csv: str | bytes,
        *,
        space_id: str | None = None,
        dry_run: bool = False,
        key: str | None = None,
        options: ReadOptions | None = None,
    ) -> Imported:
        """Import all rows of a table, or none. `csv` is text, or the bytes of a CSV or .xlsx file.
        `space_id`: whose seats and bookings they are, whatever the table says.

        Raises Refused: "import-refused" with `problem.lines`. A dry run answers with the same lines, and a `preview` of the rows.
        """
        body: dict[str, Any] = {"what": what, **table_body(csv, options)}
        if space_id is not None:
            body["space_id"] = space_id
        query = {"dry_run": "true"} if dry_run else None
        return await self.send("POST", _IMPORT, body, Imported, query=query, key=key)

    async def export_table(
        self,
        what: Literal["people", "seats", "bookings", "closures"],
        *,
        space_id: str = "",
        first: str = "",
        last: str = "",
        status: str = "",
        search: str = "",
        file_format: Literal["csv", "xlsx"] = "csv",
        delimiter: Literal["comma", "semicolon"] = "comma",
    ) -> bytes:
        """A table as CSV (RFC 4180) in UTF-8, or as a workbook. Bookings can be those of one `status` that begin on the local days `first`
        to `last`, people those with `search` in their login. Raises Refused: "report-too-large".
        """
        given = {
            "what": what,
            "space_id": space_id,
            "from": first,
            "to": last,
            "status": status,
            "search": search,
            "format": "" if file_format == "csv" else file_format,
            "delimiter": "" if delimiter == "comma" else delimiter,
        }
        return await self.fetch(_EXPORT, {name: value for name, value in given.items() if value})

    async def holidays(
        self, country: str | None = None, year: int | None = None, *, region: str = "", language: str = "en"
    ) -> Holidays:
        """The public holidays of a country in a year; without a year its regions, without a country which ones there are."""
        query = {"country": country, "year": year, "region": region or None, "language": language}
        return await self._read("/api/v1/admin/holidays", Holidays, query, signed=True)
