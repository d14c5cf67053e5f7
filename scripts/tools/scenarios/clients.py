"""Scenario steps for clients and operators: bookings, reads, leadership transfer, limits, clock skew and memory corruption."""

from deskraft.node.raft import command_costs, engine, proposals, proposer
from deskraft.node.raft import core as core_module
from deskraft.node.raft.core import Core
from deskraft.statemachine.accounts.registration.model import RegisterUser
from deskraft.statemachine.accounts.sessions.model import OpenSession
from deskraft.statemachine.booking.bookings.model import BookSeat, CancelBooking, DayGrid
from deskraft.statemachine.cluster.upgrades.model import RaiseVersion
from deskraft.statemachine.protocol import Command, Envelope, encode_envelope
from deskraft.statemachine.record import CELLS_PER_DAY
from scripts.tools.model.builders import DAY_MS, HOUR, MONTH_MS, NOW_MS, OPEN_CELL, TODAY, bootstrap_command
from scripts.tools.scenarios import words
from scripts.tools.scenarios.scenario import STEPS, Play, ScenarioError
from scripts.tools.scenarios.steps import RUN_SECONDS, run_until

REQUEST_SECONDS = 30.0  # The timeout of a client request.
_CELLS_PER_MINUTE = 1 / 5
_sentence = STEPS.sentence


# Cluster setup.


@_sentence("a running cluster of {count:number}, led by {leader:member}")
def running_cluster(play: Play, count: int, leader: str) -> None:
    """Starts a bootstrapped cluster with seats A1 to A6, and logs in the users ann and bob."""
    world = play.world
    names = [f"n{number + 1}" for number in range(count)]
    world.patience = [leader, *(name for name in names if name != leader)]
    world.found(count)
    run_until(play, f"{leader} leads")
    run_until(play, "all agree")
    commands: list[tuple[str, Command]] = [("x", bootstrap_command())]
    for person in ("ann", "bob"):
        commands.append((f"login:{person}", RegisterUser(person, person, person, f"hash-{person}")))
        commands.append(
            (f"login:{person}", OpenSession(f"s-{person}", person, f"hash-{person}", "", MONTH_MS))
        )
    tokens = [
        _submit(play, leader, scope, f"{words.KEY}setup {number}", "", command)
        for number, (scope, command) in enumerate(commands)
    ]
    world.nodes[leader].turn()
    if not world.run(RUN_SECONDS, lambda: all(token in world.answers for token in tokens)):
        raise ScenarioError("the cluster was not born")
    run_until(play, "all agree")
    world.run(0.3)
    world.trace.clear()


@_sentence("{member} raises the cluster to version {number}")
def raise_version(play: Play, member: str, number: int) -> None:
    """Raises the cluster version, which starts at 1, and runs until all members have applied the change."""
    world = play.world
    _submit(play, member, "upgrade:", f"{words.KEY}version {number}", "", RaiseVersion(number))
    if not world.run(RUN_SECONDS, lambda: world.core(member).state.version == number):
        raise ScenarioError(f"the cluster did not reach version {number}")
    run_until(play, "all agree")


# Client requests.


def _submit(play: Play, node_id: str, scope: str, key: str, session: str, command: Command) -> int:
    play.submitted += 1
    envelope = Envelope(play.submitted, scope, key, b"", DAY_MS, NOW_MS + DAY_MS, session, command)
    if not play.world.core(node_id).execute(play.submitted, encode_envelope(envelope), REQUEST_SECONDS):
        raise ScenarioError(f"{node_id} takes no more commands")
    return play.submitted


def _receive(play: Play, member: str, request: str, person: str, command: Command, key: str) -> None:
    if request in play.requests:
        raise ScenarioError(f"there is a {request} already")
    play.envelopes[request] = (person, command, key)
    play.requests[request] = _submit(play, member, person, key, f"s-{person}", command)
    play.world.nodes[member].turn()


@_sentence("{member} receives book {seat} {clock} as {request}[ by {person}]")
def book(play: Play, member: str, seat: str, clock: str, request: str, person: str | None) -> None:
    """Submits a one-hour booking for today (UTC), by default as ann. The booking's id is the request's name."""
    hours, minutes = map(int, clock.split(":"))
    start = TODAY * CELLS_PER_DAY + hours * HOUR + round(minutes * _CELLS_PER_MINUTE)
    grid = DayGrid(play.world.core(member).state.spaces.by_id["hq"].revision, HOUR, ((OPEN_CELL, 14),))
    command = BookSeat(request, "hq", seat, start, 1, grid)
    _receive(play, member, request, person or "ann", command, words.KEY + request)


@_sentence("{member} receives cancel {booking:request} as {request}")
def cancel(play: Play, member: str, booking: str, request: str) -> None:
    """Submits a cancellation of the booking, as its owner."""
    _receive(play, member, request, play.envelopes[booking][0], CancelBooking(booking), words.KEY + request)


@_sentence("{member} receives {first:request} again as {request}")
def again(play: Play, member: str, first: str, request: str) -> None:
    """Submits an earlier request again with the same idempotency key, as a retrying client would."""
    _receive(play, member, request, *play.envelopes[first])


@_sentence("{member} receives {count:number} registrations from {first:request} on")
def registrations(play: Play, member: str, count: int, first: str) -> None:
    """Submits many small commands that each register a user. Each account is named after its request."""
    for number in range(count):
        name = f"c{int(first[1:]) + number}"
        command = RegisterUser(name, name, name, f"hash-{name}")
        _receive(play, member, name, "ann", command, words.KEY + name)


@_sentence("{member} is asked to read as {read}")
def read(play: Play, member: str, read: str) -> None:
    """Starts a linearizable read on the member, and records the result for later expectations."""
    play.reads[read] = len(play.reads) + 1
    play.world.core(member).read(play.reads[read])
    play.world.nodes[member].turn()


@_sentence("a leader may have {number} entries in flight")
def in_flight(play: Play, number: int) -> None:
    """Limits the leader's entries in flight; further commands share the next entry. Admission control is relaxed."""
    play.world.patch(proposer, "MAX_ENTRIES_IN_FLIGHT", number)
    play.world.patch(proposer, "UNSPACED_ENTRIES", number)
    play.world.patch(command_costs, "INITIAL_WINDOW", command_costs.MAX_WINDOW)
    play.world.patch(proposals, "ACCOUNT_SECONDS", 10)


@_sentence("restart {member} with appends of about {number} bytes")
def restart_small(play: Play, member: str, number: int) -> None:
    """Restarts the member with a size limit on its AppendEntries messages. A larger entry cannot be sent."""
    usual = engine._APPEND_BYTES
    play.world.patch(engine, "_APPEND_BYTES", number)
    play.world.restart(member)
    play.world.patch(engine, "_APPEND_BYTES", usual)


# Leadership transfer, clock skew and memory corruption.


@_sentence("{member} hands over")
def hands_over(play: Play, member: str) -> None:
    """Makes the member transfer leadership to the most up-to-date follower."""
    if not _hand_over(play, play.world.core(member)):
        raise ScenarioError(f"{member} found nobody to hand over to")


@_sentence("{member} cannot hand over")
def cannot_hand_over(play: Play, member: str) -> None:
    """Checks that the member refuses to transfer leadership, as it must when no follower has every entry."""
    if _hand_over(play, play.world.core(member)):
        raise ScenarioError(f"{member} did hand over")


def _hand_over(play: Play, core: Core) -> bool:
    accepted = core.transfer_leadership()
    play.world.nodes[core.node_id].turn()
    return accepted


@_sentence("the clock of {member} is {time} {way}")
def skew(play: Play, member: str, time: float, way: str) -> None:
    """Shifts the member's wall clock. Timers are not affected."""
    play.world.nodes[member].skew_ms = round(time * 1000) * (1 if way == "ahead" else -1)


@_sentence("the clock of {member} is set right")
def set_right(play: Play, member: str) -> None:
    """Removes the skew from the member's wall clock."""
    play.world.nodes[member].skew_ms = 0


@_sentence("digests are compared at every {number} entries")
def compare_every(play: Play, number: int) -> None:
    """Sets the number of entries between comparisons of the state digests. The default is 256."""
    play.world.patch(core_module, "CHECKPOINT_EVERY", number)


@_sentence("a bit of the state of {member} flips")
def flip(play: Play, member: str) -> None:
    """Simulates memory corruption by flipping a bit of the member's state digest."""
    play.world.check_digests = False
    state = play.world.core(member).state
    bit = 1 << play.world.ids.index(member) % 8
    state.digest = bytes([state.digest[0] ^ bit]) + state.digest[1:]
