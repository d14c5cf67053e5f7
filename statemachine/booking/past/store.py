"""Storage for earlier settings, and for what the current log entry has replaced.

It contains no business rules.
"""

from collections import Counter, OrderedDict
from collections.abc import Callable, Hashable, Sequence
from operator import attrgetter

from msgspec.structs import replace

from deskraft.statemachine.accounts.user_limits.model import OwnLimits
from deskraft.statemachine.accounts.users.model import ERASED, AccountStatus, User
from deskraft.statemachine.booking.assignments.model import Assignment
from deskraft.statemachine.booking.past.model import (
    NO_PRICING,
    GroupPricing,
    PastOpening,
    PastPricing,
    PastSeat,
    PastTerms,
    PastZone,
    Pricing,
    WithdrawnDesk,
)
from deskraft.statemachine.limits import MAX_PAST_ROWS, MAX_PAST_ROWS_EACH, MAX_PAST_SPACE_ROWS
from deskraft.statemachine.spaces.spaces.model import SeatDetails, Space, SpaceRules
from deskraft.statemachine.spaces.spaces.overrides import passes_choice


class Replaced:
    """The records as they were before the current log entry, for those that the entry has changed. Not
    replicated.

    The stores report every change here, so no rule can miss one. None stands for a record that did not exist.
    """

    def __init__(self) -> None:
        self.is_open = False  # False during a restore, and under rules that keep no earlier settings.
        self.users: dict[str, User] = {}
        self.statuses: dict[str, AccountStatus | None] = {}
        self.limits: dict[str, OwnLimits | None] = {}
        self.deactivated: dict[str, bool] = {}
        self.spaces: dict[str, Space] = {}
        self.rules: dict[str, SpaceRules | None] = {}
        self.seats: dict[tuple[str, str], SeatDetails | None] = {}
        self.desks: dict[str, Assignment | None] = {}

    @property
    def has_records(self) -> bool:
        """Whether the entry has replaced anything."""
        return bool(
            self.statuses
            or self.users
            or self.limits
            or self.deactivated
            or self.spaces
            or self.rules
            or self.seats
            or self.desks
        )

    def clear(self) -> None:
        """Forget the replaced records."""
        for records in (
            self.users,
            self.statuses,
            self.limits,
            self.deactivated,
            self.spaces,
            self.rules,
            self.seats,
            self.desks,
        ):
            records.clear()


class Log[Row: (PastTerms, PastPricing, PastOpening, PastSeat, PastZone, WithdrawnDesk)]:
    """Numbered rows, oldest first, with an index by subject. A full log evicts its oldest row."""

    def __init__(self, subject_of: Callable[[Row], Hashable], most: int) -> None:
        self._subject_of: Callable[[Row], Hashable] = subject_of
        self._most = most
        self.rows: OrderedDict[int, Row] = OrderedDict()
        # Derived. Anonymous rows and empty lists are left out.
        self._by_subject: dict[Hashable, list[Row]] = {}

    @property
    def next_number(self) -> int:
        """The number for a new row."""
        return next(reversed(self.rows), 0) + 1

    def of(self, subject: Hashable) -> Sequence[Row]:
        """Return a subject's rows, oldest first."""
        return self._by_subject.get(subject, ())

    def oldest_after_eviction(self, subject: Hashable) -> list[Row]:
        """Return the oldest row of the subject if its rows are at their limit, and of the log if it is."""
        rows = self.of(subject)
        oldest = [rows[0]] if len(rows) >= MAX_PAST_ROWS_EACH else []
        if len(self.rows) >= self._most:
            oldest.append(next(iter(self.rows.values())))
        return oldest

    def subjects(self) -> list[Hashable]:
        """Return the subjects that have rows."""
        return list(self._by_subject)

    def add(self, row: Row) -> Row | None:
        """Append a row, and return the row that this evicts."""
        self.rows[row.number] = row
        subject = self._subject_of(row)
        if subject != ERASED:
            self._by_subject.setdefault(subject, []).append(row)
        if len(self.of(subject)) > MAX_PAST_ROWS_EACH:
            return self.drop(self.of(subject)[0])
        return self.drop(next(iter(self.rows.values()))) if len(self.rows) > self._most else None

    def drop(self, row: Row) -> Row:
        """Delete a row, and return it."""
        del self.rows[row.number]
        self._unlist(row)
        return row

    def rewrite(self, row: Row) -> None:
        """Replace the row with the same number by one that has the same subject, or is anonymous."""
        before, self.rows[row.number] = self.rows[row.number], row
        subject = self._subject_of(row)
        if subject == ERASED:
            self._unlist(before)
        else:
            self._by_subject[subject][self._by_subject[subject].index(before)] = row

    def _unlist(self, row: Row) -> None:
        subject = self._subject_of(row)
        if subject != ERASED:
            self._by_subject[subject].remove(row)
            if not self._by_subject[subject]:
                del self._by_subject[subject]


def pricing_of(rules: SpaceRules | None) -> Pricing:
    """Return a space's pricing, without group names.

    It is empty if the space charges nobody, and so has no flat rates.
    """
    if rules is None or rules.retired:
        return NO_PRICING
    groups = tuple(
        GroupPricing(entry.group_id, choice)
        for entry in rules.group_policies
        if (choice := passes_choice(entry)) is not None
    )
    if rules.policy.passes_required or any(group.passes_required for group in groups):
        return Pricing(rules.policy.passes_required, groups)
    return NO_PRICING


class PastStore:
    """The earlier terms of users, and the earlier pricing, opening times and seats of spaces."""

    def __init__(self) -> None:
        self.replaced = Replaced()
        self.terms = Log[PastTerms](attrgetter("user_id"), MAX_PAST_ROWS)
        self.pricings = Log[PastPricing](attrgetter("space_id"), MAX_PAST_SPACE_ROWS)
        self.openings = Log[PastOpening](attrgetter("space_id"), MAX_PAST_SPACE_ROWS)
        self.seats = Log[PastSeat](attrgetter("space_id", "seat_id"), MAX_PAST_ROWS)
        self.zones = Log[PastZone](attrgetter("space_id"), MAX_PAST_SPACE_ROWS)
        # For a second import: the hours that coming dates have had, and the fixed desks that never began.
        self.replaced_openings = Log[PastOpening](attrgetter("space_id"), MAX_PAST_SPACE_ROWS)
        self.withdrawn_desks = Log[WithdrawnDesk](attrgetter("user_id"), MAX_PAST_SPACE_ROWS)
        self.terms_since: dict[str, int] = {}  # The cell of the last change of each user's terms.
        self.created: dict[str, int] = {}  # The cell in which each space was created, where that is known.
        self.swept = 0  # The number of the last terms that the running retention sweep has examined.
        # Derived: for each group, how many current and earlier pricings of each space name it.
        self.priced_in: dict[str, Counter[str]] = {}
        self.seat_ids: dict[str, set[str]] = {}  # Derived: the seats that have earlier states, by space.

    def zone_since(self, space_id: str) -> int:
        """Return the cell from which a space has the first of its time zones that `zones` does not hold."""
        rows = self.zones.of(space_id)
        return max(self.created.get(space_id, 0), rows[-1].until_cell if rows else 0)

    def note_rules(self, space_id: str, before: SpaceRules | None, after: SpaceRules | None) -> None:
        """Follow a change of a space's rules."""
        if before is after:
            return
        if self.replaced.is_open:
            self.replaced.rules.setdefault(space_id, before)
        self._count(space_id, pricing_of(after), 1)
        self._count(space_id, pricing_of(before), -1)

    def add_pricing(self, row: PastPricing) -> None:
        """Store a space's earlier pricing."""
        self._count(row.space_id, row.pricing, 1)
        if (evicted := self.pricings.add(row)) is not None:
            self._count(evicted.space_id, evicted.pricing, -1)

    def add_seat(self, row: PastSeat) -> None:
        """Store a seat's earlier state."""
        self.seat_ids.setdefault(row.space_id, set()).add(row.seat_id)
        evicted = self.seats.add(row)
        if evicted is not None and not self.seats.of((evicted.space_id, evicted.seat_id)):
            self.seat_ids[evicted.space_id].remove(evicted.seat_id)
            if not self.seat_ids[evicted.space_id]:
                del self.seat_ids[evicted.space_id]

    def drop_space(self, space_id: str) -> None:
        """Delete the creation and the earlier pricing of a space that was never booked.

        It has no other rows.
        """
        self.created.pop(space_id, None)
        for row in list(self.pricings.of(space_id)):
            self._count(space_id, self.pricings.drop(row).pricing, -1)

    def backdate_seat(self, space_id: str, seat_id: str, start_cell: int) -> None:
        """Let a seat exist from `start_cell` on, because an imported booking shows that it did."""
        rows = self.seats.of((space_id, seat_id))
        if rows and rows[0].state is None and start_cell < rows[0].until_cell:
            self.seats.rewrite(replace(rows[0], until_cell=start_cell))

    def _count(self, space_id: str, pricing: Pricing, step: int) -> None:
        for group in pricing.groups:
            spaces = self.priced_in.setdefault(group.group_id, Counter())
            spaces[space_id] += step
            if not spaces[space_id]:
                del spaces[space_id]
            if not spaces:
                del self.priced_in[group.group_id]
