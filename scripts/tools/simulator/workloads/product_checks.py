"""Checks the product's guarantees against the final event feed and the responses.

The feed is replayed into a simple model that shares no code with the rules. The model tracks blocked users, closures, each
user's bookings and the waitlist order. Every event must have been allowed at its position in the feed.
"""

from collections.abc import Container, Iterable
from typing import NamedTuple

from msgspec.structs import replace

from deskraft.statemachine import gates
from deskraft.statemachine.accounts.audit.model import ActNoted
from deskraft.statemachine.accounts.choices.model import ChoicesChanged, SetDeputies, ShowTo
from deskraft.statemachine.accounts.groups.model import GroupsChanged
from deskraft.statemachine.accounts.sessions.model import SessionEnded
from deskraft.statemachine.accounts.user_limits.model import LimitsChanged, SetLimits
from deskraft.statemachine.accounts.users.model import (
    ERASED,
    GUEST,
    NOBODY,
    ChangePassword,
    EndSessions,
    EraseAccount,
    PasswordChanged,
    PasswordReset,
    ResetPassword,
    RoleChanged,
    StaffChanged,
    UserBlocked,
    UserUnblocked,
)
from deskraft.statemachine.booking.approval.held_places import place_of
from deskraft.statemachine.booking.approval.model import BookingApproved, BookingDeclined, BookingRequested
from deskraft.statemachine.booking.baskets.model import BasketResult, BookTogether
from deskraft.statemachine.booking.bookings.model import (
    LIVE,
    Alternative,
    Booking,
    BookingAffected,
    BookingCancelled,
    BookSeat,
    SeatBooked,
)
from deskraft.statemachine.booking.bookings.usage import used_cells
from deskraft.statemachine.booking.checkin.model import BookingCheckedIn, BookingReleased
from deskraft.statemachine.booking.front_desk.model import BookingNoted
from deskraft.statemachine.booking.moves.model import BookingMoved
from deskraft.statemachine.booking.rooms.model import DeclineAsGuest
from deskraft.statemachine.booking.series.model import BookSeries, SeriesResult
from deskraft.statemachine.booking.waitlist.model import (
    WaiterPromoted,
    WaitingBegun,
    WaitingEnded,
    WaitlistEntry,
)
from deskraft.statemachine.delivery.notifications.model import ColleagueBooked
from deskraft.statemachine.imports.model import ImportBookings, Imported, ImportPeople
from deskraft.statemachine.limits import EXACT_UNDO_MS
from deskraft.statemachine.protocol import Event
from deskraft.statemachine.record import CELL_MS, CELLS_PER_DAY
from deskraft.statemachine.spaces.spaces.model import SeatRevised, SpaceRevised
from deskraft.statemachine.state import State
from scripts.tools.simulator.workloads.deadlines import deadline_complaints
from scripts.tools.simulator.workloads.deferral import OwedBookings
from scripts.tools.simulator.workloads.new_seats import NewSeats
from scripts.tools.simulator.workloads.quotas import Held, Quotas, Range
from scripts.tools.simulator.workloads.transfers import originals
from scripts.tools.simulator.workloads.user_actions import ANNEX, HEAD, HOURS, closed_days, opening_of
lazy from scripts.tools.simulator.workloads.product import Act

EventPosition = tuple[int, int]
ALWAYS = (0, 1 << 40)


def complaints(acts: list[Act], state: State, bookings: Container[str], *, defers: bool = False) -> list[str]:
    """Return a message for each violated guarantee, based on the event feed and the outcomes of the actions."""
    events = [(row[:2], row[2]) for row in state.feed.after((0, 0), len(state.feed))]
    replay = Replay(acts, defers=defers, handed_over=originals(acts, state))
    replay.version = state.version - sum(_raises_version(event) for _, event in events)
    for place, event in events:
        replay.see(place, event)
    replay.end(state)
    late = deadline_complaints(event for place, event in events if place not in replay.marked_no_shows)
    return [*replay.found, *late, *_kept(acts, state, bookings), *_sessions(acts, events)]


def _raises_version(event: Event) -> bool:
    return isinstance(event, ActNoted) and event.what == "version-raised"


class _Cancellation(NamedTuple):
    """The circumstances of a cancellation. Within five minutes, only what differs from them can prevent the undo."""

    at_ms: int
    was_approved: bool
    terms: dict[str, object]  # By the id of each seat that the booking held, as is `hindered`.
    hindered: dict[str, list[Range]]
    placed_count: int


class Replay:
    """A model of the annex space, rebuilt from the event feed, that checks whether each event was allowed."""

    def __init__(self, acts: list[Act], *, defers: bool = False, handed_over: Container[str] = ()) -> None:
        self.found: list[str] = []
        self.version = 1  # The rules version at the event that is being checked.
        self._promoted_ids: set[str] = set()
        self._promoted_elsewhere: dict[str, Booking] = {}  # Promotions in other spaces, by id.
        # These bookings keep their originals' time, even if it is unavailable.
        self._handed_over = handed_over
        self._defers = defers  # If true, the waitlist only has to be served by the end of the run.
        self._owed = OwedBookings()
        self._changes = {
            (act.operation.outcome.index, act.operation.outcome.position): act
            for act in acts
            if act.operation.kind in ("seat", "space")
            and act.operation.outcome is not None
            and act.operation.outcome.ok
        }
        choices = [
            (_place_of(act), act) for act in acts if isinstance(act.operation.command, SetDeputies | ShowTo)
        ]
        self._choices = {place: act for place, act in choices if place is not None}
        self._limits = {
            _place_of(act): it for act in acts if isinstance(it := act.operation.command, SetLimits)
        }
        self.marked_no_shows = {_place_of(act) for act in acts if act.operation.kind == "no-show"}
        self._deputies: dict[str, tuple[str, ...]] = {}  # Each user's current deputies, by user id.
        self._deputies_ever = {
            each for act in self._choices.values() for each in getattr(act.operation.command, "user_ids", ())
        }
        self._shown_to: dict[str, str] = {}
        self._live: dict[str, Booking] = {}  # Active bookings that have not ended yet, by id.
        self._earlier_parts: dict[str, list[Booking]] = {}  # The time left on other seats, by booking id.
        self._blocked: set[str] = set()
        self._administrators = {HEAD}
        self._staff: dict[str, tuple[str, ...]] = {}  # The spaces in which each user is staff, by user id.
        self._quotas = Quotas()
        self._over: dict[str, Booking] = {}  # Bookings that have ended, which still count against quotas.
        # By booking id: the approved seat and time that stay reserved while a move awaits approval.
        self._approved: dict[str, Alternative] = {}
        self._zones: dict[str, str] = {}  # The zone of each seat, by seat id.
        self._large: set[str] = set()  # The seats whose `size` field is set.
        self._kept: dict[str, tuple[str, ...]] = {}  # The groups that each zone is reserved for, by zone.
        # Passes are required. The feed has no balances, so waitlist eligibility is then unknown.
        self._is_paid = False
        self._asked: set[str] = set()  # The zones in which bookings need staff approval.
        self._closed: list[Range] = []
        self._out: dict[str, tuple[Range, ...]] = {}  # The outage periods, by seat id.
        self._retired: set[str] = set()
        self._cancellations: dict[str, _Cancellation] = {}  # Each booking's latest cancellation.
        self._placed_ids: list[str] = []  # The bookings that were made or moved, in that order.
        self._returning: tuple[str, EventPosition] | None = (
            None  # Where an undo's pending change would follow.
        )
        # Where a pending change that has lost its approved place goes on as a plain request.
        self._losing_place: tuple[str, EventPosition] | None = None
        self._new_seats = NewSeats()
        self._index = 0
        self._line: dict[str, WaitlistEntry] = {}  # The waitlist entries by id, in the order of joining.
        self._now_ms = 0
        # The latest change to the space: its log index, its reason, and the ids of the bookings that still await a notification.
        self._expected: tuple[int, str, set[str]] = (
            0,
            "",
            set(),
        )

    def _complain(self, place: EventPosition, what: str) -> None:
        self.found.append(f"{what} at {place[0]}.{place[1]}")

    def see(self, place: EventPosition, event: Event) -> None:
        """Check the next event of the feed, and apply it to the model."""
        if place[0] != self._index and not self._defers:
            self._nobody_waits_in_vain((self._index, 0))
            self._index = place[0]
        self.version += _raises_version(event)
        if event.at_ms > self._now_ms:
            self._now_ms = event.at_ms
            over = [each.id for each in self._live.values() if each.end_cell * CELL_MS <= event.at_ms]
            for booking_id in over:
                self._over[booking_id] = self._live.pop(booking_id)
        self._by_who_may(place, event)
        self._follow_other_spaces(event)
        self._new_seats.see(place, event)
        if violation := self._owed.see(event):
            self._complain(place, violation)
        match event:
            case StaffChanged(user_id=user_id, staff_of=staff_of):
                self._staff[user_id] = staff_of
            case ChoicesChanged():
                self._chosen(place)
            case ColleagueBooked(booking=booking, user_id=user_id) if ERASED not in (
                booking.user_id,
                user_id,
            ):
                if not self._sees(user_id, booking.user_id):
                    self._complain(
                        place, f"{user_id} was notified of {booking.user_id}, who does not show it"
                    )
            case GroupsChanged(user_id=user_id, groups=groups):
                self._quotas.groups[user_id] = groups
            case LimitsChanged(user_id=user_id):
                self._quotas.own[user_id] = self._limits[place]
            case UserBlocked(user_id=user_id):
                self._blocked.add(user_id)
            case UserUnblocked(user_id=user_id):
                self._blocked.discard(user_id)
            case RoleChanged(user_id=user_id, role=role):
                (self._administrators.add if role == "admin" else self._administrators.discard)(user_id)
            case SpaceRevised(space=space, by_user_id=by) if space.id == ANNEX:
                self._by_administrator(place, by)
                before, self._quotas.rules = self._closed, event.rules
                self._kept = {each.zone: each.groups for each in event.rules.zones}
                if not event.rules.seat_fields:
                    self._large.clear()
                self._asked = {each.zone for each in event.rules.zones if each.approval_minutes}
                self._is_paid = event.rules.policy.passes_required
                self._closed = [
                    (opening_of(day), opening_of(day) + 12 * HOURS) for day in closed_days(event.rules)
                ]
                fresh = [each for each in self._closed if each not in before]
                self._changed(place, self._touched(fresh))
            case SeatRevised(details=details, by_user_id=by) if details.space_id == ANNEX:
                self._by_administrator(place, by)
                ranges = tuple((it.start_cell, it.end_cell) for it in details.outages)
                fresh = [each for each in ranges if each not in self._out.get(details.seat_id, ())]
                if details.retired:
                    fresh = [] if details.seat_id in self._retired else [ALWAYS]
                (self._retired.add if details.retired else self._retired.discard)(details.seat_id)
                self._out[details.seat_id] = ranges
                self._zones[details.seat_id] = details.zone
                (self._large.add if details.values else self._large.discard)(details.seat_id)
                self._changed(place, self._touched(fresh, details.seat_id))
            case BookingRequested(booking=booking) if self._losing_place == (booking.id, place):
                self._over.pop(booking.id, None)
                self._live[booking.id] = booking
            case (
                BookingAffected(booking=booking, reason=reason)
                | BookingCancelled(booking=booking, reason=reason)
            ):
                self._notified(place, booking, reason)
                if isinstance(event, BookingCancelled):
                    if self._approved.get(booking.id) == place_of(booking):
                        self._losing_place = booking.id, (place[0], place[1] + 1)
                    self._note_cancellation(booking.id)
                    self._live.pop(booking.id, None)
                    self._approved.pop(booking.id, None)
                    self._note_used(booking)
            case BookingReleased(booking=booking) | BookingDeclined(booking=booking):
                if place in self.marked_no_shows:
                    self._note_cancellation(booking.id)
                self._over.pop(booking.id, None)
                self._approved.pop(booking.id, None)
                self._live.pop(booking.id, None)
                if isinstance(event, BookingReleased):
                    for part in self._earlier_parts.get(booking.id, ()):
                        self._over.pop(part.id, None)
                        self._live.pop(part.id, None)
            case (
                SeatBooked(booking=booking, by_user_id=by) | BookingRequested(booking=booking, by_user_id=by)
            ) if booking.space_id == ANNEX:
                self._over.pop(booking.id, None)  # A restored booking counts once.
                self._over |= {part.id: part for part in self._earlier_parts.get(booking.id, ())}
                cancellation = self._undone_by(booking)
                if cancellation is None:
                    self._booked(place, booking, by)
                else:
                    self._returned(place, booking, by, cancellation)
                was_approved = cancellation is not None and cancellation.was_approved
                needs_approval = self._zones.get(booking.seat_id) in self._asked and not was_approved
                if isinstance(event, SeatBooked) and needs_approval:
                    self._by_staff(place, event, by or booking.user_id)
            case BookingApproved(booking=booking, by_user_id=by):
                self._approved.pop(booking.id, None)
                self._by_staff(place, event, by)
                if booking.id in self._live:
                    self._live[booking.id] = booking
            case BookingMoved(booking=booking) if booking.space_id == ANNEX:
                if event.cause == "declined":
                    self._notified(place, booking, event.reason)
                self._moved(place, event)
            case WaitingBegun(waiter=waiter) if waiter.want.space_id == ANNEX:
                self._line[waiter.id] = waiter
            case WaitingEnded(waiter=waiter):
                self._line.pop(waiter.id, None)
            case WaiterPromoted(waiter=waiter, booking=booking) if waiter.id in self._line:
                self._promoted(place, self._line.pop(waiter.id), booking)

    def _chosen(self, place: EventPosition) -> None:
        """Record a user's new deputies or seat visibility from the matching action, because the event omits them. Ignore other choices."""
        act = self._choices.get(place)
        match None if act is None else act.operation.command:
            case SetDeputies(user_ids=user_ids):
                self._deputies[act.person] = user_ids  # type: ignore[union-attr]  # `act` is not None if a command matched
            case ShowTo(shown_to=shown_to):
                self._shown_to[act.person] = shown_to  # type: ignore[union-attr]  # `act` is not None if a command matched

    def _sees(self, user_id: str, other_id: str) -> bool:
        """Return whether the user `other_id` lets `user_id` see where they sit."""
        shown_to = self._shown_to.get(other_id, "")
        common = set(self._quotas.groups.get(user_id, ())) & set(self._quotas.groups.get(other_id, ()))
        return shown_to == "everybody" or (shown_to == "groups" and bool(common))

    def _stands_in(self, user_id: str, owner_id: str) -> bool:
        """Return whether `user_id` is a deputy of `owner_id`. For an erased owner, accept any user who was ever a deputy."""
        return user_id in (self._deputies_ever if owner_id == ERASED else self._deputies.get(owner_id, ()))

    def _by_administrator(self, place: EventPosition, user_id: str) -> None:
        if user_id not in self._administrators:
            self._complain(place, f"{user_id}, who administers nothing, changed the annex")

    def _by_staff(self, place: EventPosition, event: SeatBooked | BookingApproved, user_id: str) -> None:
        """Record a violation unless the user who approved the booking is an administrator or staff of its space."""
        space_id = event.booking.space_id
        if user_id not in self._administrators and space_id not in self._staff.get(user_id, ()):
            self._complain(
                place, f"{user_id}, who is no staff of {space_id}, has approved {event.booking.id}"
            )

    def _by_who_may(self, place: EventPosition, event: Event) -> None:
        """Record a violation if a user acts on another's booking without being its space's staff, an administrator or a deputy.

        An empty actor id means that the cluster itself acted.
        """
        match event:
            case (
                SeatBooked(booking=booking, by_user_id=by)
                | BookingMoved(booking=booking, by_user_id=by)
                | BookingCancelled(booking=booking, by_user_id=by)
                | BookingCheckedIn(booking=booking, by_user_id=by)
                | BookingNoted(booking=booking, by_user_id=by)
                | BookingRequested(booking=booking, by_user_id=by)
                | BookingDeclined(booking=booking, by_user_id=by)
            ):
                if by in ("", booking.user_id, ERASED) or by in self._administrators:
                    return
                if booking.space_id not in self._staff.get(by, ()) and not self._stands_in(
                    by, booking.user_id
                ):
                    self._complain(
                        place,
                        f"{by}, who is no staff of {booking.space_id}, did {type(event).__name__} for {booking.user_id}",
                    )

    # Changes to the space, and the bookings that they affect.

    def _touched(self, ranges: list[Range], seat_id: str = "") -> list[Booking]:
        """Return the live bookings that hold some of this time, on this seat or on any."""
        count = 2 if self.version >= gates.CHANGE_TAKES_ONE_PLACE else 1
        return [
            booking
            for booking in self._live.values()
            if any(
                seat_id in ("", each.seat_id) and _meets(each, ranges)
                for each in self._places_of(booking)[:count]
            )
        ]

    def _changed(self, place: EventPosition, touched: list[Booking]) -> None:
        self._settled(place)
        act = self._changes.get(place)
        names = {booking.id for booking in touched}
        consent = None if act is None else getattr(act.operation.command, "consent", None)
        if consent is not None and consent.review is not None:
            self._owed.add(touched, consent.then, consent.review)
            return
        if act is not None and names != set(act.listed):
            self._complain(
                place,
                f"{act.operation.key} touched {sorted(names)}, and its dry run had listed {sorted(act.listed)}",
            )
        reason = act.operation.key if act is not None else ""
        self._expected = (place[0], reason, names if act is not None else set())

    def _notified(self, place: EventPosition, booking: Booking, reason: str) -> None:
        index, name, left = self._expected
        if not name or place[0] != index:
            return
        if name == reason or booking.user_id in NOBODY:  # Events for guests and erased users omit the reason.
            if booking.id not in left and name == reason:
                self._complain(place, f"{name} touched {booking.id}, which is not in its way")
            left.discard(booking.id)

    def _settled(self, place: EventPosition) -> None:
        _, name, left = self._expected
        if left:
            self._complain(place, f"{name} touched {sorted(left)} and notified nobody")
        self._expected = (0, "", set())

    # Checks of individual bookings: zones, quotas and overlaps.

    def _of(self, user_id: str) -> int:
        return sum(each.user_id == user_id for each in self._live.values())

    def _may_sit(self, user_id: str, seat_id: str) -> bool:
        """Return whether the zone rules let the user book the seat."""
        groups = self._kept.get(self._zones.get(seat_id, ""))
        return (
            groups is None
            or user_id in self._administrators
            or ANNEX in self._staff.get(user_id, ())
            or any(each in groups for each in self._quotas.groups.get(user_id, ()))
        )

    def _may_have(self, user_id: str, place: Range) -> bool:
        if user_id in self._blocked:
            return False
        if user_id in (*self._administrators, GUEST):
            return True
        most = self._quotas.policy_of(user_id).live_bookings
        return (not most or self._of(user_id) < most) and self._within_quotas(user_id, place)

    def _within_quotas(self, user_id: str, new: Range, old: Held = ((0, 0),)) -> bool:
        had = (*self._live.values(), *self._over.values())
        others = [self._times_of(each) for each in had if each.user_id == user_id]
        return user_id in NOBODY or self._quotas.allow(user_id, others, new, old)

    def _places_of(self, booking: Booking) -> list[Booking | Alternative]:
        return [booking, self._approved[booking.id]] if booking.id in self._approved else [booking]

    def _times_of(self, booking: Booking) -> Held:
        return tuple((each.start_cell, each.end_cell) for each in self._places_of(booking))

    def _taken(self, seat_id: str) -> list[tuple[str, Range]]:
        """Return (booking id, time range) for every booking that occupies the seat."""
        return [
            (booking.id, (each.start_cell, each.end_cell))
            for booking in self._live.values()
            for each in self._places_of(booking)
            if each.seat_id == seat_id
        ]

    def _note_used(self, cancelled: Booking) -> None:
        if cancelled.space_id == ANNEX and (cells := used_cells(cancelled)):
            self._over[cancelled.id] = replace(cancelled, end_cell=cancelled.start_cell + cells)

    def _moved(self, place: EventPosition, event: BookingMoved) -> None:
        booking, old, by = event.booking, event.before, event.by_user_id
        del self._live[old.id]
        if (earlier := event.earlier) is not None:
            self._live[earlier.id] = earlier
            self._earlier_parts.setdefault(booking.id, []).append(earlier)
            old = replace(old, start_cell=booking.start_cell)
        now, times = (booking.start_cell, booking.end_cell), self._times_of(old)
        keeps = any(
            each.seat_id == booking.seat_id and each.start_cell <= now[0] and now[1] <= each.end_cell
            for each in self._places_of(old)
        )
        if event.cause == "declined" and self._places_of(old)[1:] != [place_of(booking)]:
            self._complain(place, f"a declined change did not leave {booking.id} as it was")
        self._approved.pop(old.id, None)
        if event.approved is not None:
            self._approved[old.id] = event.approved
            if self._returning == (booking.id, place) and (cancellation := self._undone_by(booking)):
                self._returned(place, booking, by, cancellation)
                return
        if not event.cause:
            self._placed_ids.append(booking.id)
        if (
            by == booking.user_id != ERASED
            and booking.seat_id != old.seat_id
            and not keeps
            and not self._may_sit(by, booking.seat_id)
        ):
            self._complain(place, f"{by} moved {booking.id} to a seat that is kept for others")
        if not event.cause and not self._within_quotas(booking.user_id, now, times):
            self._complain(place, f"{booking.id} was moved beyond {booking.user_id}'s quota")
        # A booking may keep time that it already had, even if that time is now unavailable.
        if booking.seat_id == old.seat_id:
            gained = (now[0], min(now[1], old.start_cell)), (max(now[0], old.end_cell), now[1])
            hindered = [
                (max(start, low), min(end, high))
                for start, end in (() if keeps else gained)
                for low, high in self._hindered(booking.seat_id)
                if max(start, low) < min(end, high)
            ]
            self._placed(place, booking, hindered)
        else:
            self._placed(
                place, booking, [] if keeps else self._closed_to(booking.seat_id) if now == times[0] else None
            )

    def _terms(self, user_id: str, seat_id: str) -> object:
        """Return the settings under which the user books the seat."""
        zone = [rules for rules in self._quotas.rules.zones if rules.zone == self._zones.get(seat_id)]
        return (
            self._quotas.policy_of(user_id),
            self._barred(user_id),
            self._quotas.groups.get(user_id, ()),
            zone,
        )

    def _barred(self, user_id: str) -> Range:
        own = self._quotas.own.get(user_id)
        return (0, 0) if own is None else own.barred

    def _note_cancellation(self, booking_id: str) -> None:
        booking = self._live.get(booking_id)
        if booking is None:
            return
        seat_ids = [held.seat_id for held in self._places_of(booking)]
        self._cancellations[booking_id] = _Cancellation(
            at_ms=self._now_ms,
            was_approved=booking.status == "confirmed" or booking_id in self._approved,
            terms={seat_id: self._terms(booking.user_id, seat_id) for seat_id in seat_ids},
            hindered={seat_id: self._hindered(seat_id) for seat_id in seat_ids},
            placed_count=len(self._placed_ids),
        )

    def _undone_by(self, booking: Booking) -> _Cancellation | None:
        """Return the booking's cancellation if the booking may return as it was, or None."""
        cancellation = self._cancellations.get(booking.id)
        if cancellation is None or self._now_ms >= cancellation.at_ms + EXACT_UNDO_MS:
            return None
        # The feed gives all erased users one id, so their terms are unknown.
        terms = cancellation.terms.get(booking.seat_id)
        if terms is not None and (
            booking.user_id == ERASED or terms == self._terms(booking.user_id, booking.seat_id)
        ):
            return cancellation
        return None

    def _returned(
        self, place: EventPosition, booking: Booking, by_user_id: str, cancellation: _Cancellation
    ) -> None:
        """Check an undo against a block, the closures since its cancellation, and the bookings placed since on its day."""
        user_id = booking.user_id
        day = booking.start_cell // CELLS_PER_DAY
        placed_since = filter(None, map(self._live.get, self._placed_ids[cancellation.placed_count :]))
        has_gained = any(
            other.user_id == user_id and other.start_cell // CELLS_PER_DAY == day for other in placed_since
        )
        is_exempt = (
            user_id == ERASED
            or by_user_id in self._administrators
            or _meets(booking, [self._barred(user_id)])
        )
        if user_id != ERASED and user_id in self._blocked:
            self._complain(place, f"{user_id} is blocked and has got {booking.id} back")
        elif (
            has_gained
            and not is_exempt
            and not self._may_have(user_id, (booking.start_cell, booking.end_cell))
        ):
            self._complain(place, f"{booking.id} has returned beyond {user_id}'s quota")
        known = cancellation.hindered[booking.seat_id]
        self._placed(place, booking, [time for time in self._hindered(booking.seat_id) if time not in known])
        self._returning = booking.id, (place[0], place[1] + 1)

    def _booked(self, place: EventPosition, booking: Booking, by_user_id: str) -> None:
        self._placed_ids.append(booking.id)
        user_id, cells = booking.user_id, (booking.start_cell, booking.end_cell)
        if user_id != ERASED and user_id in self._blocked:
            self._complain(place, f"{user_id} is blocked and has booked {booking.id}")
        elif (
            user_id != ERASED
            and by_user_id not in self._administrators
            and not self._may_have(user_id, cells)
        ):
            self._complain(place, f"{booking.id} is beyond {user_id}'s quota")
        elif user_id != ERASED and not self._may_sit(self._whose_zones(user_id, by_user_id), booking.seat_id):
            self._complain(place, f"{booking.id} is on a seat that is kept for others than {user_id}")
        self._placed(place, booking, [] if booking.id in self._handed_over else None)

    def _whose_zones(self, user_id: str, by_user_id: str) -> str:
        """Return the user whose zone access applies to a booking: the actor if they are staff, otherwise the booking's owner."""
        is_staff = by_user_id in self._administrators or ANNEX in self._staff.get(by_user_id, ())
        return by_user_id if is_staff else user_id

    def _placed(self, place: EventPosition, booking: Booking, hindered: list[Range] | None = None) -> None:
        if _meets(booking, self._hindered(booking.seat_id) if hindered is None else hindered):
            self._complain(place, f"{booking.id} has what is closed or out of service")
        for other_id, time in self._taken(booking.seat_id):
            if _meets(booking, [time]):
                self._complain(place, f"{booking.id} and {other_id} overlap")
        self._live[booking.id] = booking

    # The waitlist.

    def _promoted(self, place: EventPosition, waiter: WaitlistEntry, booking: Booking) -> None:
        self._live.pop(booking.id)  # Check against the state just before this promotion's booking.
        if self._has_promoted_seat(waiter.user_id, (booking.start_cell, booking.end_cell)):
            self._complain(place, f"{waiter.id} got a second seat from the waitlist")
        self._promoted_ids.add(booking.id)
        if waiter.conditions and booking.seat_id not in self._large:
            self._complain(place, f"{waiter.id} got a seat that is not as it was wished")
        for other in self._line.values():
            if (
                other.place_in_line < waiter.place_in_line
                and not self._is_paid
                and other.user_id != ERASED
                and _wish(other) == _wish(waiter)
                and other.conditions == waiter.conditions
                and not (other.declined_seats and booking.status == "requested")
                and self._may_have(other.user_id, _wish(other)[1:])
                and not self._may_be_paused(other)
                and self._may_sit(other.user_id, booking.seat_id)
            ):
                self._complain(place, f"{waiter.id} was served before {other.id}")
        self._live[booking.id] = booking

    def _follow_other_spaces(self, event: Event) -> None:
        """Track the live promotions in other spaces, because they also rule out a second desk."""
        booking = getattr(event, "booking", None)
        if not isinstance(booking, Booking) or booking.space_id == ANNEX:
            return
        if isinstance(event, WaiterPromoted):
            self._promoted_ids.add(booking.id)
        if booking.id in self._promoted_ids and booking.status in LIVE:
            self._promoted_elsewhere[booking.id] = booking
        else:
            self._promoted_elsewhere.pop(booking.id, None)

    def _may_be_paused(self, waiter: WaitlistEntry) -> bool:
        """Return whether another seat of the entry's user may keep the entry from a promotion."""
        if self.version >= gates.BOOKING_PAUSES_WAIT and self._new_seats.may_pause(waiter):
            return True
        return self._has_promoted_seat(waiter.user_id, _wish(waiter)[1:])

    def _has_promoted_seat(self, user_id: str, time: Range) -> bool:
        """Return whether an earlier promotion keeps the user from another one during this time."""
        return self.version >= gates.ONE_PROMOTION_AT_A_TIME and any(
            booking.user_id == user_id != ERASED
            and booking.id in self._promoted_ids
            and _meets(booking, [time])
            and not (self.version >= gates.BOOKING_PAUSES_WAIT and self._is_hindered(booking, time))
            for booking in (*self._live.values(), *self._promoted_elsewhere.values())
        )

    def _is_hindered(self, booking: Booking, time: Range) -> bool:
        """Return whether a booking in the annex cannot be used during some of this time."""
        ranges = self._hindered(booking.seat_id) if booking.space_id == ANNEX else []
        return _meets(
            booking,
            [
                (max(low, time[0]), min(high, time[1]))
                for low, high in ranges
                if low < time[1] and time[0] < high
            ],
        )

    def _hindered(self, seat_id: str) -> list[Range]:
        """Return the time ranges in which the seat is unavailable because of a closure, an outage or retirement."""
        return [*self._closed, *self._closed_to(seat_id)]

    def _closed_to(self, seat_id: str) -> list[Range]:
        """Return the time ranges in which the seat is retired or out of service. Unlike closures, these also block an accepted time."""
        return [ALWAYS] if seat_id in self._retired else list(self._out.get(seat_id, ()))

    def _nobody_waits_in_vain(self, place: EventPosition) -> None:
        """Record a violation if, after a log entry, a user still waits for a specific seat that is free and allowed for them."""
        for waiter in () if self._is_paid else self._line.values():
            seat_id, start, end = _wish(waiter)
            if not seat_id or waiter.user_id == ERASED or start * CELL_MS <= self._now_ms:
                continue
            if not self._may_have(waiter.user_id, (start, end)) or not self._may_sit(waiter.user_id, seat_id):
                continue
            if self._may_be_paused(waiter):
                continue
            taken = [time for _, time in self._taken(seat_id)]
            if not any(low < end and start < high for low, high in (*self._hindered(seat_id), *taken)):
                self._complain(place, f"{waiter.id} waits for what is free")

    def end(self, state: State) -> None:
        """Check that no notification, deferred cancellation or waitlist promotion is outstanding after the last event."""
        self._settled((state.index, 0))
        self.found += self._owed.unsettled()
        self._nobody_waits_in_vain((state.index, 0))


def _meets(booking: Booking | Alternative, ranges: Iterable[Range]) -> bool:
    return any(start < booking.end_cell and booking.start_cell < end for start, end in ranges)


def _wish(waiter: WaitlistEntry) -> tuple[str, int, int]:
    return waiter.want.seat_id, waiter.want.start_cell, waiter.end_cell


def _kept(acts: list[Act], state: State, bookings: Container[str]) -> list[str]:
    """Return violations: unanswered requests, acknowledged writes that are missing or partial, and rejected writes that took effect."""
    found = []
    for act in acts:
        operation = act.operation
        outcome, command = operation.outcome, operation.command
        if outcome is None:
            found.append(f"{operation.key} was never answered")
            continue
        items: tuple[BookSeat, ...] = ()
        if isinstance(command, BookTogether) or (isinstance(command, BookSeries) and command.whole):
            items = command.items
        there = [item.booking_id for item in items if item.booking_id in bookings]
        if isinstance(command, ImportBookings):
            there = [it.want.booking_id for it in command.items if it.want.booking_id in bookings]
            past = command.history.bookings if command.history else ()
            there += [it.booking_id for it in past if it.booking_id in bookings]
        elif isinstance(command, ImportPeople) and operation.kind != "staff-list":  # That kind adds nobody.
            there = [it.user_id for it in command.people if it.user_id in state.accounts.users]
        whole = outcome.result.added if isinstance(outcome.result, Imported) else len(items)
        # A user blocked between two attempts is rejected on the retry, so the first attempt's outcome is unknown.
        unreported = outcome.code == "unauthenticated" and operation.attempts > 1
        if not unreported and len(there) != (whole if outcome.ok else 0):
            found.append(f"{operation.key} ended {outcome.code}, and {there} are there")
        match outcome.result:
            case Booking(id=name):
                made = [name]
            case BasketResult(items=placed) | SeriesResult(items=placed):
                made = [each.booking.id for each in placed if each.booking is not None]
            case WaitlistEntry(status="promoted", want=want):
                made = [want.booking_id]
            case _:
                made = []
        gone = [name for name in made if outcome.ok and name not in bookings]
        if gone:
            found.append(f"{operation.key} was acknowledged, and {gone} are missing")
    return found


def _sessions(acts: list[Act], events: list[tuple[EventPosition, Event]]) -> list[str]:
    """Return violations: requests accepted from an ended session, or with a one-time password that had to be changed first."""
    ends: list[tuple[EventPosition, str]] = []
    # (position, user id, True for a reset or False for a password change)
    resets: list[tuple[EventPosition, str, bool]] = []
    for at, event in events:
        if isinstance(event, UserBlocked | PasswordReset) or (
            isinstance(event, SessionEnded) and event.reason == "ended-by-administrator"
        ):
            ends.append((at, event.user_id))
        if isinstance(event, PasswordReset | PasswordChanged):
            resets.append((at, event.user_id, isinstance(event, PasswordReset)))
    done = [(act, _place_of(act)) for act in acts]
    opened: dict[str, EventPosition] = {}
    for act, place in done:
        if place is not None and act.operation.kind == "log-in":
            opened[f"s-{act.operation.key}"] = place
        if place is not None and act.operation.kind == "log-out-everywhere":
            ends.append((place, act.person))
    found = []
    for act, place in done:
        began = opened.get(act.session)
        if place is None or began is None or isinstance(act.operation.command, DeclineAsGuest):
            continue  # A guest declines through a link, so the request's session is irrelevant.
        if any(user_id == act.person and began < end < place for end, user_id in ends):
            found.append(f"{act.operation.key} was accepted from a session that had ended")
        one_time = [reset for at, user_id, reset in resets if user_id == act.person and at < place]
        harmless = isinstance(
            act.operation.command, ChangePassword | EndSessions | EraseAccount | ResetPassword
        )
        if one_time and one_time[-1] and not harmless:
            found.append(f"{act.operation.key} was accepted with a one-time password")
    return found


def _place_of(act: Act) -> EventPosition | None:
    outcome = act.operation.outcome
    return (outcome.index, outcome.position) if outcome is not None and outcome.ok else None
