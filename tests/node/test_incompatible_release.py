"""Tests of a member that restarts with a different release while its peers keep running the old release."""

from pathlib import Path

import pytest

from deskraft.node.raft.program import Program
from deskraft.node.replica import OutcomeUnknownError, UnavailableError
from deskraft.statemachine.versions import VERSION
from scripts.tools.members.harness import register
from tests.node.support.controls import planted, with_and_without_fix
from tests.node.support.trio import Trio, wait_until


@pytest.mark.system
@pytest.mark.usefixtures("fast_forward")
async def test_member_restarted_with_incompatible_rules_acknowledges_nothing(tmp_path: Path) -> None:
    """The newer member could accept commands that its peers reject as malformed. Instead it stays isolated, reports the remedy
    and keeps its data.
    """
    trio = Trio(tmp_path)
    try:
        await trio.start()
        await trio.bootstrapped()
        await trio.final_digest()
        await trio.stop("n1")
        await trio.start("n1", program=Program("tomorrow's", 1, ("rules of tomorrow",) * VERSION))
        alone = trio.members["n1"]
        await wait_until(
            lambda: "install compatible releases on all nodes" in (alone.not_ready_because() or ""),
            "a reason",
        )
        assert "n2, n3" in (alone.not_ready_because() or "")
        with pytest.raises((UnavailableError, OutcomeUnknownError)):
            await alone.execute(
                register("ann"), scope="x", key="k", fingerprint=b"f", session_id="", timeout_seconds=1.0
            )
        assert (await trio.execute("n2", register("bob"))).ok, "the others are a majority"
        assert not alone.failed.done(), "it never stops for that"
        await trio.stop("n1")
        await trio.start("n1")
        await trio.equal()
        assert "bob" in trio.users("n1")
    finally:
        await trio.stop()


@pytest.mark.nightly  # Nightly only, because the test waits for a timeout.
@with_and_without_fix
async def test_missing_rules_compatibility_check_is_detected(guarded: bool, tmp_path: Path) -> None:
    with planted(guarded, Program, "refusal", lambda *_: "", "a reason"):
        await test_member_restarted_with_incompatible_rules_acknowledges_nothing(tmp_path)
