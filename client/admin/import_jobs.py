"""Imports a large file as a job: uploads it in chunks, polls the progress, and starts again if the job's node fails."""

import asyncio
import time
from collections.abc import Callable, Iterable
from contextlib import suppress
from typing import Any

from deskraft.client._session import BaseClient
from deskraft.client.errors import DeskraftError, NoNodeAnswers, OutcomeUnknown, Refused
from deskraft.client.models import Imported, ImportJob, Problem
from deskraft.wire.problems import LineView

PIECE_BYTES = 128 * 1024  # Small enough to upload within the request timeout at 1 Mbit/s.
POLL_SECONDS = 0.25
SEARCH_SECONDS = 5.0  # How long to search for the node that runs the job before treating the job as lost.
MAX_ATTEMPTS = 4

_JOBS = "/api/v1/admin/import-jobs"
_LARGE_BYTES = 1024 * 1024
_LARGE_WORKBOOK_BYTES = 256 * 1024  # Far larger than a workbook of 1,000 rows.
# One log entry with more rows than such a file has would stall every node for much longer than a job's part does.
_SMALL_BYTES = 16 * 1024
_SMALL_LINES = 200
_SEARCH_PAUSE_SECONDS = 0.03
_NEEDS_JOB = ("too-many-rows", "file-too-large", "workbook-too-large", "too-much-history")
_RUNNING = ("receiving", "reading", "checking", "importing")
_PROBLEMS = "urn:deskraft:problem:"

Progress = Callable[[ImportJob], None]


def is_large(data: bytes, *, atomic: bool = True) -> bool:
    """Return whether the file is too large to try importing it in a single request."""
    if not atomic:
        return len(data) > _SMALL_BYTES or data.count(b"\n") > _SMALL_LINES
    return len(data) > (_LARGE_WORKBOOK_BYTES if data.startswith(b"PK\x03\x04") else _LARGE_BYTES)


def needs_job(lines: Iterable[LineView]) -> bool:
    """Return whether the errors of a single-request import show that the table is too large and needs a job."""
    return any(line.code in _NEEDS_JOB for line in lines)


class ImportJobs(BaseClient):
    """The base class of `Tables`, which runs large imports as jobs."""

    async def _import_as_job(self, terms: dict[str, Any], data: bytes, progress: Progress | None) -> Imported:
        """Import the file as a job, and start a new job if its node fails. Raises the same errors as `import_table`.

        After a restart, rows that an earlier attempt imported are reported as unchanged.
        """
        for attempts_left in reversed(range(MAX_ATTEMPTS)):
            job = await self.send("POST", _JOBS, terms | {"size": len(data)}, ImportJob)
            try:
                job = await self._follow(job, data, progress or (lambda _: None))
                return _result(job, dry_run=terms["dry_run"])
            except (Refused, NoNodeAnswers, OutcomeUnknown) as error:
                if not attempts_left or (
                    isinstance(error, Refused) and error.code not in ("job-not-here", "unavailable")
                ):
                    raise
        raise AssertionError("the last attempt returns or raises")

    async def _follow(self, job: ImportJob, data: bytes, progress: Progress) -> ImportJob:
        path = f"{_JOBS}/{job.id}"
        try:
            while job.status in _RUNNING:
                progress(job)
                if job.status == "receiving":
                    chunk = {"offset": job.done, "data": data[job.done : job.done + PIECE_BYTES]}
                    job = await self._request_from_its_node("PUT", f"{path}/file", chunk)
                else:
                    await asyncio.sleep(POLL_SECONDS)
                    job = await self._request_from_its_node("GET", path, None)
            progress(job)
            return job
        finally:
            # Cleanup is best effort: the node eventually deletes the job anyway.
            with suppress(DeskraftError, TimeoutError):
                await asyncio.wait_for(self.send_no_content("DELETE", path, None), POLL_SECONDS * 4)

    async def _request_from_its_node(self, method: str, path: str, body: object) -> ImportJob:
        """Send a request about a job, retrying on `job-not-here` until it reaches the node that runs the job.

        Each retry goes to another node, chosen by the client or by a load balancer.
        """
        give_up_at = time.monotonic() + SEARCH_SECONDS
        while True:
            try:
                return await self.send(method, path, body, ImportJob)
            except Refused as refused:
                if refused.code != "job-not-here" or time.monotonic() >= give_up_at:
                    raise
            await asyncio.sleep(_SEARCH_PAUSE_SECONDS)


def _result(job: ImportJob, *, dry_run: bool) -> Imported:
    result = job.result
    if result is None:
        raise Refused(
            Problem(
                type=_PROBLEMS + job.error_code, status=409, title="The import has stopped", detail=job.error
            )
        )
    if result.lines and not dry_run:
        problem = Problem(
            type=_PROBLEMS + "import-refused", status=422, title="The table cannot be imported", detail="Nothing was done.",
            lines=result.lines, reading=result.reading,
        )  # fmt: skip
        raise Refused(problem)
    return result
