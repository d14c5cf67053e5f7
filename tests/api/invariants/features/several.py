"""Steps that create, move or cancel several bookings in one request: baskets, series, days off and imports."""

from dataclasses import replace
from datetime import timedelta

from hypothesis import strategies as st
from hypothesis.stateful import precondition, rule

from tests.api.invariants import manual
from tests.api.invariants.machine import (
    Cause,
    Invariant,
    Machine,
    members,
    pick_from,
    picks,
    roles,
    seats,
    times,
)
from tests.api.invariants.manual import Wish
from tests.api.invariants.model import ADMIN, DAY, GUEST, STAFF, Booking, instant


class Several(Machine):
    def prepare(self):
        super().prepare()
        self.series = {}  # Maps a series id to the ids of its bookings.

    def _grantable(self, wishes):
        """Return, for each booking request, whether it can be granted after the earlier grantable requests have been booked."""
        saved, verdicts = dict(self.model.bookings), []
        for number, wish in enumerate(wishes):
            verdicts.append(not self.refusals(wish))
            if verdicts[-1]:
                self.model.bookings[number] = Booking(number, wish.owner, wish.place, "confirmed", False)
        self.model.bookings = saved
        return verdicts

    @rule(owner=members, items=st.lists(st.tuples(seats, times), min_size=2, max_size=3))
    def book_basket(self, owner, items):
        wishes = [Wish(owner, owner, self.place_at(*each)) for each in items]
        grantable = all(self._grantable(wishes))
        answer = self.call(
            owner, "POST", "bookings/basket", {"items": [self.body_of(w.place) for w in wishes]}
        )
        self.require(answer.ok or not grantable, Invariant.MANUAL, f"basket-{answer.code}", wishes)
        self.reach("basket booked", answer.ok)
        items = answer.body.get("items", ())
        self.conclude(answer, Cause("basket", owner), [each.get("id") for each in items])
        for wish, item in zip(wishes, items, strict=False):
            self.check_alternatives(wish, item.get("alternatives", ()))

    @rule(owner=members, role=roles, seat=seats, time=times, mode=st.sampled_from(("free", "all")))
    def book_daily_series(self, owner, role, seat, time, mode):
        actor, first = self.actor_for(owner, role), self.place_at(seat, time)
        space = self.model.spaces[first.space]
        if first.start <= self.model.now:
            first = _days_later(first, space, 1)
        wishes = [Wish(actor, owner, _days_later(first, space, days)) for days in range(3)]
        verdicts = self._grantable(wishes)
        answer = self.book_series(wishes[0], "FREQ=DAILY;COUNT=3", mode)
        if not answer.ok:
            grantable = all(verdicts) if mode == "all" else any(verdicts)
            self.require(not grantable, Invariant.MANUAL, f"series-{answer.code}", wishes)
            return
        for wish, grantable, item in zip(wishes, verdicts, answer.body["items"], strict=True):
            self.require(item["booking"] or not grantable, Invariant.MANUAL, f"series-{item['code']}", wish)
            self.check_alternatives(wish, item["alternatives"])

    @rule(owner=members, seat=seats)
    def book_years_ahead(self, owner, seat):
        self.book_series(
            Wish(owner, owner, self.place_at(seat, (2, 1, 1))), "FREQ=MONTHLY;INTERVAL=12;COUNT=5"
        )

    def book_series(self, first, rrule, mode="free"):
        body = self.body_of(first.place) | self.for_whom(first.actor, first.owner)
        answer = self.call(first.actor, "POST", "series", body | {"rrule": rrule, "mode": mode})
        ids = []
        if answer.ok:
            self.reach("series booked")
            ids = [each["booking"]["id"] for each in answer.body["items"] if each["booking"]]
            self.series[answer.body["id"]] = ids
        self.conclude(answer, Cause("series", first.actor), ids)
        return answer

    def _series_ahead(self):
        ahead = {each.id: each for each in self.model.current() if each.place.start > self.model.now}
        rests = [(name, [ahead[each] for each in ids if each in ahead]) for name, ids in self.series.items()]
        return [(name, rest) for name, rest in reversed(rests) if rest]

    @precondition(_series_ahead)
    @rule(pick=picks, role=roles, change=st.sampled_from(("seat_id", "slots", "time")), value=picks)
    def move_series(self, pick, role, change, value):
        series_id, rest = pick_from(self._series_ahead(), pick)
        actor, space = self.actor_for(rest[0].owner, role), self.model.spaces[rest[0].place.space]
        choices = {
            "seat_id": list(space.zone_of_seat),
            "slots": [1, 3, 2],
            "time": ["11:00", "09:00", "23:00"],
        }
        value = pick_from(choices[change], value)
        wishes = [Wish(actor, each.owner, _changed(each.place, space, change, value), each) for each in rest]
        shortened = [each for each in wishes if each.gives_back and not self.refusals(each)]
        answer = self.call(actor, "POST", f"series/{series_id}/move", {change: value})
        self.reach("series moved", answer.ok)
        items = answer.body["items"] if answer.ok else []
        self.conclude(
            answer, Cause("move", actor), [it["booking"]["id"] for it in items if it["code"] == "ok"]
        )
        for wish in shortened if change == "slots" else ():
            is_done = self.model.bookings[wish.old.id].place == wish.place
            self.require(is_done, Invariant.GIVE_BACK, "series-not-shortened", wish)
        for item in items:
            wish = next(each for each in wishes if each.old.id == item["booking"]["id"])
            self.check_alternatives(wish, item["alternatives"])

    @precondition(_series_ahead)
    @rule(pick=picks, role=roles, action=st.sampled_from(("approve", "cancel", "decline")))
    def settle_series(self, pick, role, action):
        series_id, rest = pick_from(self._series_ahead(), pick)
        if action == "cancel":
            self._give_up(self.actor_for(rest[0].owner, role), f"series/{series_id}/cancel", {}, rest)
        else:
            answer = self.call(STAFF, "POST", f"series/{series_id}/{action}")
            self.conclude(answer, Cause(action, STAFF), self.series[series_id])

    @rule(owner=members, days=st.sampled_from((1, 0, 2)))
    def take_day_off(self, owner, days):
        model = self.model
        day = model.spaces["office"].date_of(model.now + days * DAY)

        def is_then(place):
            return place.start > model.now and model.spaces[place.space].date_of(place.start) == day

        self.stop_waiting(lambda wait: wait.owner == owner and is_then(wait.place))
        then = [each for each in model.current() if each.owner == owner and is_then(each.place)]
        self._give_up(owner, "bookings/cancel-days", {"first": day.isoformat()}, then)

    def _give_up(self, actor, path, body, bookings):
        free_to_go = [each.id for each in bookings if not any(manual.cutoff(self.model, actor, each))]
        answer = self.call(actor, "POST", path, body)
        self.conclude(answer, Cause("cancel", actor), [each.id for each in bookings])
        kept = [each for each in free_to_go if self.model.bookings[each].live]
        self.require(not kept, Invariant.GIVE_BACK, "not-cancelled", kept)

    @rule(rows=st.lists(st.tuples(st.one_of(members, st.just(GUEST)), seats, times), min_size=1, max_size=2))
    def import_bookings(self, rows):
        wishes = [Wish(ADMIN, owner, self.place_at(seat, time)) for owner, seat, time in rows]
        lines = ["space_id,seat_id,starts_at,ends_at,login,guest"]
        for wish in wishes:
            place, person = wish.place, ",Guest" if wish.owner == GUEST else f"{wish.owner},"
            lines.append(f"{place.space},{place.seat},{instant(place.start)},{instant(place.end)},{person}")
        # The import skips rows that have already started.
        ahead = [each for each in wishes if each.place.start > self.model.now]
        grantable = all(self._grantable(ahead))
        answers = {"second-desk": "both", "changed-since": "again"}
        body = {"what": "bookings", "csv": "\n".join(lines), "answers": answers}
        answer = self.call(ADMIN, "POST", "admin/import", body)
        ids = [each.id for each in self.cluster.bookings() if each.id not in self.model.bookings]
        self.require(not grantable or len(ids) >= len(ahead), Invariant.MANUAL, "not-imported", answer.body)
        self.reach("imported", ids)
        self.conclude(answer, Cause("import", ADMIN), ids)


def _days_later(place, space, days):
    """Shift the booking time by `days`, keeping the local start time across daylight saving changes."""
    start = int((space.local(place.start) + timedelta(days)).timestamp()) // 60
    return replace(place, start=start, end=start + place.end - place.start)


def _changed(place, space, name, value):
    """Return the seat and time that result from a series move that sets the field `name` to `value`."""
    if name == "seat_id":
        return replace(place, seat=value)
    if name == "slots":
        return replace(place, end=place.start + value * space.slot)
    start = space.minute_at(space.date_of(place.start), int(value[:2]) * 60)
    return replace(place, start=start, end=start + place.end - place.start)
