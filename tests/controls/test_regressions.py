"""Regression tests are run with their fix taken away, and have to fail."""

from __future__ import annotations

import asyncio
import math
from collections.abc import Iterator
from contextlib import contextmanager
from pathlib import Path

import pytest

from deskraft.node.asyncio_driver import Driver
from deskraft.node.member import Member
from deskraft.node.pipeline import Pipeline
from deskraft.node.raft import guards
from deskraft.node.raft.membership import MemberEntry
from deskraft.node.raft.program import Program
from deskraft.node.raft.proposals import PendingCommands
from deskraft.node.runtime import garbage_collector
from deskraft.node.storage import disk
from deskraft.statemachine.keys import key_name
from deskraft.statemachine.outcomes import Outcome
from deskraft.statemachine.protocol import Envelope
from deskraft.statemachine.state import State
from scripts.tools.members.harness import real_clock_afterwards
from tests.node import (
    test_catching_up,
    test_collector,
    test_disk,
    test_inheriting,
    test_member,
    test_membership,
    test_other_programs,
    test_pipeline,
    test_requests,
)
from tests.node.test_collector import Walked, walked
from tests.node.test_member import Trio, trio

__all__ = ["real_clock_afterwards", "trio", "walked"]

both = pytest.mark.parametrize("guarded", [True, False])


@contextmanager
def planted(
    guarded: bool,
    owner: object,
    name: str,
    defect: object,
    expected_text: str | None,
    error: type[Exception] = AssertionError,
) -> Iterator[None]:
    """Unless `guarded`, an attribute is replaced, and the block has to raise."""
    if guarded:
        yield
        return
    with pytest.MonkeyPatch.context() as patch:
        patch.setattr(owner, name, defect)
        with pytest.raises(error, match=expected_text):
            yield


@both
def test_no_window(guarded: bool, monkeypatch: pytest.MonkeyPatch) -> None:
    monkeypatch.setattr(guards, "WINDOW_BYTES", test_catching_up.WINDOW)
    monkeypatch.setattr("deskraft.node.raft.log.MESSAGE_BYTES", test_catching_up.MESSAGE)
    with planted(guarded, guards, "WINDOW_BYTES", 1 << 40, "<="):
        test_catching_up.test_no_more_than_a_window_is_on_the_way()


@both
def test_expired_ids_kept(guarded: bool) -> None:
    def done(self: PendingCommands, request_id: int) -> bool:
        return self._pending.pop(request_id, None) is not None

    with planted(guarded, PendingCommands, "done", done, "_unsent"):
        test_requests.test_nothing_is_kept_of_what_has_ended()


@both
def test_errors_of_a_turn_ignored(guarded: bool, monkeypatch: pytest.MonkeyPatch) -> None:
    with planted(guarded, Pipeline, "fail", lambda *_: None, "0 == 1"):
        test_pipeline.test_whatever_fails_in_a_turn_ends_the_member("send", monkeypatch)


@both
def test_parents_not_synced(guarded: bool, tmp_path: Path, monkeypatch: pytest.MonkeyPatch) -> None:
    with planted(guarded, disk, "_sync_parents", lambda _: None, "its own names"):
        test_disk.test_the_way_to_a_new_directory_is_durable(tmp_path, monkeypatch)


@both
def test_inherited_by_key_alone(guarded: bool) -> None:
    def repeated(self: State, envelope: Envelope, _: object) -> Outcome | None:
        known = self.idempotency.outcomes.get(key_name(envelope.scope, envelope.key))
        return None if known is None else known.outcome

    with planted(guarded, State, "repeated", repeated, "key-reused"):
        test_inheriting.test_a_used_key_answers_its_own_request_alone()


@both
def test_older_disks_forgotten(guarded: bool) -> None:
    def welcomes(self: MemberEntry, incarnation: str) -> bool:
        return self.incarnation in ("", incarnation) and incarnation != self.given_up.split(",")[-1]

    with planted(guarded, MemberEntry, "welcomes", welcomes, "other-disk"):
        test_membership.test_no_disk_that_was_ever_given_up_is_welcome_again()


@pytest.mark.nightly  # it freezes the heap of its process
@both
def test_growth_not_frozen(guarded: bool, walked: Walked) -> None:
    with planted(guarded, garbage_collector, "FREEZE_ABOVE_SECONDS", math.inf, "most"):
        test_collector.test_a_state_that_was_read_is_walked_once_at_most(walked)


@pytest.mark.nightly  # it waits for a timeout
@both
async def test_dead_task_ignored(guarded: bool, trio: Trio) -> None:
    with planted(guarded, Driver, "_task_done", lambda *_: None, None, TimeoutError):
        await test_member.test_a_task_of_the_member_that_dies_ends_it(trio)


@pytest.mark.nightly  # as above
@both
async def test_no_deadline_while_halted(guarded: bool, trio: Trio) -> None:
    with planted(guarded, Member, "_watch", lambda _: None, None, TimeoutError):
        await asyncio.wait_for(test_member.test_a_member_that_stands_still_answers_in_time(trio), 10)


@pytest.mark.nightly  # as above
@both
async def test_rules_not_compared(guarded: bool, tmp_path: Path) -> None:
    with planted(guarded, Program, "refusal", lambda *_: "", "a reason"):
        await test_other_programs.test_a_rolling_restart_onto_other_rules_acknowledges_nothing(tmp_path)
