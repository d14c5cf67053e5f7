"""Runs an import job on its node through the states receiving, reading, checking and importing."""

import asyncio
import logging
import time
from collections.abc import Awaitable, Callable
from dataclasses import dataclass
from functools import partial
from itertools import batched, count

from deskraft.api.core.problems import KINDS, ApiError, body_error
from deskraft.api.core.uuid7 import uuid7
from deskraft.api.imports.jobs import parsing, worker
from deskraft.api.imports.people.person import StaffOptions
from deskraft.api.imports.plans import ROWS_A_TURN, SKIPPED, first_lines, unreadable_view
from deskraft.api.imports.review import Entry, Review, fits_one_entry
from deskraft.api.imports.schemas import ImportJobBody, options_of
from deskraft.node.replica import (
    DiskFullError,
    NotYetError,
    OutcomeUnknownError,
    OverloadedError,
    Replica,
    UnavailableError,
)
from deskraft.statemachine.accounts.security_log.model import Origin
from deskraft.statemachine.imports.model import (
    HeldRows,
    ImportBookings,
    ImportCommand,
    Imported,
    ImportPeople,
    JobPart,
)
from deskraft.statemachine.imports.rules import ADDED, CHANGED, LEFT
from deskraft.statemachine.outcomes import Outcome
from deskraft.statemachine.versions import SINCE
from deskraft.wire.problems import LineView
from deskraft.wire.tables import ImportJobView, ImportView

MAX_JOB_ROWS = 250_000  # Rows in an import job's file. More cause the line error too-many-rows.
# Size of an import job's file. A larger file causes the line error file-too-large.
MAX_JOB_FILE_BYTES = 64 * 1024 * 1024
# Unpacked size of an import job's workbook. A larger workbook causes the line error workbook-too-large.
MAX_JOB_UNPACKED_BYTES = 256 * 1024 * 1024
# Import jobs per node. A further job evicts the least recently used idle job, or gets overloaded if all are running.
MAX_JOBS = 4
JOB_KEPT_SECONDS = 900  # An import job is deleted after it has been idle and unpolled for this long.
PART_ROWS = 100  # The number of rows that an import job writes per log entry.
# An import job stops after this many validations have been invalidated by concurrent changes.
MAX_CHECKS = 20
PATIENCE_SECONDS = 60  # An import job stops if the cluster is unavailable for this long.
_ATTEMPT_SECONDS = 5.0
_RETRY_SECONDS = 0.25

log = logging.getLogger("deskraft.api")


@dataclass(frozen=True)
class Caller:
    """The user and session on whose behalf a job's commands are proposed. The job stops when this session ends."""

    user_id: str
    session_id: str
    origin: Origin | None


class Job:
    """The import of one file. `ImportJobView` documents the job's states."""

    def __init__(
        self,
        replica: Replica,
        caller: Caller,
        body: ImportJobBody,
        staff_options: StaffOptions,
        one_at_a_time: asyncio.Lock,
    ) -> None:
        self.id = uuid7(replica.now_ms())
        self.caller = caller
        self.asked_at = time.monotonic()
        self._replica = replica
        self.staff_options = staff_options
        self._body = body
        self._dry_run = body.dry_run
        self._task = worker.Task(
            what=body.what,
            options=options_of(body),
            one_space=body.space_id is not None,
            batch_rows=ROWS_A_TURN,
            max_rows=MAX_JOB_ROWS,
            max_unpacked_bytes=MAX_JOB_UNPACKED_BYTES,
        )
        self._one_at_a_time = one_at_a_time
        self._status = "receiving"
        self._done = 0
        self._total = body.size
        self._chunks: list[bytes] = []
        self._file: parsing.ParsedFile | None = None
        self._running: asyncio.Task[None] | None = None
        self._keys = (f"import {self.id} {number}" for number in count())
        self._added = self._changed = self._left = 0
        self._result: ImportView | None = None
        self._refusal: ApiError | None = None
        if body.size > MAX_JOB_FILE_BYTES:
            megabytes = str(MAX_JOB_FILE_BYTES // 2**20)
            detail = f"a file can be at most {megabytes} MiB: split it"
            self._refuse(worker.Unreadable([LineView(1, "file-too-large", detail, megabytes)], None))

    @property
    def is_running(self) -> bool:
        """Whether the job's background task is running."""
        return self._running is not None and not self._running.done()

    def view(self) -> ImportJobView:
        """Return the API view of the job."""
        refusal = self._refusal
        code, detail = (refusal.code, refusal.detail or KINDS[refusal.code].title) if refusal else ("", "")
        return ImportJobView(self.id, self._status, self._done, self._total, self._result, code, detail)

    def receive(self, offset: int, data: bytes) -> None:
        """Append the next chunk of the file, ignoring a chunk that was already received. The last chunk starts the job. Raises `ApiError`."""
        if self._status != "receiving" or offset + len(data) <= self._done:
            return
        if offset != self._done:
            raise body_error("/offset", f"must be {self._done}, the bytes received so far")
        if offset + len(data) > self._total:
            raise body_error("/data", f"exceeds the file's size of {self._total} bytes")
        self._chunks.append(data)
        self._done += len(data)
        if self._done == self._total:
            self._begin("reading")

    def start(self, caller: Caller) -> None:
        """Turn a dry run into a real import. A file that was already validated is validated again first."""
        self.caller = caller
        self._dry_run = False
        if self._status == "checked":
            self._begin("checking")

    def cancel(self) -> None:
        """Cancel the job permanently. Parts that were already applied are kept."""
        if self._running is not None:
            self._running.cancel()

    def _begin(self, status: str) -> None:
        self._result = None
        self._advance(status, 0, 0)
        self._running = asyncio.create_task(self._run())

    def _advance(self, status: str, done: int, total: int) -> None:
        self._status = status
        self._done = done
        self._total = total

    def _count(self, rows: int) -> None:
        self._done += rows

    def _refuse(self, found: worker.Unreadable) -> None:
        self._status = "refused"
        self._result = unreadable_view(found.errors, found.reading)

    async def _run(self) -> None:
        try:
            await self._read_and_import()
        except ApiError as refusal:
            self._status = "stopped"
            self._refusal = refusal
        except Exception:
            log.exception("event=internal-error incident=%s in an import job", self.id)
            self._status = "stopped"
            self._refusal = ApiError("internal", f"It has been logged as {self.id}.")
        finally:
            self.asked_at = time.monotonic()
            if self._status != "checked":
                self._file = None

    async def _read_and_import(self) -> None:
        if self._file is None:
            async with self._one_at_a_time:
                parsed = await parsing.parse(self._task, self._chunks, partial(self._advance, "reading"))
            if isinstance(parsed, worker.Unreadable):
                self._refuse(parsed)
                return
            self._file = parsed
        body = self._body
        for _ in range(MAX_CHECKS):
            self._advance("checking", 0, self._file.table.row_count)
            await _patiently(partial(self._replica.read_index, _ATTEMPT_SECONDS))
            review = Review(
                self._replica,
                body.what,
                body.space_id,
                with_history=body.history,
                paid=body.paid,
                staff_options=self.staff_options,
            )
            try:
                end = await self._check_and_apply(self._file, review)
            finally:
                await review.release()
            # If `start` turned this dry run into a real import during the check, loop again to import the file.
            if end is not None and (end[0] != "checked" or self._dry_run):
                self._status, self._result = end
                return
        raise ApiError("rules-changed")

    async def _check_and_apply(
        self, file: parsing.ParsedFile, review: Review
    ) -> tuple[str, ImportView] | None:
        """Validate the file and, unless this is a dry run, apply it. Return the final status and result, or None if the file
        must be validated again.
        """
        table = file.table
        reading = file.reading
        await _patiently(review.prepare)
        await review.check_rows(table, file.batches, self._count)
        await _patiently(review.compare_with_archive)
        await review.finish()
        if not self._dry_run:
            await self._store_held_rows(review.held_despite_errors)
        if review.errors and self._added + self._changed + self._left:
            first = first_lines(review.errors)[0]
            detail = f"After a concurrent change, line {first.line} was rejected: {first.detail}."
            raise ApiError("import-refused", detail)
        if review.errors or self._dry_run:
            return "refused" if review.errors else "checked", review.preview(table, reading)
        if await self._apply(review):
            return "done", review.report(table, reading, self._added, self._changed, self._left)
        return None

    async def _apply(self, review: Review) -> bool:
        """Apply the validated rows in parts. Return False if the validation is stale because a space changed or another import
        added history.
        """
        self._advance("importing", 0, review.counts[ADDED] + review.counts[CHANGED] + review.counts[LEFT])
        entries = review.entries()
        size = 1 if review.what == "seats" else PART_ROWS
        for part in batched(entries, size, strict=False):
            if not await self._apply_part(review, list(part)):
                return False
        # The held rows come last, so that no doubt about an address ends before its answer is applied.
        await self._store_held_rows(review.held)
        return True

    async def _store_held_rows(self, held: HeldRows | None) -> None:
        if held is None:
            return
        command = ImportPeople(people=(), held=held)
        outcome = await _patiently(partial(self._execute, command, next(self._keys)))
        if not outcome.ok:
            raise ApiError(outcome.code)

    async def _apply_part(self, review: Review, entries: list[Entry]) -> bool:
        """Apply one part, and return False if the validation is stale. A row that became invalid after validation, for example
        through a new booking, is skipped with a warning.
        """
        is_marked = self._replica.state.version >= SINCE["JobPart"]
        command, entries = review.command(
            entries, JobPart(self._total, self._added + self._changed + self._left > 0) if is_marked else None
        )
        if len(entries) > 1 and not fits_one_entry(command):
            entries.sort(key=lambda each: each.start_cell)
            half = len(entries) // 2
            return await self._apply_part(review, entries[:half]) and await self._apply_part(
                review, entries[half:]
            )
        outcome = await _patiently(partial(self._execute, command, next(self._keys)))
        result = outcome.result
        if outcome.code == "rules-changed":
            return False
        if not isinstance(result, Imported):
            raise ApiError(outcome.code)
        if refused := dict(result.refused):
            for number, code in refused.items():
                detail = f"skipped, because of a change during the import: {KINDS[code].title}"
                review.warnings.append(LineView(entries[number].line, "changed-meanwhile", detail, code))
            review.counts[SKIPPED] += len(refused)
            self._done += len(refused)
            rest = [entry for number, entry in enumerate(entries) if number not in refused]
            return not rest or await self._apply_part(review, rest)
        self._added += result.added
        self._changed += result.changed
        self._left += result.left
        self._done = min(
            self._total, self._done + result.added + result.changed + result.left + result.unchanged
        )
        if isinstance(command, ImportBookings) and command.history is not None:
            review.checked_at += 1
        return True

    async def _execute(self, command: ImportCommand, key: str) -> Outcome:
        """Submit one part of the import. The idempotency key ensures that the part is applied only once, even if it is retried
        after a leader change.
        """
        caller = self.caller
        outcome = await self._replica.execute(
            command, scope=caller.user_id, key=key, fingerprint=b"", session_id=caller.session_id,
            timeout_seconds=_ATTEMPT_SECONDS, origin=caller.origin,
        )  # fmt: skip
        if outcome.code in ("busy", "deadline-passed"):
            raise UnavailableError(outcome.code)
        return outcome


async def _patiently[T](attempt: Callable[[], Awaitable[T]]) -> T:
    """Retry `attempt` during elections and overload, for up to PATIENCE_SECONDS. Raises `ApiError` on timeout or a permanent failure."""
    give_up_at = time.monotonic() + PATIENCE_SECONDS
    while True:
        try:
            return await attempt()
        except DiskFullError:
            raise ApiError("no-room") from None
        except NotYetError as error:
            raise ApiError("not-yet", str(error)) from None
        except (UnavailableError, OutcomeUnknownError, OverloadedError) as error:
            if time.monotonic() >= give_up_at:
                raise ApiError("unavailable", str(error)) from None
        await asyncio.sleep(_RETRY_SECONDS)


class ImportJobs:
    """The in-memory registry of this node's import jobs."""

    def __init__(self, replica: Replica) -> None:
        self._replica = replica
        self._jobs: dict[str, Job] = {}
        self._timers: dict[str, asyncio.TimerHandle] = {}
        self._parsing = asyncio.Lock()

    def create(self, caller: Caller, body: ImportJobBody, staff_options: StaffOptions) -> Job:
        """Create a job in the receiving state. Raises `ApiError` if MAX_JOBS jobs are already running."""
        job = Job(self._replica, caller, body, staff_options, self._parsing)
        if len(self._jobs) >= MAX_JOBS:
            idle = [existing for existing in self._jobs.values() if not existing.is_running]
            if not idle:
                raise ApiError(
                    "overloaded", "This node is busy with other imports. Try again when one has finished."
                )
            self.purge(min(idle, key=lambda each: each.asked_at))
        self._jobs[job.id] = job
        self._expire(job)
        return job

    def find(self, job_id: str, user_id: str) -> Job | None:
        """Return the job if it exists on this node and belongs to this user, and reset its idle timer. Otherwise return None."""
        job = self._jobs.get(job_id)
        if job is None or job.caller.user_id != user_id:
            return None
        job.asked_at = time.monotonic()
        return job

    def purge(self, job: Job) -> None:
        """Cancel a job and remove it, which frees its file."""
        job.cancel()
        del self._jobs[job.id]
        self._timers.pop(job.id).cancel()

    def close(self) -> None:
        """Cancel and remove all jobs."""
        for job in list(self._jobs.values()):
            self.purge(job)

    def _expire(self, job: Job) -> None:
        left = JOB_KEPT_SECONDS - (0 if job.is_running else time.monotonic() - job.asked_at)
        if left <= 0:
            self.purge(job)
        else:
            self._timers[job.id] = asyncio.get_running_loop().call_later(left, self._expire, job)
