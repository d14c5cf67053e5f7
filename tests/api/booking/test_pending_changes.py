"""A booking whose change awaits approval has two places, and staff act only on the request that they saw."""

import pytest

from deskraft.api.spaces.spaces import changes
from deskraft.node.delivery.localization import Reader
from deskraft.node.delivery.mail.content import about
from deskraft.node.delivery.mail.meetings import meeting_email
from deskraft.statemachine.booking.bookings.model import BookingAffected
from deskraft.statemachine.booking.moves.model import BookingMoved
from deskraft.statemachine.booking.rooms.model import AttendeeAffected
from tests.api.conftest import expect_problem
from tests.api.support.passes import PassOffice, change_space
from tests.api.support.paths import BOOKINGS, HQ
from tests.api.support.responses import expect_ok

SPACE = "/api/v1/spaces/hq"
HELD, ASKED = ("A1", 1), ("A2", 2)  # The seat and the day of each place.


@pytest.fixture
async def office(node):
    made = PassOffice(node)
    await made.open()
    await change_space(made, "/seats/A2", {"zone": "quiet"})
    await made.set(zone_rules=[{"zone": "quiet", "groups": [], "approval_minutes": 6000}])
    await made.grant(5)
    return made


@pytest.fixture(params=["at once", "in later entries"])
def either_size(request, monkeypatch):
    if request.param == "in later entries":
        monkeypatch.setattr(changes, "MAX_AFFECTED", 0)


async def ask_for_change(office, days=2):
    booking = await office.book(1, slots=2)
    change = {"seat_id": "A2", "starts_at": office.place(days)["starts_at"]}
    assert (await office.post(f"{booking}/move", change, office.alice))["status"] == "requested"
    return booking


async def touch(office, how, place, then):
    """Take a seat away for a day. Return the seats that the refusal listed, and the answer to the consent."""
    seat, days = place
    day = office.day(days)
    outage = {"starts_at": f"{day}T08:00:00+03:00", "ends_at": f"{day}T22:00:00+03:00"}
    desk = {"seat_id": seat, "user_id": office.bob_id, "from": day, "until": day}
    send, path, body = {
        "outage": (office.node.patch, f"{HQ}/seats/{seat}", {"outages": [outage]}),
        "retirement": (office.node.patch, f"{HQ}/seats/{seat}", {"retired": True}),
        "closure": (office.node.post, f"{HQ}/days", {"first": day}),
        "fixed desk": (office.node.post, f"{SPACE}/assignments", desk),
    }[how]
    affected = (await expect_problem(await send(path, body, office.admin), 409, "affected-changed"))[
        "affected"
    ]
    assert affected["count"] == 1
    consent = {"affected_token": affected["token"], "if_affected": then, "reason": "Repairs"}
    answer = await send(path, body | consent, office.admin)
    assert answer.ok
    await office.node.admin()  # Another log entry finishes a large change.
    return [each["seat_id"] for each in affected["bookings"]], await answer.json()


async def notices(office, count):
    items = (await office.get("/api/v1/me/inbox"))["items"][:count]
    return [
        (each["type"].split(".")[-1], each["data"]["seat_id"], each["data"].get("reason")) for each in items
    ]


EVERY_WAY = pytest.mark.parametrize("how", ["outage", "retirement", "closure", "fixed desk"])


@EVERY_WAY
@pytest.mark.usefixtures("either_size")
async def test_taking_the_requested_place_declines_the_change(office, how):
    booking = await ask_for_change(office)
    listed, answer = await touch(office, how, ASKED, "cancel")
    assert (listed, answer.get("cancelled", 0)) == (["A2"], 0)
    now = await office.get(booking)
    assert (now["status"], now["seat_id"], await office.left()) == ("confirmed", "A1", 4)
    assert await notices(office, 2) == [("moved", "A1", "Repairs"), ("moved", "A2", None)]


@EVERY_WAY
@pytest.mark.usefixtures("either_size")
async def test_taking_the_approved_place_leaves_a_plain_request(office, how):
    booking = await ask_for_change(office)
    listed, answer = await touch(office, how, HELD, "cancel")
    assert (listed, answer.get("cancelled", 0)) == (["A1"], 0)
    now = await office.get(booking)
    assert (now["status"], now["seat_id"], now["approved_place"]) == ("requested", "A2", None)
    assert await office.left() == 4
    assert await notices(office, 2) == [("requested", "A2", None), ("cancelled", "A1", "Repairs")]
    (request,) = (await office.get(f"{SPACE}/requests", office.admin))["items"]
    assert request["lapses_at"][:16] == now["starts_at"][:16]
    assert (await office.post(f"{booking}/decline", {}))["status"] == "declined"
    assert await office.left() == 5


@EVERY_WAY
@pytest.mark.parametrize("place", [HELD, ASKED])
@pytest.mark.usefixtures("either_size")
async def test_keeping_keeps_both_places_and_names_the_touched_one(office, how, place):
    booking = await ask_for_change(office)
    await touch(office, how, place, "keep")
    now = await office.get(booking)
    assert (now["seat_id"], now["approved_place"]["seat_id"]) == ("A2", "A1")
    assert await notices(office, 2) == [("affected", place[0], "Repairs"), ("moved", "A2", None)]


@pytest.mark.parametrize(
    ("how", "last"), [("outage", "affected"), ("closure", "affected"), ("fixed desk", "moved")]
)
async def test_decline_reminds_the_member_if_the_kept_place_is_unusable(office, how, last):
    booking = await ask_for_change(office)
    await touch(office, how, HELD, "keep")
    await office.post(f"{booking}/decline", {})
    assert (await notices(office, 1))[0][:2] == (last, "A1")


@pytest.mark.parametrize(("then", "status"), [("cancel", "cancelled"), ("keep", "requested")])
@pytest.mark.usefixtures("either_size")
async def test_closure_of_both_places_counts_one_booking(office, then, status):
    booking = await ask_for_change(office, days=1)
    _, answer = await touch(office, "closure", HELD, then)
    assert (answer["affected"], answer["cancelled"]) == (1, then == "cancel")
    assert (await office.get(booking))["status"] == status
    assert (await notices(office, 2))[1] == ("moved", "A2", None)


async def test_closing_the_time_of_an_extension_leaves_a_running_booking(office):
    booking = await office.book(1, seat="A2", slots=2)
    await office.post(f"{booking}/approve", {})
    await office.go_to(1, 10, 30)
    await office.post(f"{booking}/move", {"slots": 4}, office.alice)
    hours = {"first": office.day(1), "opens": "08:00", "closes": "13:00"}
    token = (await (await office.node.post(f"{HQ}/days", hours, office.admin)).json())["affected"]["token"]
    await office.post(f"{HQ}/days", hours | {"affected_token": token, "if_affected": "cancel"})
    now = await office.get(booking)
    assert (now["status"], now["ends_at"][11:16]) == ("confirmed", "12:00")


async def test_emails_name_the_request_and_the_touched_place(office):
    await ask_for_change(office)
    state, reader = office.node.replica.state, Reader("en")

    def last(kind):
        return [event for *_, event in state.feed.after((0, 0), 1000) if isinstance(event, kind)][-1]

    assert about(last(BookingMoved), state, reader).subject.startswith("Waiting for approval: Desk A2")
    await touch(office, "outage", HELD, "keep")
    # A merged alert stores only the booking's id.
    alert = AttendeeAffected(last(BookingMoved).booking, office.alice_id, 0, "Repairs", state.now_ms)
    for email in (
        about(last(BookingAffected), state, reader),
        meeting_email(alert, state, reader, state.now_ms),
    ):
        assert email.subject.startswith("Please check: Desk A1")


async def shown_requests(office):
    items = (await office.get(f"{SPACE}/requests", office.admin))["items"]
    return [{"id": each["id"], "revision": each["revision"]} for each in items]


async def answer_as_shown(office, verdict, shown):
    path = f"{BOOKINGS}/{shown['id']}/{verdict}"
    return await office.node.post(path, {}, office.admin, If_Match=f'"{shown["revision"]}"')


@pytest.mark.parametrize("verdict", ["approve", "decline"])
async def test_answer_applies_only_to_the_shown_revision_and_may_be_repeated(office, verdict):
    booking = await ask_for_change(office)
    (shown,) = await shown_requests(office)
    (bar,) = (await office.get(f"{SPACE}/day?date={office.day(2)}", office.admin))["items"]
    assert bar["revision"] == shown["revision"]
    await office.post(f"{booking}/move", {"slots": 12}, office.alice)
    await expect_problem(await answer_as_shown(office, verdict, shown), 412, "revision-changed")
    (shown,) = await shown_requests(office)
    first = await expect_ok(await answer_as_shown(office, verdict, shown))
    assert await expect_ok(await answer_as_shown(office, verdict, shown)) == first


async def test_approval_of_a_withdrawn_change_is_refused(office):
    booking = await ask_for_change(office)
    (shown,) = await shown_requests(office)
    await office.post(
        f"{booking}/move", {"seat_id": "A1", "starts_at": office.place(1)["starts_at"]}, office.alice
    )
    await expect_problem(await answer_as_shown(office, "approve", shown), 412, "revision-changed")


@pytest.mark.parametrize("verdict", ["approve", "decline"])
@pytest.mark.parametrize(("action", "body"), [("move", {"slots": 5}), ("cancel", {})])
async def test_series_is_answered_only_if_its_requests_are_as_shown(office, verdict, action, body):
    series = office.place(1, seat="A2", rrule="FREQ=DAILY;COUNT=3")
    path = (
        f"/api/v1/series/{(await office.post('/api/v1/series', series, office.alice, 201))['id']}/{verdict}"
    )
    shown = await shown_requests(office)
    await office.post(f"{BOOKINGS}/{shown[1]['id']}/{action}", body, office.alice)
    await expect_problem(
        await office.node.post(path, {"requests": shown}, office.admin), 412, "revision-changed"
    )
    shown = await shown_requests(office)
    assert len((await office.post(path, {"requests": shown}))["items"]) == len(shown) > 1
    assert (await office.post(path, {"requests": shown}))["items"] == []


async def test_shown_revisions_are_ignored_while_the_rules_are_held_at_version_12(office):
    booking = await ask_for_change(office)
    office.node.replica.state.version = 12
    (shown,) = await shown_requests(office)
    await office.post(f"{booking}/move", {"slots": 3}, office.alice)
    assert (await expect_ok(await answer_as_shown(office, "approve", shown)))["status"] == "confirmed"
