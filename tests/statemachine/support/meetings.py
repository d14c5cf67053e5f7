"""Shared helpers for the tests of meetings."""

from __future__ import annotations

from deskraft.statemachine.booking.rooms.model import (
    InvitationDue,
    Invitations,
    Invitee,
)
from deskraft.statemachine.booking.series.model import BookSeries
from deskraft.statemachine.cluster.upgrades.model import RaiseVersion
from deskraft.statemachine.delivery.notifications.model import ConfirmAddress, SetNotifications
from deskraft.statemachine.protocol import Command
from deskraft.statemachine.spaces.inventory.model import ChangeSeats
from deskraft.statemachine.spaces.spaces.model import ChangeConsent, SeatDetails
from deskraft.statemachine.versions import VERSION
from scripts.tools.model.builders import FREE_CELL, OPEN_CELL, World
from scripts.tools.model.snapshot_roundtrip import differences
from tests.statemachine.support.series import WEEK

VERA, BOB = Invitee("", "Vera", "vera@example.org"), Invitee("bob")


def send(world: World, command: Command, user: str = "ann") -> None:
    assert world.do(command, scope=user, session=f"s-{user}").ok


def emails(world: World) -> set[tuple[str, str, int]]:
    """Apply an empty entry and return the recipient, notice kind and date bitmask of each invitation that it emits."""
    assert differences(world.state) == [], "pending invitations survive a restart"
    world.batch()
    due = [event for _, event in world.applied.events if isinstance(event, InvitationDue)]
    return {(event.user_id or "guest", event.notice, event.dates) for event in due}


def weekly_meeting(newest: int = VERSION) -> World:
    """Create a world in which Ann has a weekly meeting with four dates and has invited Vera."""
    world = World()
    for version in range(2, newest + 1):
        assert world.do(RaiseVersion(version)).ok
    rooms = tuple(SeatDetails("hq", name, name, kind="room", capacity=4) for name in ("A1", "A2"))
    revision = world.state.spaces.by_id["hq"].revision
    send(world, ChangeSeats("hq", revision, (), rooms, (), ChangeConsent("", "keep", "")), "root")
    send(world, SetNotifications("bob@example.org", "en", (), 30), "bob")
    send(world, ConfirmAddress("bob@example.org"), "bob")
    dates = tuple(
        world.booking(
            f"s1-{week}", "A1", FREE_CELL + week * WEEK, grid=world.grid((OPEN_CELL + week * WEEK, 14))
        )
        for week in range(4)
    )
    send(world, BookSeries("s1", "FREQ=WEEKLY;COUNT=4", True, dates, "", Invitations((VERA,)), "Budget"))
    assert emails(world) == {("guest", "invited", 0b1111)}
    return world
