"""Day pass checks: the model computes the dates that each booking must pay for, and the cluster must have spent exactly those passes."""

from collections import Counter
from dataclasses import replace
from datetime import date, timedelta

from hypothesis import strategies as st
from hypothesis.stateful import initialize, precondition, rule

from scripts.tools.model.passes import violations
from tests.api.invariants import manual
from tests.api.invariants.machine import Invariant, Machine, has_bookings, members, pick_from, picks, spaces
from tests.api.invariants.manual import Wish
from tests.api.invariants.model import GROUP, MEMBERS, STAFF, instant, is_staff

# A booking that staff cancel within this many minutes of its start or creation can be refunded in full.
STAFF_UNDO = 60
holders = st.one_of(members, st.just(GROUP))


class Passes(Machine):
    """Checks of day pass charging. This class must be listed first among the features, so that it sees the model before each change.

    Only personal passes expire in this test, so they are always spent before the group's passes.
    """

    def prepare(self):
        # Maps a booking id to the five-minute intervals that the booking pays for, as (date, start minute) pairs.
        self.owed = {}
        # Maps a booking whose change awaits approval to the five-minute intervals paid for before that change.
        self.fallback = {}
        # Maps a booking id to the five-minute intervals that the owner gave up too late for a refund.
        self.forfeited = {}
        # Maps a booking id to the minute at which a closure or seat outage first affected the booking.
        self.disrupted = {}
        self.lost = {}  # Maps a booking id to the start minutes of the five-minute intervals that the office took.
        self.checked_in_at = {}  # Maps a booking id to the minute of its check-in.
        self.expected = set()  # Ids of the bookings that await check-in.
        self.made_by_staff = set()
        self.given = 0
        self.is_checking = False
        super().prepare()

    def _is_required(self, owner, place):
        rules = self.model.policy(owner, place.space), self.model.spaces[place.space].zone_rule(place.seat)
        return owner in MEMBERS and any(each.get("passes_required") for each in rules)

    def _approved(self, booking):
        return (self.owed if booking.status == "confirmed" else self.fallback).get(booking.id, set())

    def _lost(self, booking):
        """Return the start minutes that the office has taken from a booking. Time that has passed stays lost whatever is edited later.

        An outage can be entered after the fact, but a closure takes only the running slot and later ones.
        """
        place, now = self.model.approved_place(booking) or booking.place, self.model.now
        outage = self.model.spaces[place.space].outages.get(place.seat)
        taken = {
            minute
            for minute in self.model.lost(place)
            if minute >= self._slot_start(place) or (outage and minute in outage.time)
        }
        stay = range(self.model.began.get(booking.id, place.start), place.end, 5)
        return taken | {minute for minute in self.lost.get(booking.id, ()) if minute + 5 <= now} & set(stay)

    def _slot_start(self, place):
        return max(
            place.start, self.model.now - (self.model.now - place.start) % self.model.spaces[place.space].slot
        )

    def _price(self, wish):
        """Return the five-minute intervals, as (date, start minute) pairs, that the booking pays for if the request is granted.

        A change is charged for the time that it adds. Time in the past or inside the cancellation cutoff is not refunded.
        """
        place, old, is_required = wish.place, wish.old, self._is_required(wish.owner, wish.place)
        space = self.model.spaces[place.space]
        added = {(space.date_of(minute), minute) for minute in place.time} if is_required else set()
        if old is None:
            return added
        kept = set()
        is_replacement = (
            is_staff(wish.actor)
            and wish.actor != wish.owner
            and self.model.is_disrupted(self.model.approved_place(old) or old.place)
        )
        for held, steps in (
            (old.place, self.owed[old.id]),
            (self.model.approved_place(old), self._approved(old)),
        ):
            free = held and {space.date_of(minute) for minute in held.time - {minute for _, minute in steps}}
            if held and self._is_required(wish.owner, held) == is_required:
                kept |= _within(steps, self.model.began.get(old.id, place.start), place.end)
                added = {
                    (day, minute) for day, minute in added if minute not in held.time and day not in free
                }
            elif held and is_replacement:
                self.reach("replaced free of charge", added)
                added = {(day, minute) for day, minute in added if day not in free}
        if old.place.start <= self.model.now:
            added = _within(added, self.model.now - (self.model.now - place.start) % space.slot, place.end)
        binding = self._binding(wish.actor, old)
        paid = {minute for _, minute in binding}
        wanted = _charged(
            kept | added, {minute for minute in self._lost(old) if minute + 5 <= self.model.now}
        )
        steps = binding | {(day, minute) for day, minute in wanted if minute not in paid}
        self.wanted = {minute for _, minute in wanted}
        return steps if is_required else steps & (self._approved(old) or self.owed[old.id])

    def _binding(self, actor, booking):
        """Return the paid five-minute intervals, as (date, start minute) pairs, that are not refunded if `actor` changes the booking."""
        place, until = self.model.approved_place(booking), self.model.now
        if any(manual.cutoff(self.model, actor, booking)):
            until += self.model.policy(booking.owner, place.space)["cancel_cutoff_minutes"]
            until += (place.start - until) % self.model.spaces[place.space].slot
            if self.model.now < place.start or booking.id in self.expected:
                until = place.end
        lost, forfeited = self._lost(booking), self.forfeited.get(booking.id, set()) & self.owed[booking.id]
        return _within(_charged(self._approved(booking), lost), 0, until) | _charged(forfeited, lost)

    def _forfeit(self, booking, wanted):
        given_back = {
            step for step in self.owed[booking.id] if step[1] >= self.model.now and step[1] not in wanted
        }
        self.reach("forfeited inside the cutoff", given_back)
        if booking.status == "confirmed":
            self.forfeited[booking.id] = self.forfeited.get(booking.id, set()) | given_back

    def _paid_days(self, without=None):
        return {
            (booking.owner, booking.place.space, day)
            for booking in self.model.bookings.values()
            if booking.id != without
            for day, _ in self.owed.get(booking.id, set()) | self.fallback.get(booking.id, set())
        }

    def _balance(self, holder):
        key = ("", GROUP, "day") if holder == GROUP else (self.cluster.ids[holder], "", "day")
        account = self.cluster.state.passes.accounts.get(key)
        return (
            sum(lot.amount for lot in account.lots if lot.expires_ms > self.model.now * 60_000)
            if account
            else 0
        )

    def _can_pay(self, wish):
        days, left = self._paid_days(), {each: self._balance(each) for each in (*MEMBERS, GROUP)}
        # Bookings that are not in `owed` yet are the earlier items of the same basket or series.
        planned = [each for each in self.model.bookings.values() if each.id not in self.owed]
        for each in (*(Wish(it.owner, it.owner, it.place) for it in planned), wish):
            steps = self._price(each)
            if each.old and manual.approval_minutes(self.model, each):
                steps |= self._approved(each.old)
            after = self._paid_days(each.old.id) if each.old else set(days)
            after |= {(each.owner, each.place.space, day) for day, _ in steps}
            for _ in range(len(after) - len(days)):
                payer = each.owner if left[each.owner] or each.owner not in self.model.group else GROUP
                left[payer] -= 1
            days = after
        return min(left.values()) >= 0

    def refusals(self, wish):
        """Add "no-pass" to the refusal codes if the owner cannot pay.

        This is skipped during `check_change`, when the earlier balances are gone; `check_settled` verifies the payment instead.
        """
        found = super().refusals(wish)
        return found if self.is_checking or self._can_pay(wish) else found | {"no-pass"}

    def check_change(self, change):
        old, new, cause = change.old, change.new, change.cause
        approved = self._approved(old) if old else set()
        if new.checked_in:
            self.checked_in_at.setdefault(new.id, self.model.now)
        if change.places:
            self.owed[new.id] = self._price(change.wish)
            self.fallback[new.id] = approved
            self.reach("paid for a move", old and self.owed[new.id])
            if old:
                self._forfeit(new, self.wanted)
            elif cause.actor not in ("", new.owner):
                self.made_by_staff.add(new.id)
        elif cause.action == "end":
            binding = self._binding(cause.actor, old)
            base = self.owed[new.id] if new.status == "requested" else approved
            steps = _charged(approved, self._lost(old)) if old.status == "confirmed" else self.owed[new.id]
            self.owed[new.id] = base & (_within(steps, 0, new.place.end) | binding)
            self._forfeit(new, new.place.time)
        elif change.became("confirmed") and cause.action != "approve":
            self.owed[new.id] = approved
        elif not new.live:
            place, lost = self.model.approved_place(old) or old.place, self._lost(old)
            if new.status == "cancelled" and cause.action in ("revoke", ""):
                lost |= {minute for minute in place.time if minute >= self._slot_start(place)}
            # An earlier part of a stay owes nothing, because the running booking pays for all parts.
            owed = set() if new.id in self.model.stays else _charged(approved or self.owed[new.id], lost)
            self.owed[new.id] = self._used(change, owed & approved, lost) | owed & self.forfeited.get(
                new.id, set()
            )
            self.reach(f"passes of a {new.status} booking", approved)
        if cause.action == "checkin" and cause.actor == new.owner:
            self.made_by_staff.discard(new.id)
        if new.status != "requested":
            self.fallback.pop(new.id, None)
        self.is_checking = True
        super().check_change(change)
        self.is_checking = False

    def lose_approved_place(self, booking):
        lost, owed = self.model.approved[booking.id].time, self.owed[booking.id]
        forfeited = {step for step in self.forfeited.get(booking.id, set()) & owed if step[1] not in lost}
        self.forfeited[booking.id] = forfeited
        self.owed[booking.id] = _within(owed, booking.place.start, booking.place.end) | forfeited
        for by_booking in self.fallback, self.disrupted:
            by_booking.pop(booking.id, None)
        super().lose_approved_place(booking)

    def _used(self, change, approved, lost):
        """Return the steps that remain charged after a booking is released, declined or cancelled.

        A no-show pays in full, and a cancelled booking pays to the end of the current slot. A late waitlist promotion that the
        owner never acted on is free, as is a booking that staff cancel within `STAFF_UNDO` minutes, or one that lost time
        and still awaits its check-in.
        """
        booking, now = change.old, self.model.now
        place, is_unseen = self.model.approved_place(booking), booking.id in self.model.unseen and not lost
        if lost and booking.id in self.expected:
            return set()
        if change.new.status == "released":
            return set() if is_unseen else approved
        if not place or (is_unseen and self.model.is_returnable(booking.id, booking.place.start)):
            return set()
        ran = now - max(self.model.began.get(booking.id, place.start), self.made[booking.id])
        is_undo = is_staff(change.cause.actor) and change.cause.action == "cancel" and ran <= STAFF_UNDO
        if ran <= 1 or (is_undo and (not booking.checked_in or booking.id in self.made_by_staff)):
            self.reach("undone by staff", ran > 1 and approved)
            return set()
        return _within(approved, 0, now + (place.start - now) % self.model.spaces[place.space].slot)

    def _refund_lost_time(self):
        """Note what each booking has lost, and refund that time when the booking's paid time is over."""
        for booking in self.model.bookings.values():
            name, lost = booking.id, self._lost(booking)
            steps = self.owed.get(name, set()) | self.fallback.get(name, set())
            if not (booking.live and steps):
                self.disrupted.pop(name, None)
                self.lost.pop(name, None)
                continue
            self.reach("lost time outlasted its cause", lost - self.model.lost(booking.place))
            self.lost[name] = lost
            if booking.place.end > self.model.now and lost:
                self.disrupted.setdefault(name, self.model.now)
            if name in self.disrupted and max(minute for _, minute in steps) + 5 <= self.model.now:
                came_later = self.disrupted.pop(name) < self.checked_in_at.get(name, 0)
                place = self.model.approved_place(booking)
                if place and not (came_later and lost == place.time):
                    self.owed[name] = _charged(self.owed[name], lost)
                    if name in self.fallback:
                        self.fallback[name] = _charged(self.fallback[name], lost)
                    self.reach("lost time refunded", self.owed[name] != steps)

    def _check_each_booking(self):
        state = self.cluster.state
        for name in self.owed.keys() & state.bookings.by_id.keys():
            payment = state.passes.payments.get(name)
            paid = {date.fromordinal(due.day) for due in payment.dues} if payment else set()
            owed = {day for day, _ in self.owed[name]}
            self.require(
                paid == owed, Invariant.PASSES, "dates-differ", (self.model.bookings[name], paid, owed)
            )

    def check_settled(self):
        self._refund_lost_time()
        self.expected = set(self.cluster.state.check_ins.expected)
        accounts = self.cluster.state.passes.accounts.values()
        spent, days = sum(each.spent for each in accounts), self._paid_days()
        self.require(spent == len(days), Invariant.PASSES, "spent-differs", (spent, sorted(days)))
        self._check_each_booking()
        gone_or_left = sum(
            each.spent + each.expired + sum(lot.amount for lot in each.lots) for each in accounts
        )
        self.require(gone_or_left == self.given, Invariant.PASSES, "passes-lost", (gone_or_left, self.given))
        self.require(not (found := violations(self.cluster.state)), Invariant.PASSES, "unbalanced", found)
        self.reach("passes expired", any(each.expired for each in accounts))
        super().check_settled()

    def change_space(self, space_id, path, body, if_affected="keep", **changes):
        if "policy" in changes:  # A PATCH keeps omitted policy fields, so the model must keep them too.
            kept = {"passes_required": self.model.spaces[space_id].policy.get("passes_required", False)}
            changes["policy"] = kept | changes["policy"]
        if "timezone" in changes:  # A new local time affects every booking, even one that loses no time.
            for booking in self.model.current():
                if booking.place.space == space_id:
                    self.disrupted.setdefault(booking.id, self.model.now)
        super().change_space(space_id, path, body, if_affected, **changes)

    def assign(self, holder, *terms):
        """Give fixed desks to somebody who books nothing. The audit checks what holders pay."""
        super().assign(STAFF, *terms)

    def _adjust(self, path, holder, amount, **more):
        whose = {"group_id": GROUP} if holder == GROUP else {"user_id": self.cluster.ids[holder]}
        is_possible = self._balance(holder) + amount >= 0
        answer = self.call(STAFF, "POST", f"admin/{path}", whose | {"unit": "day", "amount": amount} | more)
        self.require(answer.ok == is_possible, Invariant.PASSES, f"adjust-{answer.code}")
        self.given += amount * answer.ok
        self.observe()

    @initialize()
    def sell_passes(self):
        for holder in (*MEMBERS, GROUP):
            self.grant(holder, 2, 1 if holder == "ann" else None)
        for space in self.model.spaces:
            self.require_passes(space, True)

    @rule(space=spaces, on=st.sampled_from((True, True, False)))
    def require_passes(self, space, on):
        """Turn the space's pass requirement on or off. The office's "rooms" zone always requires passes."""
        switch = {"passes_required": on}
        self.change_space(space, "", {"policy": switch}, policy=self.model.spaces[space].policy | switch)
        if space == "office":
            zones = dict(self.model.spaces[space].zones)
            zones["rooms"] = {"groups": [], **zones.get("rooms", {}), "passes_required": True}
            body = {"zone_rules": [{"zone": name, **each} for name, each in zones.items()]}
            self.change_space(space, "", body, zones=zones)

    @precondition(has_bookings)
    @rule(pick=picks, hours=st.sampled_from((1, 2, 4)), minutes=st.sampled_from((35, 60, 130, 20)))
    def seat_breaks_and_is_repaired(self, pick, hours, minutes):
        """Take a booked seat out of service, and delete the outage some time after the booking has begun."""
        place = pick_from(
            sorted(self.model.current(), key=lambda booking: booking.place.start)[:2], pick
        ).place
        path, others = f"/seats/{place.seat}", dict(self.model.spaces[place.space].outages)
        others.pop(place.seat, None)
        outage = replace(place, end=place.start + 60 * hours)
        body = [{"starts_at": instant(outage.start), "ends_at": instant(outage.end)}]
        self.change_space(place.space, path, {"outages": body}, outages=others | {place.seat: outage})
        self.go_to(place.start + minutes)
        self.change_space(place.space, path, {"outages": []}, outages=others)

    @rule(holder=holders, amount=st.sampled_from((1, 3, 2)), days=st.sampled_from((None, 0, 1)))
    def grant(self, holder, amount, days):
        today = max(space.date_of(self.model.now) for space in self.model.spaces.values())
        expires = days is not None and holder != GROUP
        self._adjust("passes", holder, amount, expires_on=str(today + timedelta(days)) if expires else None)

    @rule(holder=holders, amount=st.sampled_from((-1, 1, -2)))
    def correct(self, holder, amount):
        self._adjust("passes/corrections", holder, amount, reason="A mistake")


def _within(steps, start, end):
    return {(day, minute) for day, minute in steps if start <= minute < end}


def _charged(steps, lost):
    """Return the steps of the dates that are still charged, because less than half of their time is lost."""
    booked, gone = Counter(day for day, _ in steps), Counter(day for day, minute in steps if minute in lost)
    return {(day, minute) for day, minute in steps if 2 * gone[day] < booked[day]}
