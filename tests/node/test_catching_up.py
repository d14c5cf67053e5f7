"""Tests of follower catch-up: the follower's acknowledgements pace log replication, however large the backlog is."""

import pytest

from deskraft.node import snapshot_transfer
from deskraft.node.raft import backlog_throttle, guards
from deskraft.node.raft import core as core_module
from deskraft.node.raft import guards as guard_module
from deskraft.node.raft import log as journal_module
from deskraft.node.raft import messages as m
from deskraft.node.raft.core import Core
from deskraft.node.raft.guards import WINDOW_BYTES
from deskraft.node.raft.log import FIRST_ENTRY, MESSAGE_BYTES, RaftLog
from deskraft.node.raft.membership import Change
from deskraft.node.raft.proposals import MAX_BATCH_BYTES, MAX_COMMAND_BYTES
from deskraft.node.raft.proposer import MAX_BYTES_IN_FLIGHT, UNSPACED_ENTRIES
from deskraft.node.transport.connection import MAX_UNSENT_BYTES
from scripts.tools.members.harness import Table, register
from tests.node.support.controls import planted, with_and_without_fix

WINDOW, MESSAGE, ENTRY = 20_000, 5_000, 1_000
ENTRIES = 200


@pytest.fixture(autouse=True)
def small_sizes(monkeypatch: pytest.MonkeyPatch) -> None:
    monkeypatch.setattr(guard_module, "WINDOW_BYTES", WINDOW)
    monkeypatch.setattr(journal_module, "MESSAGE_BYTES", MESSAGE)


def behind(table: Table) -> tuple[Core, str]:
    """Isolate n3 until it lacks ten send windows of log. Return the leader and the ID of the lagging follower."""
    leader = table.bootstrapped("n1")
    table.isolate("n3")
    for number in range(ENTRIES):
        # The command is rejected, but its entry still takes up space in the log.
        table.execute("n1", 100 + number, register(f"u{number}", "x" * ENTRY))
    assert leader.journal.size_bytes > 10 * WINDOW
    return leader, "n3"


def entries_bytes(message: m.Message) -> int:
    return sum(len(entry[0]) for entry in message.entries) if isinstance(message, m.AppendEntries) else 0


@pytest.mark.system
def test_unacknowledged_entries_are_limited_to_one_window() -> None:
    """With a full send window the leader sends only heartbeats. Each acknowledgement releases more entries until the follower
    has caught up.

    See guard G13 in docs/internals/consensus.md.
    """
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


@pytest.mark.system
def test_entries_lost_on_open_connection_are_resent() -> None:
    """A member drops messages while it installs a snapshot, so the send window must not wait forever for their acknowledgements."""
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


def test_send_window_never_limits_up_to_date_follower() -> None:
    """Everything that a leader can have in flight to a healthy follower fits in the send window, so commits take one round trip."""
    assert WINDOW_BYTES > MAX_BYTES_IN_FLIGHT + MAX_BATCH_BYTES + MAX_COMMAND_BYTES
    assert WINDOW_BYTES > UNSPACED_ENTRIES * (MAX_BATCH_BYTES + MAX_COMMAND_BYTES)
    assert 4 * WINDOW_BYTES < MAX_UNSENT_BYTES


@pytest.mark.slow
def test_log_retained_after_snapshot_is_bounded_in_bytes(monkeypatch: pytest.MonkeyPatch) -> None:
    """A limit on the entry count is not enough: 2,000 entries of the maximum size would take 2.5 GB of memory."""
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


def test_log_tracks_its_size_in_bytes() -> None:
    """`size_bytes` stays correct through appending, truncation, trimming, alignment to a snapshot and replay."""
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


RATE = 20_000  # Bytes per second. At this rate, sending the backlog takes ten seconds.


@pytest.fixture
def throttled(monkeypatch: pytest.MonkeyPatch) -> tuple[Table, Core, Core]:
    """Return a simulated cluster with a low backlog rate, its leader, and a lagging follower that has just reconnected."""
    monkeypatch.setattr(backlog_throttle, "BACKLOG_BYTES_PER_SECOND", RATE)
    monkeypatch.setattr(backlog_throttle, "MESSAGE_BYTES", MESSAGE)
    monkeypatch.setattr(backlog_throttle, "ENTRY_OVERHEAD_BYTES", ENTRY // 100)
    table = Table()
    leader, away = behind(table)
    table.heal()
    return table, leader, table.core(away)


def write_until_caught_up(table: Table, leader: Core, lagging: Core, entry_bytes: int) -> float:
    """Keep writing commands until the lagging follower has caught up, and return the elapsed seconds."""
    began = table.now
    for number in range(1_000, 1_400):
        table.execute("n1", number, register(f"u{number}", "x" * entry_bytes))
        table.run(0.05)
        if lagging.applied_index == leader.applied_index:
            return table.now - began
    raise AssertionError("it does not catch up")


@pytest.mark.system
@pytest.mark.parametrize("entry_bytes", [10, RATE])
def test_backlog_is_sent_at_throttle_rate_under_any_write_load(
    throttled: tuple[Table, Core, Core], entry_bytes: int
) -> None:
    table, leader, lagging = throttled
    seconds = leader.journal.size_bytes / RATE
    assert seconds / 2 < write_until_caught_up(table, leader, lagging, entry_bytes) < 1.5 * seconds


@pytest.mark.system
def test_small_follower_backlog_is_sent_gradually_over_target_catch_up_time(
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
    """Restart n3 so far behind that it needs the leader's snapshot plus `ENTRIES` log entries after the snapshot."""
    table.crash("n3")
    table.nodes["n1"].snapshot()
    for number in range(2_000, 2_000 + ENTRIES):
        table.execute("n1", number, register(f"u{number}", "x" * ENTRY))
    assert leader.journal.first_index > ENTRIES / 2
    table.restart("n3")


@pytest.mark.system
@pytest.mark.usefixtures("trims_closely")
@pytest.mark.parametrize("installs", [0, 1])
def test_new_leader_snapshots_do_not_force_throttled_follower_to_install_one(
    throttled: tuple[Table, Core, Core], installs: int
) -> None:
    """The leader retains the entries that the follower lacks, and trims them as soon as they have been sent."""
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


def show_after_resuming(core: Core, peer_id: str, index: int) -> None:
    """Plant a defect: PySyncObj is shown a learner after its next index was set, and resets that index."""
    core.guard.resume_after(peer_id, index)
    core.guard.needs_snapshot.discard(peer_id)
    core.elections.sync_visible_peers()


@pytest.mark.slow
@with_and_without_fix
@pytest.mark.usefixtures("trims_closely")
def test_learner_continues_with_the_log_that_was_held_during_its_fetch(guarded: bool) -> None:
    table = Table()
    leader = table.bootstrapped("n1")
    table.maintains_links = True
    assert table.change("n1", Change("add", "n4", "n4:7000", "n4:8000")).code == ""
    write_for(table, 0.5)
    table.nodes["n1"].snapshot()
    table.hold = lambda _a, _b, message: isinstance(message, m.SnapshotChunk)
    table.join("n4", "n1")
    write_for(table, 0.8)
    assert table.held
    table.nodes["n1"].snapshot()
    with planted(guarded, Core, "snapshot_shipped", show_after_resuming, "fetched the state again"):
        # The learner is distant, so the leader writes more entries before the first response arrives.
        table.hold = lambda a, _b, message: a == "n4" and isinstance(message, m.AppendAnswer)
        table.wire, table.held = table.held, []
        write_for(table, 0.3)
        table.hold = lambda _a, _b, _message: False
        table.wire, table.held = table.held, []
        assert table.run(5.0, lambda: leader.counts("n4") and table.agreed())
        assert table.nodes["n4"].installs == 1, "the learner fetched the state again"


@pytest.mark.system
@pytest.mark.usefixtures("trims_closely")
@pytest.mark.parametrize("why", ["down", "too many bytes", "too many entries"])
def test_log_retained_for_follower_is_trimmed_if_it_is_down_or_too_far_behind(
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


@pytest.mark.system
@pytest.mark.usefixtures("trims_closely")
def test_snapshot_transfer_time_counts_towards_catch_up_time(
    throttled: tuple[Table, Core, Core], monkeypatch: pytest.MonkeyPatch
) -> None:
    """The target catch-up time does not start again for the log entries that follow the snapshot."""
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


def test_small_entries_are_throttled_by_count() -> None:
    """With a byte limit alone, all these entries would be sent at once, because they fit in a single message."""
    log, throttle = RaftLog(), backlog_throttle.BacklogThrottle()
    for index in range(2, 1_000):
        log.add(b"x" * 100, index, 1)
    count = throttle.admitted(log.entries[1:], log, log.last_index, 0.0)
    assert 0 < count <= MESSAGE_BYTES // backlog_throttle.ENTRY_OVERHEAD_BYTES
    tail = log.entries[-backlog_throttle.TAIL_ENTRIES :]
    assert throttle.admitted(tail, log, log.last_index, 0.0) == len(tail)


@pytest.mark.slow
@pytest.mark.parametrize(("count", "entry_bytes"), [(50_000, 1_300), (200_000, 300)])
def test_long_log_of_small_entries_is_sent_within_30_seconds(count: int, entry_bytes: int) -> None:
    """The two cases are the longest log between two snapshots and the longest log retained during a snapshot transfer."""
    log, throttle, command = RaftLog(), backlog_throttle.BacklogThrottle(), b"x" * entry_bytes
    for index in range(2, count):
        log.add(command, index, 1)
    sent = 1
    for tick in range(600):
        log.add(command, log.last_index + 1, 1)
        sent += throttle.admitted(log.entries[sent : sent + 1_000], log, log.last_index, tick * 0.05)
    assert sent == len(log)


@pytest.mark.slow
def test_follower_needed_for_quorum_is_not_throttled(throttled: tuple[Table, Core, Core]) -> None:
    table, leader, lagging = throttled
    table.crash("n2")
    assert write_until_caught_up(table, leader, lagging, 10) < 1.5


@pytest.mark.slow
def test_leadership_can_be_transferred_to_throttled_follower(throttled: tuple[Table, Core, Core]) -> None:
    """The leadership transfer succeeds even though clients keep writing."""
    table, leader, lagging = throttled
    for number in range(1_000, 1_040):
        table.nodes["n1"].execute(number, register(f"u{number}"))
        table.run(0.05)
        if number == 1_010:
            assert lagging.applied_index < ENTRIES / 2
            leader.change(1, Change("transfer", "n3"))
    assert table.leads("n3")


@pytest.mark.system
def test_throttled_learner_is_promoted_under_load(throttled: tuple[Table, Core, Core]) -> None:
    table, leader, _ = throttled
    table.maintains_links = True
    assert table.change("n1", Change("add", "n4", "n4:7000", "n4:8000")).code == ""
    write_until_caught_up(table, leader, table.join("n4", "n1"), ENTRY)
    assert leader.counts("n4")


@pytest.mark.system
@pytest.mark.parametrize("round_trip", [0.1, 0.3, 0.6])
def test_high_latency_follower_catches_up_under_load(
    throttled: tuple[Table, Core, Core], round_trip: float
) -> None:
    """The write load is several times the throttle rate, and the send window is full for part of each round trip."""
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


@pytest.mark.system
def test_follower_that_falls_behind_again_is_throttled_again(throttled: tuple[Table, Core, Core]) -> None:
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


@pytest.mark.slow
@with_and_without_fix
def test_unbounded_replication_window_is_detected(guarded: bool, monkeypatch: pytest.MonkeyPatch) -> None:
    monkeypatch.setattr(guards, "WINDOW_BYTES", WINDOW)
    monkeypatch.setattr("deskraft.node.raft.log.MESSAGE_BYTES", MESSAGE)
    with planted(guarded, guards, "WINDOW_BYTES", 1 << 40, "<="):
        test_unacknowledged_entries_are_limited_to_one_window()
