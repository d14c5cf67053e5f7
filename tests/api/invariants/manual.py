"""The test oracle: the reasons to refuse a booking request, implemented from `docs/integrating/bookings.md` as naively as possible.

For a change to a booking, only the added time is checked. Each check scans all bookings and yields the API's error codes.
"""

from dataclasses import dataclass, replace

from tests.api.invariants.model import ADMIN, DAY, GUEST, Booking, Place, is_staff

QUOTAS = {
    "daily_minutes": ("too-much-that-day", lambda day: day),
    "weekly_minutes": ("too-much-that-week", lambda day: day.isocalendar()[:2]),
    "monthly_minutes": ("too-much-that-month", lambda day: (day.year, day.month)),
}
QUOTA_CODES = {code for code, _ in QUOTAS.values()}


@dataclass(frozen=True)
class Wish:
    """A request by `actor` to book `place` for `owner`. If `old` is set, the request changes that booking."""

    actor: str
    owner: str
    place: Place
    old: Booking | None = None
    here: bool = False

    @property
    def added(self):
        """Return the five-minute steps that the request adds to the existing booking, or all steps for a new booking."""
        return self.place.time - (self.old.place.time if self.old else set())

    @property
    def gives_back(self):
        return self.old is not None and not self.added and self.place.seat == self.old.place.seat

    def reseats(self, now):
        """Return whether a running booking changes seats. It then needs the new seat only from now on."""
        old = self.old and self.old.place
        return bool(old) and old.start == self.place.start <= now and old.seat != self.place.seat

    def needed(self, now):
        return replace(self.place, start=now - now % 5) if self.reseats(now) else self.place

    @property
    def at_the_seat(self):
        return self.here if self.actor == self.owner else is_staff(self.actor)


def refusals(model, wish):
    old = wish.old
    found = (
        set()
        if old is None or old.place.start <= model.now
        else {*cutoff(model, wish.actor, old, wish.place)}
    )
    approved = old and model.approved.get(old.id)
    if approved and approved.seat == wish.place.seat and approved.covers(wish.place):
        # Withdrawing a pending change adds no time to the approved booking.
        wish = replace(wish, old=replace(old, place=approved))
    found.update(_seat(model, wish), _begun(model, old, wish), _hours(model, wish))
    if wish.actor != ADMIN:
        for check in (_zone, _room_gap, _length, _lead_time, _counts, _other_bookings, _quotas):
            found.update(check(model, wish))
    return found


def _held(model, wish):
    """Return the seats and times that the booking to be changed holds: two while an earlier change awaits approval."""
    return model.held(model.bookings[wish.old.id]) if wish.old else []


def gained_time(model, wish):
    """Return the five-minute steps of the request that the booking holds at no seat."""
    return wish.place.time.difference(*(place.time for place in _held(model, wish)))


def _seat(model, wish):
    place, space = wish.needed(model.now), model.spaces[wish.place.space]
    own = [each.time for each in (model.held(wish.old) if wish.old else []) if each.seat == place.seat]
    if wish.old and model.is_room(place) != model.is_room(wish.old.place):
        yield "other-kind"
    if place.seat in space.retired_seats and not wish.gives_back:
        yield "unknown-seat"
    if place.seat in space.outages and place.time.difference(*own) & space.outages[place.seat].time:
        yield "out-of-service"
    for other in _others(model, wish):
        for held in model.held(other):
            if (held.space, held.seat) == (place.space, place.seat) and held.overlaps(place):
                yield "seat-taken"


def _begun(model, old, wish):
    place = wish.place
    if old and old.place.start <= model.now:
        may_sit = place.seat == old.place.seat or is_staff(wish.actor)
        if place.start != old.place.start or not may_sit or place.end <= model.now:
            yield "booking-begun"
    elif (place.end if wish.at_the_seat and not old else place.start) <= model.now:
        yield "past"


def _hours(model, wish):
    """Yield an error code unless a new booking time matches the space's current opening hours and slot grid."""
    place, space, old = wish.place, model.spaces[wish.place.space], wish.old
    if wish.gives_back or (old and place.time == old.place.time):
        return
    starts = range(place.start, place.end, space.slot)
    if any(each not in space.slots_on(space.date_of(each)) for each in starts):
        yield "closed"
    if (place.end - place.start) % space.slot:
        yield "off-grid"


def cutoff(model, actor, booking, instead=None):
    """Yield "too-late-to-cancel" if the cutoff forbids giving up the booking, or the part of it that `instead` does not cover.

    The cutoff does not apply to a booking that has not been approved.
    """
    binding = model.approved_place(booking)
    minutes = model.policy(booking.owner, booking.place.space, booking.place.seat).get(
        "cancel_cutoff_minutes"
    )
    if not binding or not minutes or is_staff(actor) or (instead and instead.covers(binding)):
        return
    if model.is_disrupted(binding) or model.is_returnable(booking.id, binding.start):
        return
    if model.now > binding.start - minutes:
        yield "too-late-to-cancel"


def _zone(model, wish):
    place, space = wish.place, model.spaces[wish.place.space]
    rule = space.zone_rule(place.seat)
    if not rule.get("groups") or is_staff(wish.actor) or wish.owner in model.group:
        return
    if rule.get("release_minutes") and model.now >= place.start - rule["release_minutes"]:
        return
    if wish.added or space.zone_of_seat[wish.old.place.seat] != space.zone_of_seat[place.seat]:
        yield "reserved"


def _room_gap(model, wish):
    place, gap = wish.needed(model.now), model.spaces[wish.place.space].room_gap * model.is_room(wish.place)
    own = _held(model, wish)
    gained = place.time.difference(*(each.time for each in own if each.seat == place.seat))
    for other in _others(model, wish) if gap else ():
        for held in model.held(other):
            if held.seat == place.seat and gained & set(range(held.start - gap, held.end + gap, 5)):
                yield "room-gap"


def _length(model, wish):
    minutes, longest = _minutes(wish.place), _policy(model, wish).get("longest_minutes")
    earlier = wish.place.start - model.began.get(wish.old.id, wish.place.start) if wish.old else 0
    if (
        longest
        and earlier + minutes > longest
        and minutes > max(map(_minutes, _held(model, wish)), default=0)
    ):
        yield "too-long"


def _lead_time(model, wish):
    added = gained_time(model, wish)
    if not added or is_staff(wish.actor):
        return
    policy = _policy(model, wish)
    if policy.get("horizon_days") and wish.place.start > model.now + policy["horizon_days"] * DAY:
        yield "beyond-horizon"
    if policy.get("notice_minutes") and min(added) < model.now + policy["notice_minutes"]:
        yield "too-late-to-book"


def _date(model, booking, place):
    """Return the date on which a booking counts with this place: the date on which its stay began."""
    began = booking and model.began.get(model.stays.get(booking.id, booking.id))
    return model.spaces[place.space].date_of(began or place.start)


def _counts(model, wish):
    policy, space = _policy(model, wish), model.spaces[wish.place.space]
    mine = [each for each in _own(model, wish) if each.place.space == space.id]
    upcoming = sum(each.live and each.place.end > model.now for each in mine)
    if not wish.old and 0 < policy.get("live_bookings", 0) <= upcoming:
        yield "too-many-live"
    day = _date(model, wish.old, wish.place)
    starting = [each for each in mine if any(_date(model, each, place) == day for place in _had(model, each))]
    that_day = len({model.stays.get(each.id, each.id) for each in starting})
    arrives = all(_date(model, wish.old, place) != day for place in _held(model, wish))
    if arrives and 0 < policy.get("daily_bookings", 0) <= that_day:
        yield "too-many-that-day"


def _other_bookings(model, wish):
    added, policy = gained_time(model, wish), _policy(model, wish)
    if wish.owner in model.barred and added & set(range(*model.barred[wish.owner], 5)):
        yield "barred"
    gap, here = policy.get("gap_minutes", 0), model.spaces[wish.place.space]
    for other in _own(model, wish):
        if wish.old and model.stays.get(other.id) == wish.old.id:
            continue
        there = model.spaces[other.place.space]
        overlaps = any(added & held.time for held in model.held(other))
        if there is not here:
            if overlaps and (
                here.policy.get("one_seat_everywhere") or there.policy.get("one_seat_everywhere")
            ):
                yield "seated-in-another-space"
            continue
        if overlaps and policy.get("one_seat_at_a_time"):
            yield "seated-elsewhere"
        if gap and any(added & set(range(had.start - gap, had.end + gap, 5)) for had in _had(model, other)):
            yield "too-close"


def _quotas(model, wish):
    """Yield the code of each time quota that the request would exceed.

    A booking counts entirely toward its local start date. A pending change counts as the longer of its approved and requested times.
    """
    space = model.spaces[wish.place.space]
    mine = [each for each in _own(model, wish) if each.place.space == space.id]

    def counted(booking, period_of):
        period = period_of(_date(model, wish.old, wish.place))
        chunks = [(each, _minutes(each)) for each in model.held(booking)]
        chunks.append((booking.place, model.used.get(booking.id, 0)))
        return max(
            (minutes for place, minutes in chunks if period_of(_date(model, booking, place)) == period),
            default=0,
        )

    for name, (code, period_of) in QUOTAS.items():
        if wish.owner != GUEST and (limit := _policy(model, wish).get(name)):
            grows = not wish.old or _minutes(wish.place) > counted(model.bookings[wish.old.id], period_of)
            if grows and _minutes(wish.place) + sum(counted(each, period_of) for each in mine) > limit:
                yield code


def approval_minutes(model, wish):
    """Return how many minutes staff have to approve the booking request, or 0 if the booking is confirmed immediately."""
    space, old = model.spaces[wish.place.space], wish.old
    if is_staff(wish.actor):
        return 0
    approved = old and model.approved_place(old)
    if (
        approved
        and approved.covers(wish.place)
        and space.zone_of_seat[approved.seat] == space.zone_of_seat[wish.place.seat]
    ):
        return 0
    in_zone = space.zone_rule(wish.place.seat).get("approval_minutes")
    return in_zone or _policy(model, wish).get("approval_minutes", 0)


def _policy(model, wish):
    return model.policy(wish.owner, wish.place.space, wish.place.seat)


def _others(model, wish):
    return [each for each in model.bookings.values() if not wish.old or each.id != wish.old.id]


def _own(model, wish):
    """Return the owner's other bookings of the same kind (desk or room). Each guest booking counts as a different person's."""
    alike = (each for each in _others(model, wish) if model.is_room(each.place) == model.is_room(wish.place))
    return [each for each in alike if each.owner == wish.owner != GUEST]


def _had(model, booking):
    """Return the seats and times that the booking occupies, or the part that was used before the booking was cancelled."""
    return [model.visits[booking.id]] if booking.id in model.visits else model.held(booking)


def _minutes(place):
    return place.end - place.start
