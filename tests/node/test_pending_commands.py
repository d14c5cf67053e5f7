"""Unit tests of `PendingCommands`: when a node sends its clients' commands to the leader, and how the commands fail."""

import pytest

from deskraft.node.raft import proposals
from deskraft.node.raft.messages import Refused
from deskraft.node.raft.proposals import (
    MAX_BUSY_OUTCOMES,
    MIN_RETRY_SECONDS,
    REFUSED_RETRY_SECONDS,
    PendingCommands,
)

DEADLINE = 8.0


class Sender:
    """Node n1, connected to n2 and n3, with one pending command per request ID."""

    def __init__(self, *request_ids: int, maybe_logged: bool = False) -> None:
        self.refusals: list[Refused] = []  # The refusals that the local proposal queue returns.
        self._sent: list[tuple[str, list[int]]] = []
        self.pending = PendingCommands(self._send, self._submit)
        for request_id in request_ids:
            assert self.pending.add(request_id, b"%d" % request_id, DEADLINE, maybe_logged=maybe_logged)

    def _send(self, peer_id, message) -> None:
        assert peer_id != "n1"
        assert message.envelopes == [b"%d" % request_id for request_id in message.request_ids]
        self._sent.append((peer_id, message.request_ids))

    def _submit(self, request_ids, _envelopes) -> list[Refused]:
        self._sent.append(("n1", request_ids))
        return self.refusals

    def tick(
        self, now: float = 0.0, leader_id: str | None = "n2", term: int = 1
    ) -> list[tuple[str, list[int]]]:
        """Run one tick and return the (destination, request IDs) pairs that it sent."""
        self._sent = []
        self.pending.tick(leader_id, term, "n1", {"n2", "n3"}, now)
        return self._sent


@pytest.mark.parametrize("leader_id", ["n1", "n2"])
def test_commands_are_sent_once_when_a_leader_is_reachable(leader_id):
    sender = Sender(1, 2, 3)
    assert sender.tick(leader_id=None) == sender.tick(leader_id="n4") == []
    assert sender.pending.done(2)
    assert not sender.pending.done(2)
    assert sender.tick(leader_id=leader_id) == [(leader_id, [1, 3])]
    assert sender.tick(leader_id=leader_id) == []
    assert sender.pending.remaining(3.0) == [(1, b"1", DEADLINE - 3.0), (3, b"3", DEADLINE - 3.0)]


@pytest.mark.parametrize(
    ("leader_id", "term", "broken_link"), [("n3", 1, "n3"), ("n2", 2, "n3"), ("n2", 1, "n2")]
)
def test_new_leader_or_reconnect_resends_command_and_marks_it_possibly_logged(leader_id, term, broken_link):
    sender = Sender(1)
    sender.pending.link_changed("n2")
    sender.tick()
    sender.pending.link_changed("n3")
    assert sender.tick() == []
    sender.pending.link_changed(broken_link)
    assert sender.tick(0.0, leader_id, term) == [(leader_id, [1])]
    sender.pending.on_refused(Refused([1], overloaded=False, no_room=True), 0.0)
    assert sender.pending.failed == []
    assert sender.pending.give_up(1) == "unknown"


def test_leaders_rejection_of_earlier_send_is_ignored_after_command_was_resent():
    sender = Sender(1)
    sender.tick()
    sender.pending.link_changed("n2")
    sender.pending.on_refused(Refused([1, 99], overloaded=True), 0.0)
    sender.pending.on_busy(99, 0.0)
    assert sender.tick() == [("n2", [1])]
    assert sender.tick(1.0) == []


def test_unsent_command_fails_as_unavailable_after_leader_change():
    sender = Sender(1)
    sender.tick()
    sender.pending.add(2, b"2", DEADLINE)
    sender.tick(leader_id=None)
    assert [sender.pending.give_up(1), sender.pending.give_up(2)] == ["unknown", "unavailable"]


@pytest.mark.parametrize("overloaded", [False, True])
def test_overload_rejection_delays_one_command_but_other_rejections_delay_all_commands(overloaded):
    sender = Sender(1)
    sender.tick()
    sender.pending.on_refused(Refused([1], overloaded=overloaded), 1.0)
    sender.pending.add(2, b"2", DEADLINE)
    assert sender.tick(1.0 + REFUSED_RETRY_SECONDS / 2) == ([("n2", [2])] if overloaded else [])
    assert sender.tick(1.0 + REFUSED_RETRY_SECONDS) == [("n2", [1] if overloaded else [1, 2])]
    assert sender.tick(2.0) == []


def test_command_abandoned_while_waiting_for_retry_is_not_resent():
    sender = Sender(1)
    sender.tick()
    sender.pending.on_refused(Refused([1], overloaded=True), 0.0)
    assert sender.pending.give_up(1) == "overloaded"
    assert sender.tick(1.0) == []


@pytest.mark.parametrize("leader_id", ["n1", "n2"])
@pytest.mark.parametrize(("still_leads", "failure"), [(True, "overloaded"), (False, "unavailable")])
def test_refusal_for_overload_ends_with_its_leader(leader_id, still_leads, failure):
    sender = Sender(1)
    sender.tick(leader_id=leader_id)
    sender.pending.on_refused(Refused([1], overloaded=True), 0.0)
    sender.tick(leader_id=leader_id if still_leads else None)
    sender.pending.expire(DEADLINE)
    assert sender.pending.failed == [(1, failure)]


@pytest.mark.parametrize("leader_id", ["n1", "n2"])
def test_unlogged_command_fails_when_leader_reports_no_disk_space(leader_id):
    sender = Sender(1)
    sender.refusals = [Refused([1], overloaded=False, no_room=True)]
    sender.tick(leader_id=leader_id)
    if leader_id != "n1":
        sender.pending.on_refused(sender.refusals[0], 0.0)
    assert (sender.pending.failed, len(sender.pending)) == ([(1, "no-room")], 0)


@pytest.mark.parametrize("maybe_logged", [False, True])
@pytest.mark.parametrize("shortfall", [0.0, 0.001])
def test_overloaded_command_fails_early_only_if_unlogged_and_near_deadline(maybe_logged, shortfall):
    sender = Sender()
    sender.pending.add(1, b"1", MIN_RETRY_SECONDS, maybe_logged=maybe_logged)
    sender.tick()
    sender.pending.on_refused(Refused([1], overloaded=True), shortfall)
    fails = shortfall and not maybe_logged
    assert sender.pending.failed == ([(1, "overloaded")] if fails else [])
    assert sender.tick(0.5) == ([] if fails else [("n2", [1])])


def test_command_fails_as_overloaded_after_too_many_busy_results():
    sender = Sender(1)
    for attempt in range(MAX_BUSY_OUTCOMES):
        assert sender.tick(attempt) == [("n2", [1])]
        sender.pending.on_busy(1, attempt)
    assert sender.pending.failed == [(1, "overloaded")]


@pytest.mark.parametrize(("maybe_logged", "failure"), [(False, "unavailable"), (True, "unknown")])
def test_command_at_its_deadline_is_not_sent_and_expires(maybe_logged, failure):
    sender = Sender(1, maybe_logged=maybe_logged)
    sender.pending.add(2, b"2", DEADLINE + 1)
    assert sender.tick(DEADLINE) == [("n2", [2])]
    sender.pending.expire(DEADLINE)
    assert sender.pending.failed == [(1, failure)]


def test_forwarded_commands_are_split_at_the_byte_limit(monkeypatch):
    monkeypatch.setattr(proposals, "MAX_BATCH_BYTES", 3)
    assert Sender(*range(7)).tick() == [("n2", [0, 1, 2]), ("n2", [3, 4, 5]), ("n2", [6])]


@pytest.mark.parametrize("limit", [6, 7])
def test_account_may_fill_half_of_free_command_queue_but_internal_commands_may_fill_all(monkeypatch, limit):
    monkeypatch.setattr(proposals, "MAX_PENDING", limit)
    pending = Sender().pending
    assert sum(pending.add(number, b"", DEADLINE, account="eve") for number in range(10)) == 3
    pending.done(0)
    assert sum(pending.add(number, b"", DEADLINE, account="eve") for number in range(10, 20)) == 1
    assert sum(pending.add(number, b"", DEADLINE) for number in range(20, 30)) == limit - 3
