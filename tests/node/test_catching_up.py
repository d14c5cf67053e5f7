"""A follower that was away gets the log at the pace of its answers, whatever the size of what it lacks."""

from __future__ import annotations

import pytest

from deskraft.node import snapshot_transfer
from deskraft.node.raft import backlog_throttle
from deskraft.node.raft import core as core_module
from deskraft.node.raft import guards as guard_module
from deskraft.node.raft import log as journal_module
from deskraft.node.raft import messages as m
from deskraft.node.raft.core import MAX_BYTES_IN_FLIGHT, UNSPACED_ENTRIES, Core
from deskraft.node.raft.guards import WINDOW_BYTES
from deskraft.node.raft.log import FIRST_ENTRY, MESSAGE_BYTES, RaftLog
from deskraft.node.raft.membership import Change
from deskraft.node.raft.proposals import MAX_BATCH_BYTES, MAX_COMMAND_BYTES
from deskraft.node.transport.connection import MAX_UNSENT_BYTES
from scripts.tools.members.harness import Table, real_clock_afterwards, register

__all__ = ["real_clock_afterwards"]

WINDOW, MESSAGE, ENTRY = 20_000, 5_000, 1_000
ENTRIES = 200


@pytest.fixture(autouse=True)
def small_sizes(monkeypatch: pytest.MonkeyPatch) -> None:
    monkeypatch.setattr(guard_module, "WINDOW_BYTES", WINDOW)
    monkeypatch.setattr(journal_module, "MESSAGE_BYTES", MESSAGE)


def behind(table: Table) -> tuple[Core, str]:
    """A leader, and a follower that lacks ten windows of its log."""
    leader = table.bootstrapped("n1")
    table.isolate("n3")
    for number in range(ENTRIES):
        # refused, and in the log all the same
        table.execute("n1", 100 + number, register(f"u{number}", "x" * ENTRY))
    assert leader.journal.size_bytes > 10 * WINDOW
    return leader, "n3"


def entries_bytes(message: m.Message) -> int:
    return sum(len(entry[0]) for entry in message.entries) if isinstance(message, m.AppendEntries) else 0


def test_no_more_than_a_window_is_on_the_way() -> None:
    """F13: while nothing is answered, nothing more is sent but heartbeats; each answer lets more follow, until nothing lacks."""
    table = Table()
    leader, away = behind(table)
    table.heal()
    stalled = False

    def stall(_a: str, b: str, message: m.Message) -> bool:
        nonlocal stalled
        stalled = stalled or (b == away and entries_bytes(message) > 0)
        return stalled and b == away and isinstance(message, m.AppendEntries)

    table.hold = stall
    begun = len(table.log)
    table.run(3.0)
    sent = [message for _, a, b, message in table.log[begun:] if (a, b) == (leader.node_id, away)]
    assert 0 < sum(map(entries_bytes, sent)) <= WINDOW + MESSAGE + ENTRY
    assert sum(isinstance(each, m.AppendEntries) and not each.entries for each in sent) > 20, (
        "heartbeats go on"
    )
    assert table.leads(leader.node_id)
    table.hold = lambda _a, _b, _message: False
    on_the_way, most = 0, 0
    lags = table.core(away)

    def weigh(_a: str, b: str, message: m.Message) -> bool:
        nonlocal on_the_way, most
        if b == away:
            on_the_way += entries_bytes(message)
            most = max(most, on_the_way)
        elif isinstance(message, m.AppendAnswer) and _a == away:
            on_the_way = 0
        return False

    table.hold = weigh
    assert table.run(10.0, lambda: lags.applied_index == leader.applied_index), "it does not catch up"
    assert most <= WINDOW + 2 * MESSAGE + ENTRY


def test_what_is_lost_on_a_living_link_is_sent_again() -> None:
    """A member that installs a snapshot reads nothing meanwhile: the window must not wait for answers that never come."""
    table = Table()
    leader, away = behind(table)
    table.heal()
    lost = 0

    def lose(_a: str, b: str, message: m.Message) -> bool:
        nonlocal lost
        lost += b == away and entries_bytes(message) > 0
        return b == away and entries_bytes(message) > 0 and lost % 7 == 0

    table.hold = lose
    assert table.run(20.0, lambda: table.core(away).applied_index == leader.applied_index)
    assert lost > 20


def test_who_does_not_lag_never_waits_for_the_window() -> None:
    """All that a leader has under way for a healthy follower fits, so its commits take one round trip as before."""
    assert WINDOW_BYTES > MAX_BYTES_IN_FLIGHT + MAX_BATCH_BYTES + MAX_COMMAND_BYTES
    assert WINDOW_BYTES > UNSPACED_ENTRIES * (MAX_BATCH_BYTES + MAX_COMMAND_BYTES)
    assert 4 * WINDOW_BYTES < MAX_UNSENT_BYTES


def test_what_stays_behind_a_snapshot_is_bounded_in_bytes(monkeypatch: pytest.MonkeyPatch) -> None:
    """2,000 entries of the largest size would be 2.5 GB of memory."""
    monkeypatch.setattr(core_module, "TRIM_BEHIND_BYTES", 10 * ENTRY)
    table = Table()
    leader, _ = behind(table)
    leader.trim(leader.applied_index)
    assert leader.journal.last_index - leader.journal.first_index in range(5, 10)
    monkeypatch.setattr(core_module, "TRIM_BEHIND_ENTRIES", 3)
    leader.trim(leader.applied_index)
    assert leader.journal.last_index - leader.journal.first_index == 3


@pytest.mark.parametrize(("max_bytes", "first_index"), [(299, 8), (300, 7)])
def test_trimming_keeps_the_entries_that_fit_the_byte_limit(max_bytes: int, first_index: int) -> None:
    journal = RaftLog()
    for index in range(2, 12):
        journal.add(b"x" * 100, index, 1)
    journal.trim_behind(10, max_entries=5, max_bytes=max_bytes)
    assert journal.first_index == first_index


def test_the_size_of_the_log_in_memory_is_known() -> None:
    """However entries come and go."""
    journal = RaftLog()
    for index in range(2, 30):
        journal.add(b"x" * index, index, 1)
    journal.deleteEntriesFrom(20)
    journal.trim_to(5)
    assert journal.align((b"before", 9, 1), (b"snapshot", 10, 1))

    def counted() -> int:
        return sum(len(entry[0]) for entry in journal.entries)

    assert (journal.size_bytes, journal.first_index) == (counted(), 9)
    replayed, _ = RaftLog.replay([payload for payload, _ in journal.take_frames()])
    assert replayed.entries[0] == FIRST_ENTRY
    journal = replayed
    assert journal.size_bytes == counted()


RATE = 20_000  # bytes a second: the backlog takes ten seconds


@pytest.fixture
def throttled(monkeypatch: pytest.MonkeyPatch) -> tuple[Table, Core, Core]:
    """A table, its leader, and a follower that has just come back."""
    monkeypatch.setattr(backlog_throttle, "BACKLOG_BYTES_PER_SECOND", RATE)
    monkeypatch.setattr(backlog_throttle, "MESSAGE_BYTES", MESSAGE)
    monkeypatch.setattr(backlog_throttle, "ENTRY_OVERHEAD_BYTES", ENTRY // 100)
    table = Table()
    leader, away = behind(table)
    table.heal()
    return table, leader, table.core(away)


def write_until_caught_up(table: Table, leader: Core, lagging: Core, entry_bytes: int) -> float:
    """Seconds that it took."""
    began = table.now
    for number in range(1_000, 1_400):
        table.execute("n1", number, register(f"u{number}", "x" * entry_bytes))
        table.run(0.05)
        if lagging.applied_index == leader.applied_index:
            return table.now - began
    raise AssertionError("it does not catch up")


@pytest.mark.parametrize("entry_bytes", [10, RATE])
def test_a_backlog_is_sent_at_its_rate_on_top_of_any_load(
    throttled: tuple[Table, Core, Core], entry_bytes: int
) -> None:
    table, leader, lagging = throttled
    seconds = leader.journal.size_bytes / RATE
    assert seconds / 2 < write_until_caught_up(table, leader, lagging, entry_bytes) < 1.5 * seconds


def test_a_short_log_is_sent_no_faster_than_needed(
    throttled: tuple[Table, Core, Core], monkeypatch: pytest.MonkeyPatch
) -> None:
    monkeypatch.setattr(backlog_throttle, "BACKLOG_BYTES_PER_SECOND", 10 * RATE)
    monkeypatch.setattr(backlog_throttle, "MIN_BYTES_PER_SECOND", RATE // 10)
    assert 0.5 < write_until_caught_up(*throttled, 10) / backlog_throttle.CATCH_UP_SECONDS < 1.5


def write_for(table: Table, seconds: float) -> None:
    until = table.now + seconds
    while table.now < until:
        number = table.rng.getrandbits(40)
        table.execute("n1", number, register(f"u{number}"))
        table.run(0.05)


@pytest.fixture
def trims_closely(monkeypatch: pytest.MonkeyPatch) -> None:
    monkeypatch.setattr(core_module, "TRIM_BEHIND_ENTRIES", 3)


def return_to_a_snapshot(table: Table, leader: Core) -> None:
    """The follower needs the leader's snapshot, and then as much log as `behind` leaves."""
    table.crash("n3")
    table.nodes["n1"].snapshot()
    for number in range(2_000, 2_000 + ENTRIES):
        table.execute("n1", number, register(f"u{number}", "x" * ENTRY))
    assert leader.journal.first_index > ENTRIES / 2
    table.restart("n3")


@pytest.mark.usefixtures("trims_closely")
@pytest.mark.parametrize("installs", [0, 1])
def test_the_leaders_snapshots_force_none_on_a_throttled_follower(
    throttled: tuple[Table, Core, Core], installs: int
) -> None:
    """The log that it lacks is kept, and is trimmed as soon as it has been sent."""
    table, leader, _ = throttled
    if installs:
        return_to_a_snapshot(table, leader)
    for _ in range(2):
        write_for(table, 1.0)
        table.nodes["n1"].snapshot()
    snapshot_index = leader.applied_index
    write_until_caught_up(table, leader, table.core("n3"), 10)
    assert table.nodes["n3"].installs == installs
    assert leader.journal.first_index == snapshot_index - 3


@pytest.mark.usefixtures("trims_closely")
@pytest.mark.parametrize("why", ["down", "too many bytes", "too many entries"])
def test_a_backlog_is_not_kept_without_limit(
    throttled: tuple[Table, Core, Core], monkeypatch: pytest.MonkeyPatch, why: str
) -> None:
    table, leader, _ = throttled
    write_for(table, 0.5)
    table.nodes["n1"].snapshot()
    assert leader.journal.first_index < ENTRIES / 2
    if why == "down":
        table.crash("n3")
    else:
        monkeypatch.setattr(snapshot_transfer, "MAX_HELD_BYTES" if "bytes" in why else "MAX_HELD_ENTRIES", 10)
    table.run(0.05)
    assert leader.journal.first_index > ENTRIES


@pytest.mark.usefixtures("trims_closely")
def test_the_time_for_a_snapshot_counts_towards_the_catch_up(
    throttled: tuple[Table, Core, Core], monkeypatch: pytest.MonkeyPatch
) -> None:
    """The log behind it does not get the whole time again."""
    monkeypatch.setattr(backlog_throttle, "BACKLOG_BYTES_PER_SECOND", 10 * RATE)
    monkeypatch.setattr(backlog_throttle, "MIN_BYTES_PER_SECOND", RATE // 10)
    table, leader, _ = throttled
    return_to_a_snapshot(table, leader)
    began = table.now
    table.hold = lambda _a, _b, message: isinstance(message, m.SnapshotOffer)
    write_for(table, 6.5)
    table.hold = lambda _a, _b, _message: False
    assert table.run(1.0, lambda: table.nodes["n3"].installs == 1)
    write_until_caught_up(table, leader, table.core("n3"), 10)
    assert 10 < table.now - began < 13


def test_small_entries_are_paced_by_their_number() -> None:
    """By bytes alone all of these would leave at once, also the last message's worth."""
    log, throttle = RaftLog(), backlog_throttle.BacklogThrottle()
    for index in range(2, 1_000):
        log.add(b"x" * 100, index, 1)
    count = throttle.admitted(log.entries[1:], log, log.last_index, 0.0)
    assert 0 < count <= MESSAGE_BYTES // backlog_throttle.ENTRY_OVERHEAD_BYTES
    tail = log.entries[-backlog_throttle.TAIL_ENTRIES :]
    assert throttle.admitted(tail, log, log.last_index, 0.0) == len(tail)


@pytest.mark.parametrize(("count", "entry_bytes"), [(50_000, 1_300), (200_000, 300)])
def test_a_long_log_of_small_entries_is_sent_within_30_seconds(count: int, entry_bytes: int) -> None:
    """The most that lies between two snapshots, and behind one that is fetched."""
    log, throttle, command = RaftLog(), backlog_throttle.BacklogThrottle(), b"x" * entry_bytes
    for index in range(2, count):
        log.add(command, index, 1)
    sent = 1
    for tick in range(600):
        log.add(command, log.last_index + 1, 1)
        sent += throttle.admitted(log.entries[sent : sent + 1_000], log, log.last_index, tick * 0.05)
    assert sent == len(log)


def test_a_follower_that_the_quorum_needs_is_not_throttled(throttled: tuple[Table, Core, Core]) -> None:
    table, leader, lagging = throttled
    table.crash("n2")
    assert write_until_caught_up(table, leader, lagging, 10) < 1.5


def test_leadership_can_be_transferred_to_a_throttled_follower(throttled: tuple[Table, Core, Core]) -> None:
    """Although clients go on writing."""
    table, leader, lagging = throttled
    for number in range(1_000, 1_040):
        table.nodes["n1"].execute(number, register(f"u{number}"))
        table.run(0.05)
        if number == 1_010:
            assert lagging.applied_index < ENTRIES / 2
            leader.change(1, Change("transfer", "n3"))
    assert table.leads("n3")


def test_a_throttled_learner_is_promoted_under_load(throttled: tuple[Table, Core, Core]) -> None:
    table, leader, _ = throttled
    table.maintains_links = True
    assert table.change("n1", Change("add", "n4", "n4:7000", "n4:8000")).code == ""
    write_until_caught_up(table, leader, table.join("n4", "n1"), ENTRY)
    assert leader.counts("n4")


@pytest.mark.parametrize("round_trip", [0.1, 0.3, 0.6])
def test_a_distant_follower_catches_up_under_load(
    throttled: tuple[Table, Core, Core], round_trip: float
) -> None:
    """The load is several times the rate, and the window is full for a part of each round trip."""
    table, leader, lagging = throttled
    leader.guard.window_bytes = int(6 * RATE * round_trip)
    table.hold = lambda a, _b, message: a == "n3" and isinstance(message, m.AppendAnswer)
    for number in range(1_000, 1_400):
        table.execute("n1", number, register(f"u{number}", "x" * (RATE // 5)))
        table.run(0.045)
        if number % round(round_trip / 0.05) == 0:
            table.wire, table.held = table.held, []
        if lagging.applied_index == leader.applied_index:
            return
    raise AssertionError(f"{leader.applied_index - lagging.applied_index} entries behind")


def test_a_second_backlog_is_throttled_too(throttled: tuple[Table, Core, Core]) -> None:
    table, leader, lagging = throttled
    write_until_caught_up(table, leader, lagging, RATE)
    table.isolate("n3")
    for number in range(2_000, 2_000 + ENTRIES):
        table.execute("n1", number, register(f"u{number}", "x" * ENTRY))
    table.run(0.3)
    table.heal()
    for number in range(3_000, 3_010):
        table.execute("n1", number, register(f"u{number}"))
        table.run(0.05)
    assert leader.applied_index - lagging.applied_index > ENTRIES / 2
