"""One module for each feature: its random steps and its checks."""

from tests.api.invariants.features.approval import Approval
from tests.api.invariants.features.assignments import Assignments
from tests.api.invariants.features.bookings import Bookings
from tests.api.invariants.features.changes import Changes
from tests.api.invariants.features.checkin import CheckIn
from tests.api.invariants.features.clock import Clock
from tests.api.invariants.features.evasion import Evasion
from tests.api.invariants.features.offers import Offers
from tests.api.invariants.features.settings import Settings
from tests.api.invariants.features.several import Several
from tests.api.invariants.features.waitlist import Waitlist


class BookingMachine(
    Approval, Assignments, Waitlist, CheckIn, Changes, Bookings, Several, Offers, Evasion, Settings, Clock
):
    """All features together. A change is checked from the last to the first; `Approval` is first, as the others read its records."""
