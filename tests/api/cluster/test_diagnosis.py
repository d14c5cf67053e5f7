"""Tests that the doctor reports undelivered emails, and public holidays that have run out."""

from datetime import UTC, datetime, timedelta

import msgspec
import pytest
from msgspec.structs import replace

from deskraft.client.doctor import Examined, Node, findings
from deskraft.client.models import Diagnosis
from deskraft.statemachine.delivery.sinks.model import Sink
from deskraft.statemachine.delivery.sinks.undelivered import DeadLetter, PendingRetry
from tests.api.support.paths import HQ
from tests.api.support.responses import expect_ok
from tests.api.support.team import BOB_AS_GUEST, set_unmerged_attendees


async def levels(node, about, now):
    answer = await node.get("/api/v1/cluster/diagnosis")
    diagnosis = msgspec.json.decode(await answer.read(), type=Diagnosis)
    problems = findings(Examined({"n1": Node("http://n1", None, diagnosis)}), now)
    return [problem.level for problem in problems if problem.about == about]


@pytest.mark.parametrize(
    ("situation", "at_once", "after_eight_days"),
    [
        ("delivered", [], []),
        ("queued", [], ["fault"]),
        ("paused", ["warning"], ["fault"]),
        ("server refuses", ["fault"], ["fault"]),
        ("retried", ["warning"], ["fault"]),
        ("given up", ["fault"], ["warning"]),
    ],
)
async def test_undelivered_email_is_reported(team, situation, at_once, after_eight_days):
    await team.book()
    ((index, position, event),) = team.state.feed.after(team.cursor, 1)
    place = index, position
    outbox = team.state.outbox
    queued = Sink("mail", "mail", "active", None, team.cursor, 0, 0, "1.0")
    sinks = {
        "queued": queued,
        "paused": replace(queued, state="paused"),
        "server refuses": replace(queued, troubled_ms=event.at_ms, why="553"),
    }
    outbox.put_sink(sinks.get(situation, replace(queued, cursor=place)))
    if situation == "retried":
        outbox.put_held(PendingRetry("mail", place, event, 1, event.at_ms, "450"))
    if situation == "given up":
        outbox.put_dead_letter(DeadLetter("mail", place, event, 1, event.at_ms, "550"))
    now = datetime.fromtimestamp(event.at_ms / 1000, UTC)
    assert await levels(team.node, "mail", now) == at_once
    assert await levels(team.node, "mail", now + timedelta(days=8)) == after_eight_days


async def levels_of_idle_sink(team, cursor):
    """Return the findings about mail a day later, for a sink whose cursor stays behind the events that it passes over."""
    team.state.outbox.put_sink(Sink("mail", "mail", "active", None, cursor, 0, 0, "1.0"))
    now = datetime.fromtimestamp(team.node.replica.now_ms() / 1000, UTC)
    return await levels(team.node, "mail", now + timedelta(days=1))


async def test_event_from_before_its_kind_was_turned_on_is_no_waiting_email(team):
    settings = {"address": "alice@example.org", "language": "en"}
    await team.send("put", "/api/v1/me/notifications", settings | {"kinds": ["cancelled"]})
    cursor = team.state.feed.last
    await team.book()
    assert not await team.mails()
    await team.send("put", "/api/v1/me/notifications", settings | {"kinds": ["confirmed"]})
    assert await levels_of_idle_sink(team, cursor) == []


@pytest.mark.slow
async def test_cancellation_that_changes_no_calendar_is_no_waiting_email(team):
    path = await team.book("bob")
    await set_unmerged_attendees(team, path, [*team.people("bob"), BOB_AS_GUEST], "bob")
    await team.mails()
    cursor = team.cursor
    await set_unmerged_attendees(team, path, team.people("bob"), "bob")
    assert not await team.mails()
    assert await levels_of_idle_sink(team, cursor) == []


@pytest.mark.slow
@pytest.mark.parametrize(
    ("closures", "expected"),
    [
        ({"country": "DE", "year": 2026}, ["warning"]),
        ({"csv": "first\n2026-12-07\n2026-12-14\n2026-12-21\n2026-12-25\n2026-12-31\n"}, ["warning"]),
        ({"csv": "first,reason\n2026-12-07,Painting\n"}, []),
    ],
    ids=["the year's last holidays", "a table of holidays", "one closure"],
)
async def test_holidays_that_run_out_are_reported_until_the_next_are_added(node, closures, expected):
    admin = await node.admin()
    await expect_ok(await node.post(f"{HQ}/closures", closures, admin))
    await expect_ok(await node.patch(HQ, {"name": "Renamed"}, admin))
    march = datetime(2027, 3, 1, tzinfo=UTC)
    assert await levels(node, "holidays", datetime(2026, 11, 30, tzinfo=UTC)) == []
    assert await levels(node, "holidays", datetime(2026, 12, 1, tzinfo=UTC)) == expected
    assert await levels(node, "holidays", march) == expected
    await expect_ok(await node.post(f"{HQ}/closures", {"country": "DE", "year": 2027}, admin))
    assert await levels(node, "holidays", march) == []
