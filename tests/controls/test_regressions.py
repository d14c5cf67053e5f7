"""Runs regression tests with their fix removed, and checks that they then fail."""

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
    test_incompatible_release,
    test_member,
    test_membership,
    test_pipeline,
    test_requests,
    test_requests_during_snapshot_install,
)
from tests.node.support.collector import Walked, walked
from tests.node.support.member import Trio, trio
from tests.skipped_waits import skipped_waits

__all__ = ["real_clock_afterwards", "skipped_waits", "trio", "walked"]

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
    """Unless `guarded`, replace the attribute `name` of `owner` with `defect` and require the block to raise `error`."""
    if guarded:
        yield
        return
    with pytest.MonkeyPatch.context() as patch:
        patch.setattr(owner, name, defect)
        with pytest.raises(error, match=expected_text):
            yield


@both
def test_unbounded_replication_window_is_detected(guarded: bool, monkeypatch: pytest.MonkeyPatch) -> None:
    monkeypatch.setattr(guards, "WINDOW_BYTES", test_catching_up.WINDOW)
    monkeypatch.setattr("deskraft.node.raft.log.MESSAGE_BYTES", test_catching_up.MESSAGE)
    with planted(guarded, guards, "WINDOW_BYTES", 1 << 40, "<="):
        test_catching_up.test_unacknowledged_entries_are_limited_to_one_window()


@both
def test_leaked_expired_request_ids_are_detected(guarded: bool) -> None:
    def done(self: PendingCommands, request_id: int) -> bool:
        return self._pending.pop(request_id, None) is not None

    with planted(guarded, PendingCommands, "done", done, "_unsent"):
        test_requests.test_expired_commands_are_removed_from_unsent_queue()


@both
def test_ignored_pipeline_errors_are_detected(guarded: bool, monkeypatch: pytest.MonkeyPatch) -> None:
    with planted(guarded, Pipeline, "fail", lambda *_: None, "0 == 1"):
        test_pipeline.test_error_anywhere_in_pipeline_turn_stops_member("send", monkeypatch)


@both
@pytest.mark.linux
def test_unsynced_parent_directories_are_detected(
    guarded: bool, tmp_path: Path, monkeypatch: pytest.MonkeyPatch
) -> None:
    with planted(guarded, disk, "_sync_parents", lambda _: None, "its own names"):
        test_disk.test_ancestors_of_new_data_directory_are_synced(tmp_path, monkeypatch)


@both
def test_unchecked_idempotency_key_reuse_is_detected(guarded: bool) -> None:
    def repeated(self: State, envelope: Envelope, _: object) -> Outcome | None:
        known = self.idempotency.outcomes.get(key_name(envelope.scope, envelope.key))
        return None if known is None else known.outcome

    with planted(guarded, State, "repeated", repeated, "key-reused"):
        test_requests_during_snapshot_install.test_outcome_in_snapshot_resolves_only_matching_pending_request()


@both
def test_readmitting_older_replaced_disk_is_detected(guarded: bool) -> None:
    def welcomes(self: MemberEntry, incarnation: str) -> bool:
        return self.incarnation in ("", incarnation) and incarnation != self.given_up.split(",")[-1]

    with planted(guarded, MemberEntry, "welcomes", welcomes, "other-disk"):
        test_membership.test_all_previously_replaced_disks_are_refused()


@pytest.mark.nightly  # Nightly only, because the test freezes the heap of its process.
@both
def test_missing_gc_freeze_after_heap_growth_is_detected(guarded: bool, walked: Walked) -> None:
    with planted(guarded, garbage_collector, "FREEZE_ABOVE_SECONDS", math.inf, "most"):
        test_collector.test_loaded_state_is_not_traversed_after_settle(walked)


@pytest.mark.nightly  # Nightly only, because the test waits for a timeout.
@both
async def test_ignored_background_task_crash_is_detected(guarded: bool, trio: Trio) -> None:
    with planted(guarded, Driver, "_task_done", lambda *_: None, None, TimeoutError):
        await test_member.test_crashed_background_task_stops_member(trio)


@pytest.mark.nightly  # Nightly only, because the test waits for a timeout.
@both
async def test_missing_request_deadline_on_halted_node_is_detected(guarded: bool, trio: Trio) -> None:
    with planted(guarded, Member, "_watch", lambda _: None, None, TimeoutError):
        await asyncio.wait_for(test_member.test_requests_time_out_while_pipeline_is_halted(trio), 10)


@pytest.mark.nightly  # Nightly only, because the test waits for a timeout.
@both
async def test_missing_rules_compatibility_check_is_detected(guarded: bool, tmp_path: Path) -> None:
    with planted(guarded, Program, "refusal", lambda *_: "", "a reason"):
        await test_incompatible_release.test_member_restarted_with_incompatible_rules_acknowledges_nothing(
            tmp_path
        )
