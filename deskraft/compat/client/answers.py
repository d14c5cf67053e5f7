"""Deprecated: see `deskraft.client.models`."""

from typing import Literal

from deskraft.client import models
from deskraft.client.models import (
    Affected,
    Alternative,
    Availability,
    Basket,
    Changed,
    Cluster,
    GivenUp,
    Leader,
    Member,
    Problem,
    Receipt,
    SeatDay,
    SeatHistory,
    Series,
    SeriesRecord,
    Session,
    Sighting,
    Sightings,
    Slot,
    SlotState,
    Snapshot,
    Steps,
    Tokens,
    User,
    Waitings,
    Wish,
)

from ._constructors import former
from ._lists import with_lists
from .places import Hours, Outage, Policy, SpecialDays

__all__ = [
    "Affected",
    "Alternative",
    "Availability",
    "Basket",
    "Booking",
    "BookingPage",
    "BookingStatus",
    "Calendar",
    "Changed",
    "CheckInRule",
    "Cluster",
    "FieldProblem",
    "GivenUp",
    "Hours",
    "Leader",
    "Member",
    "Occurrence",
    "Outage",
    "Placed",
    "Planned",
    "Policy",
    "Problem",
    "Receipt",
    "Role",
    "Seat",
    "SeatDay",
    "SeatHistory",
    "Series",
    "SeriesPage",
    "SeriesRecord",
    "Session",
    "Sighting",
    "Sightings",
    "Slot",
    "SlotState",
    "Snapshot",
    "Space",
    "SpacePage",
    "SpecialDays",
    "Step",
    "Steps",
    "Tokens",
    "User",
    "Waiting",
    "Waitings",
    "Wish",
]

BookingStatus = Literal["confirmed", "cancelled", "completed", "released"]
Role = Literal["leader", "follower", "candidate", "learner"]
Seat = with_lists(models.Seat)
Space = former(
    with_lists(models.Space),
    "id name timezone opens closes slot_minutes seats",
    "revision hours special_days zones policy",
)
SpacePage = former(with_lists(models.SpacePage), "items", "next")
Booking = former(
    models.Booking, "id space_id seat_id user_id starts_at ends_at status", "created_at cancelled_at"
)
Step = former(models.Step, "kind at space_id seat_id starts_at ends_at", "by_user_id reason revision")
Occurrence = former(models.Occurrence, "starts_at code", "booking alternatives limit")
Planned = former(models.Planned, "id rrule items", "passed_over")
SeriesPage = former(models.SeriesPage, "items", "next")
Waiting = former(models.Waiting, "id space_id seat_id starts_at ends_at status", "position booking_id")
CheckInRule = former(models.CheckInRule, "space_id grace_minutes", "")
BookingPage = former(models.BookingPage, "items", "next")
Placed = former(models.Placed, "code", "alternatives limit")
FieldProblem = former(models.FieldProblem, "", "pointer detail")
Calendar = former(models.Calendar, "created_at", "path url")
