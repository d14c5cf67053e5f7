"""Unit tests of `PendingCommands`: its memory use is bounded by the pending commands, with or without a leader."""

import pytest

from deskraft.node.raft.messages import Message, Refused
from deskraft.node.raft.proposals import MAX_PENDING, PendingCommands
from tests.node.support.controls import planted, with_and_without_fix


class Desk:
    """A `PendingCommands` instance without a cluster, which records the messages that it sends."""

    def __init__(self) -> None:
        self.sent: list[tuple[str, Message]] = []
        self.requests = PendingCommands(
            lambda peer_id, message: self.sent.append((peer_id, message)), lambda *_: []
        )

    def tick(self, leader_id: str | None, now: float) -> None:
        self.requests.tick(leader_id, 1, "n1", {"n2"}, now)


def test_expired_commands_are_removed_from_unsent_queue() -> None:
    """While commands arrive and expire without a leader, the unsent queue holds only the commands that are still pending."""
    desk = Desk()
    requests = desk.requests
    for second in range(60):
        for number in range(1_000):
            assert requests.add(second * 1_000 + number, b"e", second + 2.1)
        desk.tick(None, second)
        requests.expire(second)
        assert {failure for _, failure in requests.failed} <= {"unavailable"}
        requests.failed.clear()
        assert len(requests._unsent) == len(requests) <= 4_000
    for number in range(MAX_PENDING):
        requests.add(1_000_000 + number, b"e", 100.0)
    assert not requests.add(0, b"e", 100.0)


def test_abandoned_commands_error_code_depends_on_whether_it_was_sent() -> None:
    """An unsent command is `unavailable`, a sent command is `unknown`, and a command refused for load is `overloaded`."""
    desk = Desk()
    requests = desk.requests
    for request_id in range(4):
        requests.add(request_id, b"e", 10.0)
    assert requests.give_up(0) == "unavailable"
    desk.tick("n2", 1.0)
    assert requests.give_up(1) == "unknown"
    requests.on_refused(Refused([2], overloaded=True), 1.0)
    assert requests.give_up(2) == "overloaded"
    assert requests.done(3)
    assert requests.give_up(3) == "unknown", "its answer is on the way out"
    desk.tick("n2", 5.0)
    assert len(desk.sent) == 1


@pytest.mark.slow
@with_and_without_fix
def test_leaked_expired_request_ids_are_detected(guarded: bool) -> None:
    def done(self: PendingCommands, request_id: int) -> bool:
        return self._pending.pop(request_id, None) is not None

    with planted(guarded, PendingCommands, "done", done, "_unsent"):
        test_expired_commands_are_removed_from_unsent_queue()
