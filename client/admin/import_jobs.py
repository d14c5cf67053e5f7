"""Imports a large file as a job: sends it in pieces, follows its progress, and sends it again if its node is lost."""

from __future__ import annotations

import asyncio
import time
from collections.abc import Callable, Iterable
from contextlib import suppress
from typing import Any

from deskraft.client._session import BaseClient
from deskraft.client.errors import DeskraftError, NoNodeAnswers, OutcomeUnknown, Refused
from deskraft.client.models import Imported, ImportJob, Problem
from deskraft.wire.problems import LineView

PIECE_BYTES = 128 * 1024  # arrives within a request's time at 1 Mbit/s
POLL_SECONDS = 0.25
SEARCH_SECONDS = 5.0  # for the node that has the job; then it counts as lost
MAX_ATTEMPTS = 4

_JOBS = "/api/v1/admin/import-jobs"
_LARGE_BYTES = 1024 * 1024
_LARGE_WORKBOOK_BYTES = 256 * 1024  # far more than 1,000 rows take
_SEARCH_PAUSE_SECONDS = 0.03
_NEEDS_JOB = ("too-many-rows", "file-too-large", "workbook-too-large", "too-much-history")
_RUNNING = ("receiving", "reading", "checking", "importing")
_PROBLEMS = "urn:deskraft:problem:"

Progress = Callable[[ImportJob], None]


def is_large(data: bytes) -> bool:
    """Whether it is no use to try a single request."""
    return len(data) > (_LARGE_WORKBOOK_BYTES if data.startswith(b"PK\x03\x04") else _LARGE_BYTES)


def needs_job(lines: Iterable[LineView]) -> bool:
    """Whether a single request has found the table too large."""
    return any(each.code in _NEEDS_JOB for each in lines)


class ImportJobs(BaseClient):
    """The base of `Tables`."""

    async def _import_as_job(self, terms: dict[str, Any], data: bytes, progress: Progress | None) -> Imported:
        """After a resumption, the rows of earlier attempts count as unchanged. Raises as `import_table`."""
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
            with suppress(DeskraftError, TimeoutError):  # the node forgets it by itself, later
                await asyncio.wait_for(self.send_no_content("DELETE", path, None), POLL_SECONDS * 4)

    async def _request_from_its_node(self, method: str, path: str, body: object) -> ImportJob:
        """After `job-not-here` the next request goes to another node, by the client's choice or a load balancer's."""
        give_up_at = time.monotonic() + SEARCH_SECONDS
        while True:
            try:
                return await self.send(method, path, body, ImportJob)
            except Refused as refused:
                if refused.code != "job-not-here" or time.monotonic() >= give_up_at:
                    raise
            await asyncio.sleep(_SEARCH_PAUSE_SECONDS)


def _result(job: ImportJob, *, dry_run: bool) -> Imported:
    found = job.result
    if found is None:
        raise Refused(
            Problem(
                type=_PROBLEMS + job.error_code, status=409, title="The import has stopped", detail=job.error
            )
        )
    if found.lines and not dry_run:
        problem = Problem(
            type=_PROBLEMS + "import-refused", status=422, title="The table cannot be imported", detail="Nothing was done.",
            lines=found.lines, reading=found.reading,
        )  # fmt: skip
        raise Refused(problem)
    return found
