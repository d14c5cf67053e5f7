"""Which commands are refused while the members' disks are nearly full."""

from __future__ import annotations

from typing import get_args

from deskraft.statemachine.disk_pressure import WITHOUT_GROWTH
from deskraft.statemachine.protocol import Command

GROWING = {
    "AskToRegister", "Invite", "MakeToken",
    "AddKiosk", "BookFor", "BookSeat", "BookSeries", "BookTogether", "ConfirmAddress", "CreateSpace", "CreateWebhook", "ImportBookings",
    "PutMailText", "ImportPeople", "ImportSeats", "JoinWaitlist", "PutPicture",
    "AddDevice", "AddServiceAccount",
    "MoveBooking", "MoveSeries", "OpenCalendar", "OpenSink", "PutGroup", "PutSeat", "RegisterUser", "ReviseSpace", "ReviseWebhook", "RotateWebhook",
    "SetCheckIn", "SetDeputies", "SetFavourites", "SetLimits", "SetNotifications", "ShowTo", "Follow",
}  # fmt: skip


def test_every_command_is_thought_about() -> None:
    """A new command is refused when there is no room, until it is named there or here."""
    commands = set(get_args(Command))
    assert commands >= WITHOUT_GROWTH
    assert {command.__name__ for command in commands - WITHOUT_GROWTH} == GROWING
