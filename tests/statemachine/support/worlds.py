"""Creates a `World` at a chosen rules version, sends it commands, moves its clock, and checks its state."""

from deskraft.statemachine.cluster.upgrades.model import RaiseVersion
from deskraft.statemachine.delivery.notifications.model import ColleagueBooked, RequestsWaiting
from deskraft.statemachine.limits import BURST_MS
from deskraft.statemachine.outcomes import Outcome
from deskraft.statemachine.protocol import Command
from deskraft.statemachine.record import CELL_MS
from deskraft.statemachine.state import restore
from deskraft.statemachine.versions import VERSION
from scripts.tools.model.builders import World
from scripts.tools.model.checker import complaints
from scripts.tools.model.snapshot_roundtrip import differences

LIMITS = "deskraft.statemachine.limits."
MINUTE_MS = 60_000


def upgraded(world, newest=VERSION):
    for version in range(world.state.version + 1, newest + 1):
        assert world.do(RaiseVersion(version)).ok
    return world


def send_ok(world: World, command: Command, user: str = "ann") -> None:
    assert world.do(command, scope=user, session=f"s-{user}").ok


def send_for_code(world, command, user="root"):
    return world.do(command, scope=user, session=f"s-{user}").code


def send_as(world: World, command: Command, *, user: str = "root") -> Outcome:
    return world.do(command, session=f"s-{user}")


def advance_to(world: World, cell: int, minutes: int = 0) -> None:
    """Advance the clock to `minutes` after the start of `cell`, and apply an empty entry."""
    world.now_ms = cell * CELL_MS + minutes * MINUTE_MS
    world.batch()


def drain(world):
    """Apply empty entries while work is due, as the leader does. Return the work charged for each entry."""
    work = []
    while world.state.due_ms is not None and world.state.due_ms <= world.now_ms:
        world.batch()
        work.append(world.applied.work)
        assert len(work) < 10_000
    return work


def event_types(world: World) -> list[type]:
    return [type(event) for _, event in world.applied.events]


def batched_events(world: World, after_ms: int = BURST_MS) -> list[ColleagueBooked | RequestsWaiting]:
    """Advance the clock by `after_ms` and return the batched notification events that the next entry emits."""
    world.now_ms += after_ms
    world.batch()
    assert_valid(world)
    return [
        event for _, event in world.applied.events if isinstance(event, ColleagueBooked | RequestsWaiting)
    ]


def booking_status(world: World, booking_id: str = "b1") -> str:
    return world.state.bookings.by_id[booking_id].status


def assert_valid(world: World) -> None:
    assert complaints(world.state) == []
    assert differences(world.state) == []


def assert_valid_and_restorable(world: World) -> None:
    assert_valid(world)
    assert restore(world.state.freeze().chunks()).checksum() == world.state.checksum()
