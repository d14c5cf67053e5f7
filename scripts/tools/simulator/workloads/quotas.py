"""The quota and import workload in the annex, and a model of the quotas that shares no code with the rules.

The second of the annex's three days is both a Sunday and the first of a month, so the daily, weekly and monthly quotas each
count different bookings.
"""

import random
from typing import cast

from msgspec import Struct
from msgspec.structs import asdict, astuple, replace

from deskraft.statemachine.accounts.groups.model import ChangeGroup, PutGroup
from deskraft.statemachine.accounts.user_limits.model import OwnPolicy, SetLimits
from deskraft.statemachine.booking.bookings.model import BookSeat, DayGrid
from deskraft.statemachine.booking.front_desk.model import BookFor
from deskraft.statemachine.cluster.organisation.model import Logo, SeedOrganisation, SetOrganisation
from deskraft.statemachine.imports.model import (
    History,
    ImportBookings,
    ImportPeople,
    ImportSeats,
    NewPerson,
    PastBooking,
    SeatsOfSpace,
)
from deskraft.statemachine.limits import MAX_CELL
from deskraft.statemachine.record import CELL_MINUTES, CELLS_PER_DAY
from deskraft.statemachine.spaces.pictures.model import AddPicturePart, PutPicture
from deskraft.statemachine.spaces.spaces.model import (
    ChangeConsent,
    GroupPolicy,
    Policy,
    ReviseSpace,
    SeatDetails,
    SpaceRules,
)
from deskraft.statemachine.spaces.spaces.overrides import BITS, stored_form
from deskraft.statemachine.spaces.spaces.rules import rules_of
from deskraft.statemachine.state import State
from deskraft.statemachine.versions import SINCE
from scripts.tools.simulator.workloads.user_actions import (
    ANNEX,
    DAYS,
    HEAD,
    OPENS,
    SEATS,
    Chosen,
    opening_of,
    some_place,
    windows_under,
)

PART_TIME = "part-time"  # The group that has its own quotas.
# Each period as (an annex day on which it starts, length in days).
DAY, WEEK, MONTH = (0, 1), (2, 7), (1, 31)

Range = tuple[int, int]
Held = tuple[
    Range, ...
]  # A booking's time range, plus its approved range while a move awaits approval. The longer one counts.


def period_of(cell: int, period: tuple[int, int]) -> Range:
    """Return the cell range of the local day, week or month that contains `cell`."""
    midnight, length = opening_of(period[0]) - OPENS // CELL_MINUTES, period[1] * CELLS_PER_DAY
    first = cell - (cell - midnight) % length
    return first, first + length


def dated[T](value: T) -> T:
    """Return a copy of the command with the week and month filled into the grid of every `BookSeat`, as the API would do."""
    if isinstance(value, BookSeat):
        week, month = period_of(value.start_cell, WEEK), period_of(value.start_cell, MONTH)
        return cast("T", replace(value, grid=replace(value.grid, week=week, month=month)))
    if isinstance(value, Struct):
        return cast("T", type(value)(*dated(astuple(value))))
    return cast("T", tuple(map(dated, value))) if isinstance(value, tuple) else value


def quota_keeper(
    actor_id: str, name: str, state: State, regulars: tuple[str, ...], rng: random.Random
) -> Chosen:
    """Choose an administrator's action: set default, group or personal quotas, change the group, import data or upload a picture."""
    if PART_TIME not in state.accounts.groups:
        return "group", PutGroup(PART_TIME, PART_TIME, new=True)
    roll, user_id = rng.random(), rng.choice(regulars)
    if roll < 0.03 and state.version > 2:
        return _picture(name, state, rng)
    if roll < 0.25 and state.version > 1:
        return _import(name, state, regulars, rng)
    if roll < 0.4:
        change = ((), (user_id,)) if PART_TIME in state.accounts.groups_of(user_id) else ((user_id,), ())
        return "members", ChangeGroup(PART_TIME, *change)
    # Only HEAD sets limits, one request at a time, because the event does not identify its command.
    if roll < 0.7 and actor_id == HEAD:
        start = opening_of(rng.randrange(DAYS))
        own = (OwnPolicy(ANNEX, *_override(state, rng)),) if rng.random() < 0.5 else ()
        return "own-limits", SetLimits(user_id, own, (start, start + 24) if rng.random() < 0.3 else (0, 0))
    space = state.spaces.by_id[ANNEX]
    of_group = (GroupPolicy(PART_TIME, *_override(state, rng)),)
    rules = replace(rules_of(state, ANNEX), policy=_policy(rng), group_policies=of_group)
    terms = space.revision, space.name, space.timezone, space.slot_minutes
    consent = ChangeConsent("", "keep", name)
    return "quotas", ReviseSpace(ANNEX, *terms, rules, (), MAX_CELL, consent, windows_under(rules))


def _picture(name: str, state: State, rng: random.Random) -> Chosen:
    if state.version > 4 and rng.random() < 0.4:
        seed = SeedOrganisation(name, ((ANNEX, name),))
        return "organisation", rng.choice(
            (seed, SetOrganisation(name, Logo("image/png", 8, 8, name.encode())))
        )
    unused = tuple(part.id for part in state.spaces.unused_parts())
    if not unused or rng.random() < 0.3:
        return "picture-part", AddPicturePart(name.encode())
    return "picture", PutPicture(ANNEX, "", "image/png", 8, 8, 8, b"", unused[:2], unused[2:4])


def _policy(rng: random.Random) -> Policy:
    return Policy(weekly_minutes=rng.choice((0, 120, 180)), monthly_minutes=rng.choice((0, 120, 240)))


def _override(state: State, rng: random.Random) -> tuple[Policy, int]:
    """Return limits for a group or user. Where the rules allow it, they inherit a quota that they do not limit."""
    policy = _policy(rng)
    if state.version < SINCE["OwnPolicy.inherited"]:
        return policy, 0
    return stored_form({name: minutes for name, minutes in asdict(policy).items() if minutes})


def _import(name: str, state: State, regulars: tuple[str, ...], rng: random.Random) -> Chosen:
    roll, revision = rng.random(), state.spaces.by_id[ANNEX].revision
    rows = [f"{name}.{row}" for row in range(rng.randint(1, 3))]
    if roll < 0.2:
        groups = ((), (PART_TIME,), ("unknown",))
        people = tuple(
            NewPerson(row, row, row, rng.choice(groups), blocked=roll < 0.04 and state.version >= 3)
            for row in rows
        )
        return "import-people", ImportPeople(people)
    if roll < 0.4:
        known = (state.spaces.details_of(ANNEX, seat) or SeatDetails(ANNEX, seat, seat) for seat in SEATS)
        repaired = tuple(replace(each, outages=(), retired=False) for each in known)
        return "import-seats", ImportSeats((SeatsOfSpace(ANNEX, revision, repaired),))
    if roll < 0.55 and state.version >= 3:
        # Each import uses a different hour, so that it never overlaps archived bookings.
        imports = state.archive.mark.imports
        start = 12 * (imports + 1)
        past = tuple(
            PastBooking(row, ANNEX, seat, start, start + 12, 1, rng.choice(regulars), "", "a note")
            for row, seat in zip(rows, SEATS, strict=False)
        )
        return "import-bookings", ImportBookings((), History(past, imports, name.encode()))
    grid = DayGrid(revision, 12, windows_under(rules_of(state, ANNEX)))
    items = tuple(BookFor(rng.choice(regulars), "", "", some_place(row, grid, rng)) for row in rows)
    return "import-bookings", ImportBookings(items)


class Quotas:
    """A model of the quotas that are in force at the current position in the feed."""

    def __init__(self) -> None:
        self.rules = SpaceRules(ANNEX)
        self.own: dict[str, SetLimits] = {}
        self.groups: dict[str, tuple[str, ...]] = {}  # Each user's groups, by user id.

    def policy_of(self, user_id: str) -> Policy:
        """Return the user's limits, each from the personal limits, else from the group's, else from the space's."""
        own = list(self.own[user_id].policies) if user_id in self.own else []
        groups = self.groups.get(user_id, ())
        shared = [entry for entry in self.rules.group_policies if entry.group_id in groups]
        layers: list[OwnPolicy | GroupPolicy] = [*own, *shared, GroupPolicy("", self.rules.policy)]
        fields = {
            name: next(getattr(layer.policy, name) for layer in layers if not layer.inherited & bit)
            for name, bit in BITS.items()
        }
        return Policy(**fields)

    def allow(self, user_id: str, others: list[Held], new: Range, old: Held = ((0, 0),)) -> bool:
        """Return whether a user with bookings `others` may replace `old` with `new`. Usage over a quota may stay level but not grow."""
        first, last = self.own[user_id].barred if user_id in self.own else (0, 0)
        barred = range(max(first, new[0]), min(last, new[1]))
        if any(all(not start <= cell < end for start, end in old) for cell in barred):
            return False
        policy = self.policy_of(user_id)
        limits = {DAY: policy.daily_minutes, WEEK: policy.weekly_minutes, MONTH: policy.monthly_minutes}
        for period, limit in limits.items():
            within = period_of(new[0], period)
            if limit and _minutes([*others, (new,)], within) > max(limit, _minutes([*others, old], within)):
                return False
        return True


def _minutes(bookings: list[Held], within: Range) -> int:
    return CELL_MINUTES * sum(
        max((end - start for start, end in places if within[0] <= start < within[1]), default=0)
        for places in bookings
    )
