"""Tests that the reports and the ledger follow a series through moves, an undo, extensions, an outage and an early end."""

from collections import Counter
from datetime import date, timedelta

import pytest

from deskraft.node.delivery.mail.monthly_report import report_of
from tests.api.support.paths import BERLIN, BOOKINGS, SERIES
from tests.api.support.team import advance_to_day

ADMIN = "/api/v1/admin"


class WeeklyHour:
    """Alice's weekly hour in D1, which she pays for with passes."""

    async def begin(self, team, kind):
        self.team, self.kind, self.unit = team, kind, "room_hour" if kind == "room" else "day"
        if kind == "desk":
            await self.admin("patch", f"{BERLIN}/seats/D1", {"kind": "desk", "capacity": None})
        await self.admin("patch", BERLIN, {"policy": {"passes_required": True}})
        await self.admin(
            "post", f"{ADMIN}/passes", {"user_id": team.ids["alice"], "unit": self.unit, "amount": 200}
        )
        body = {"space_id": "berlin", "seat_id": "D1", "date": "2026-12-01", "time": "10:00"}
        body |= {"attendees": team.people("bob", "vera")} if kind == "room" else {}
        series = await team.send("post", SERIES, body | {"rrule": "FREQ=WEEKLY;BYDAY=TU;COUNT=10"})
        self.series = f"{SERIES}/{series['id']}"
        await team.mails()
        return self

    async def admin(self, method, path, body):
        return await self.team.send(method, path, body, "admin")

    async def go_to(self, day):
        await advance_to_day(self.team, day)
        self.team.tokens["admin"] = await self.team.node.admin()
        return await self.team.mails()

    async def change(self, action, body=None):
        """Change the series or one of its dates, and assert that each participant gets one email."""
        await self.team.send("post", action if action.startswith("/") else f"{self.series}/{action}", body)
        assert await self.team.mails() == Counter(
            ("alice", "bob", "vera") if self.kind == "room" else ("alice",)
        )

    async def id_on(self, day):
        items = (await self.team.get(self.series))["items"]
        return next(item["id"] for item in items if item["starts_at"].startswith(day))

    async def figures(self, report, year, field):
        """Return the nonzero values of a report's column in the year that begins on 1 December, by day."""
        query = f"space_id=berlin&kind={self.kind}&from={year}-12-01&to={year + 1}-11-30"
        rows = (await self.team.get(f"{ADMIN}/reports/{report}?{query}", "admin"))["rows"]
        return {row["key"]: row[field] for row in rows if row[field]}

    async def charges(self):
        lines = (await self.team.get(f"{ADMIN}/passes/ledger?limit=200", "admin"))["items"]
        amounts = Counter()
        for line in filter(lambda line: line["date"], lines):
            amounts[line["date"]] -= line["amount"]
        return +amounts


def weekly(first, last):
    start, end = date.fromisoformat(first), date.fromisoformat(last)
    return [str(start + timedelta(days)) for days in range(0, (end - start).days + 1, 7)]


@pytest.mark.system
@pytest.mark.parametrize("kind", ["room", "desk"])
async def test_reports_ledger_and_calendars_show_the_dates_that_took_place(team, kind):
    hour = await WeeklyHour().begin(team, kind)
    await hour.go_to("2026-12-30")
    await hour.change("move", {"date": "2027-01-07"})
    cancelled_id = await hour.id_on("2027-01-21")
    await hour.change(f"{BOOKINGS}/{cancelled_id}/cancel")
    await hour.change("restore", {"booking_id": cancelled_id})
    for reminded, until in (
        ("2027-01-25", "2027-08-05"),
        ("2027-07-26", "2027-12-02"),
        ("2027-11-22", "2028-01-27"),
    ):
        assert await hour.go_to(reminded) == {"alice": 1}
        assert team.last["alice"].message["Subject"].startswith("Your series ends soon")
        await hour.change("extend", {"until": until})
    outage = {"outages": [{"starts_at": "2027-11-25T08:00:00+01:00", "ends_at": "2027-11-25T12:00:00+01:00"}]}
    refusal = await (await team.node.patch(f"{BERLIN}/seats/D1", outage, team.tokens["admin"])).json()
    consent = {"affected_token": refusal["affected"]["token"], "if_affected": "keep"}
    await hour.admin("patch", f"{BERLIN}/seats/D1", outage | consent)
    await team.mails()
    await hour.change("cancel", {"from_booking_id": await hour.id_on("2028-01-13")})
    assert await hour.go_to("2028-01-20") == {}

    days = weekly("2026-12-01", "2026-12-29") + weekly("2027-01-07", "2028-01-06")
    used_days = set(days) - {"2027-11-25"}  # The seat was out of service then.
    assert team.state.archive.mark.rows
    for report, field, expected in (
        ("bookings", "bookings", dict.fromkeys(used_days, 1)),
        ("bookings", "minutes", dict.fromkeys(used_days, 60)),
        ("bookings", "cancelled", dict.fromkeys(["2027-01-21", *weekly("2028-01-13", "2028-01-27")], 1)),
        ("occupancy", "taken_minutes", dict.fromkeys(used_days, 60)),
    ):
        assert await hour.figures(report, 2026, field) | await hour.figures(report, 2027, field) == expected
    admin_id = team.state.accounts.users_by_login["admin"]
    january = await report_of(team.state, team.node.replica.archive, admin_id, "en", 12 * 2027)
    row = dict(january.facts)["Berlin, meeting rooms" if kind == "room" else "Berlin"]
    assert row.startswith("4 bookings") and row.endswith("4 hours; no-shows: 0, cancelled: 1")
    assert await hour.charges() == Counter(used_days)
    for calendar in (*team.calendars.values(), *team.outlooks.values()):
        assert [str(date.start.date()) for date in calendar.appointments[-8:]] == days[-8:]
