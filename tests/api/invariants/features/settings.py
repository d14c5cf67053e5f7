"""Steps that change settings: policies, zones, groups, personal limits, opening hours, closures, seats and members' deputies."""

from dataclasses import replace

from hypothesis import strategies as st
from hypothesis.stateful import initialize, rule

from tests.api.invariants.machine import (
    HOURS,
    Cause,
    Invariant,
    Machine,
    clock,
    members,
    seats,
    spaces,
    times,
)
from tests.api.invariants.manual import Wish
from tests.api.invariants.model import ADMIN, DAY, GROUP, instant

LIMITS = {
    "weekly_minutes": (240, 480),
    "notice_minutes": (60, 120),
    "cancel_cutoff_minutes": (60, 180),
    "approval_minutes": (30, DAY),
    "daily_minutes": (240, 180),
    "horizon_days": (1, 2),
    "longest_minutes": (180,),
    "live_bookings": (3,),
    "daily_bookings": (2, 1),
    "monthly_minutes": (360,),
    "gap_minutes": (60,),
    "one_seat_at_a_time": (True,),
    "one_seat_everywhere": (True,),
}
NO_LIMITS = {name: type(values[0])() for name, values in LIMITS.items()}
INHERITED = dict.fromkeys(LIMITS)
WEEKDAYS = ("mon", "tue", "wed", "thu", "fri", "sat", "sun")

limits = st.sampled_from([(name, value) for name, values in LIMITS.items() for value in values])
policies = st.lists(limits, min_size=1, max_size=4).map(dict)
personal_policies = policies.map(
    lambda policy: {k: v for k, v in policy.items() if k != "one_seat_everywhere"}
)
graces = st.sampled_from((15, 60, 0, 90))
zone_rules = st.tuples(st.sampled_from((DAY, 30)), st.sampled_from((60, 0, 180)))
hours = st.sampled_from(((11 * 60, 16 * 60), None, (7 * 60, 20 * 60), (8 * 60, 11 * 60), "usual"))
consents = st.sampled_from(("keep", "keep", "cancel"))


class Settings(Machine):
    def administer(self, method, path, body, if_affected="keep"):
        """Send an admin request, and confirm it if existing bookings are affected. Return whether it succeeded and the
        cancelled booking ids.
        """
        answer, affected = self.call(ADMIN, method, f"admin/{path}", body), []
        if answer.code == "affected-changed":
            listed = answer.body["affected"]
            affected = [each["id"] for each in listed["bookings"]]
            consent = {"affected_token": listed["token"], "if_affected": if_affected}
            answer = self.call(ADMIN, method, f"admin/{path}", body | consent)
            self.reach(f"affected bookings: {if_affected}")
        self.require(answer.ok, Invariant.ADMINISTRATOR, answer.code, answer.body)
        return answer.ok, affected if if_affected == "cancel" else []

    def change_space(self, space_id, path, body, if_affected="keep", **changes):
        if "policy" in body or "zone_rules" in body:  # Name this limit, or desk days would turn it on.
            policy = changes.get("policy", self.model.spaces[space_id].policy)
            one_seat = {"one_seat_at_a_time": policy.get("one_seat_at_a_time", False)}
            body = body | {"policy": one_seat | body.get("policy", {})}
        done, cancelled = self.administer(
            "POST" if path in ("/days", "/checkin") else "PATCH",
            f"spaces/{space_id}{path}",
            body,
            if_affected,
        )
        if done:
            self.model.spaces[space_id] = replace(self.model.spaces[space_id], **changes)
        self.observe(Cause("revoke", ADMIN), cancelled)

    @initialize(
        office=policies,
        night=policies,
        grace=graces,
        zones=zone_rules,
        bookings=st.lists(st.tuples(members, seats, times), min_size=2, max_size=4),
    )
    def open_for_business(self, office, night, grace, zones, bookings):
        """Create a few bookings and then set the initial rules, so that some bookings predate the rules and may violate them."""
        for owner, seat, time in bookings:
            self.book(Wish(owner, owner, self.place_at(seat, time), here=True))
        self.set_policy("office", office)
        self.set_policy("night", night)
        self.set_grace("office", grace)
        self.set_zones(zones)
        self.toggle_group("bob")
        self.toggle_deputy("ann")

    @rule(space=spaces, policy=policies)
    def set_policy(self, space, policy):
        self.change_space(space, "", {"policy": NO_LIMITS | policy}, policy=policy)

    def set_grace(self, space, minutes):
        self.change_space(space, "/checkin", {"grace_minutes": minutes}, grace=minutes)

    def set_zones(self, minutes):
        zones = {
            "rooms": {"groups": [], "approval_minutes": minutes[0]},
            "team": {"groups": [GROUP], "release_minutes": minutes[1]},
        }
        body = {"zone_rules": [{"zone": name, **each} for name, each in zones.items()]}
        self.change_space("office", "", body, zones=zones)

    def set_group_policy(self, space, policy):
        body = {"group_policies": [] if policy is None else [{"group": GROUP, "policy": INHERITED | policy}]}
        self.change_space(space, "", body, group_policy=policy)

    def toggle_group(self, member):
        self.model.group ^= {member}
        body = {"add" if member in self.model.group else "remove": [self.cluster.ids[member]]}
        self.administer("POST", f"groups/{GROUP}/members", body)
        self.observe()

    def toggle_deputy(self, member):
        deputies = self.model.deputies
        if deputies.pop(member, None) is None:
            deputies[member] = "cat" if member == "bob" else "bob"
        assert self.call(
            member, "PUT", "me/deputies", {"logins": [deputies[member]] if member in deputies else []}
        ).ok

    def set_own_limits(self, member, policy, barred):
        model, body = self.model, {"policies": [], "barred": None}
        model.own_policies.pop((member, "office"), None)
        model.barred.pop(member, None)
        if policy is not None:
            model.own_policies[member, "office"] = policy
            body["policies"] = [{"space_id": "office", "policy": INHERITED | policy}]
        if barred is not None:
            place = self.place_at(("office", ""), barred)
            model.barred[member] = place.start, place.end
            body["barred"] = {"starts_at": instant(place.start), "ends_at": instant(place.end)}
        self.administer("POST", f"users/{self.cluster.ids[member]}/limits", body)
        self.observe()

    def set_week(self, space, opening, if_affected="keep"):
        opening = HOURS[space] if opening == "usual" else opening
        # Close only Tuesdays; closing every day would leave nothing to book.
        days = range(7) if opening else [1]
        week = [opening if day in days else each for day, each in enumerate(self.model.spaces[space].week)]
        body = {"hours": {WEEKDAYS[day]: opening and _hours_body(opening) for day in days}}
        self.change_space(space, "", body, if_affected, week=week)

    def set_day(self, space_id, days, opening, if_affected):
        space = self.model.spaces[space_id]
        day = space.date_of(self.model.now + days * DAY)
        special = {each: hours for each, hours in space.special_days.items() if each != day}
        body = {"first": day.isoformat()}
        if opening == "usual":
            body["usual"] = True
        else:
            special[day] = opening
            body |= _hours_body(opening) if opening else {}
        self.change_space(space_id, "/days", body, if_affected, special_days=special)

    def toggle_timezone(self, space, if_affected):
        zone = "Asia/Dubai" if self.model.spaces[space].timezone == "Europe/Moscow" else "Europe/Moscow"
        self.change_space(space, "", {"timezone": zone}, if_affected, timezone=zone)

    def toggle_slot_length(self, space):
        minutes = 90 - self.model.spaces[space].slot
        self.change_space(space, "", {"slot_minutes": minutes}, slot=minutes)

    def toggle_outage(self, seat, time, if_affected):
        outages, body = dict(self.model.spaces[seat[0]].outages), []
        if outages.pop(seat[1], None) is None:
            place = outages[seat[1]] = self.place_at(seat, time)
            body = [{"starts_at": instant(place.start), "ends_at": instant(place.end)}]
        self.change_space(seat[0], f"/seats/{seat[1]}", {"outages": body}, if_affected, outages=outages)

    def toggle_retired(self, if_affected):
        retired = self.model.spaces["office"].retired_seats ^ {"A2"}
        self.change_space(
            "office", "/seats/A2", {"retired": bool(retired)}, if_affected, retired_seats=retired
        )

    # Hypothesis picks rules uniformly. Grouping all settings changes into two rules keeps booking steps more frequent.

    @rule(
        change=st.one_of(
            st.tuples(st.just("toggle_group"), members),
            st.tuples(st.just("set_own_limits"), members, st.none() | personal_policies, st.none() | times),
            st.tuples(st.just("set_group_policy"), spaces, st.none() | personal_policies),
            st.tuples(st.just("set_grace"), spaces, graces),
            st.tuples(st.just("set_zones"), zone_rules),
            st.tuples(st.just("toggle_deputy"), members),
        )
    )
    def change_rules(self, change):
        getattr(self, change[0])(*change[1:])

    @rule(
        change=st.one_of(
            st.tuples(st.just("set_week"), spaces, hours, consents),
            st.tuples(st.just("set_day"), spaces, st.sampled_from((0, 1, 2)), hours, consents),
            st.tuples(st.just("toggle_outage"), seats, times, consents),
            st.tuples(st.just("toggle_timezone"), spaces, consents),
            st.tuples(st.just("toggle_slot_length"), spaces),
            st.tuples(st.just("toggle_retired"), consents),
        )
    )
    def change_premises(self, change):
        getattr(self, change[0])(*change[1:])


def _hours_body(opening):
    return {"opens": clock(opening[0]), "closes": clock(opening[1])}
