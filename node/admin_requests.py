"""Operator requests to a running member: configuration changes and leadership transfer.

The core sends each request to the leader only once (`core.change`). Messages get lost and leaders change, so this module
retries a request until it gets a response or times out. Retries are safe because every change states the desired result, and is
therefore idempotent. The exception is a transfer to any voter, which is not repeated once the leader has changed.
"""

import asyncio
from collections.abc import Callable

import msgspec

from deskraft.node.asyncio_driver import Driver
from deskraft.node.raft.effects import Changed
from deskraft.node.raft.membership import Change
from deskraft.node.raft.membership_changes import CHANGED_MEANWHILE, NOT_LEADER
from deskraft.node.replica import ChangeRefusedError, OutcomeUnknownError, UnavailableError

# A request is repeated if the leader has not responded within this time plus a round trip.
ATTEMPT_SECONDS = 0.5
PAUSE_SECONDS = 0.05


class AdminRequests:
    """The pending operator requests, by request id."""

    def __init__(self, driver: Driver) -> None:
        self._driver = driver
        self._loop = asyncio.get_running_loop()
        self._waiting: dict[int, asyncio.Future[Changed]] = {}

    def ended(self, effect: Changed) -> None:
        """Deliver the result of a change to the attempt that is waiting for it."""
        future = self._waiting.pop(effect.request_id, None)
        if future is not None and not future.done():
            future.set_result(effect)

    async def change(
        self, change: Change, timeout_seconds: float, is_done: Callable[[], bool] = lambda: False
    ) -> int:
        """Retry the change until it succeeds; return the log index of the configuration that contains it.

        `is_done` returns whether this node can see that an unanswered attempt has succeeded.

        Raises ChangeRefusedError, UnavailableError or OutcomeUnknownError.
        """
        deadline = self._loop.time() + timeout_seconds
        if change.kind == "replace" and not change.disk:
            entry = self._driver.core.applied_membership.configuration.by_id.get(change.member_id)
            change = msgspec.structs.replace(change, disk="" if entry is None else entry.incarnation)
        unsure = False  # True if an earlier attempt may have committed.
        why = "no leader is known"
        while (left := deadline - self._loop.time()) > 0:
            if self._driver.failed.done():
                break
            core = self._driver.core
            if unsure and is_done():
                return core.applied_membership.index
            attempt_seconds = ATTEMPT_SECONDS + core.round_trip_seconds(core.leader_id or "")
            answer = await self._attempt(change, min(attempt_seconds, left))
            if answer is None:
                unsure, why = True, "the leader did not answer"
            elif answer.code == "":
                return answer.at_index
            elif answer.code == NOT_LEADER:
                unsure, why = unsure or answer.detail == CHANGED_MEANWHILE, answer.detail
            elif unsure and answer.code == "change-pending":
                why = answer.detail  # The pending change may be an earlier attempt of this request.
            elif unsure and change.kind == "remove" and answer.code == "unknown-member":
                # An earlier attempt has already removed the member.
                return self._driver.core.applied_membership.index
            else:
                raise ChangeRefusedError(answer.code, answer.detail)
            await asyncio.sleep(PAUSE_SECONDS)
        if unsure:
            raise OutcomeUnknownError(
                f"the change may or may not take effect ({why}); repeat the request to find out"
            )
        raise UnavailableError(f"nothing was changed: {why}")

    async def _attempt(self, change: Change, seconds: float) -> Changed | None:
        request_id = self._driver.random.getrandbits(63)
        future: asyncio.Future[Changed] = self._loop.create_future()
        self._waiting[request_id] = future
        self._driver.pipeline.fail_stop(self._driver.core.change, request_id, change)
        self._driver.pipeline.wake()
        try:
            async with asyncio.timeout(seconds):
                return await future
        except TimeoutError:
            return None
        finally:
            self._waiting.pop(request_id, None)

    async def transfer(self, to: str | None, timeout_seconds: float) -> str:
        """Transfer leadership and return the id of the new leader. Raises ChangeRefusedError or UnavailableError."""
        deadline = self._loop.time() + timeout_seconds
        before = self._driver.core.leader_id

        def successor_id() -> str | None:
            leader_id = self._driver.core.leader_id
            is_wanted = leader_id == to if to else leader_id != before
            return leader_id if is_wanted else None

        try:
            await self.change(Change("transfer", to or ""), timeout_seconds, lambda: bool(successor_id()))
        except OutcomeUnknownError as error:
            raise UnavailableError(str(error)) from None
        while self._loop.time() < deadline:
            if leader_id := successor_id():
                return leader_id
            await asyncio.sleep(PAUSE_SECONDS / 5)
        raise UnavailableError("the leader stepped down, and no other node has taken over yet")
