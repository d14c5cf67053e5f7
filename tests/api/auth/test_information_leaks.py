"""Secrets, hidden seats and logins are revealed only to authorized callers."""

import json
from dataclasses import replace
from datetime import datetime

import pytest

from deskraft.api.app import SERVICES
from deskraft.node.config.cluster_file import Bootstrap
from deskraft.node.storage.restored_access import access_in
from deskraft.statemachine.accounts.registration.model import RegistrationRule, SeedRegistration
from deskraft.statemachine.accounts.revocation.model import Cause
from deskraft.statemachine.accounts.revocation.rules import revoke_all
from deskraft.statemachine.delivery.notifications.model import ColleagueBooked
from tests.api.conftest import PASSWORD, Node, expect_problem
from tests.api.support.accounts import change_settings, id_of, registration_options, scoped_token
from tests.api.support.bookings import TOMORROW, post_booking
from tests.api.support.events import all_events, batched_events, listen
from tests.api.support.paths import GROUPS, HQ, INVITATIONS, REGISTER, WEBHOOKS
from tests.api.support.responses import expect_ok
from tests.api.support.second_factors import enrol_app, next_code
from tests.api.support.spaces import reserve_attic

KIOSKS, ME = "/api/v1/spaces/hq/kiosks", "/api/v1/me"


async def first(node, path, token):
    return (await expect_ok(await node.get(path, token)))["items"][0]


async def promoted(node):
    await node.post(f"/api/v1/admin/users/{await node.register('alice')}/promote", {}, await node.admin())
    return (await node.tokens("alice"))["access_token"]


async def test_invitation_codes_and_chat_urls_are_masked_until_reauthentication(webhook_node: Node) -> None:
    node, url = webhook_node, "http://127.0.0.1:9/services/secret"
    alice = await enrol_app(node, await promoted(node))
    token = await scoped_token(node, alice.token, "admin:people", "admin:events")
    code = (await expect_ok(await node.post(INVITATIONS, {"role": "admin"}, alice.token), 201))["code"]
    hook = await expect_ok(await node.post(WEBHOOKS, {"url": url, "chat": "slack"}, token), 201)
    assert code and hook["url"] == url

    async def read(caller):
        invitation = await first(node, INVITATIONS, caller)
        assert (invitation["url"] is None) == (invitation["code"] is None)
        urls = {(await first(node, path, caller))["url"] for path in (WEBHOOKS, "/api/v1/admin/sinks")}
        return invitation["code"], *urls

    masked = "http://127.0.0.1:9/…"
    assert await read(token) == (None, masked)
    assert (await expect_ok(await node.patch(f"{WEBHOOKS}/{hook['id']}", {"url": masked}, token)))[
        "url"
    ] == masked
    node.replica.advance(301)
    assert await read(alice.token) == (None, masked)
    assert (await node.post("/api/v1/auth/step-up", {"code": next_code(node, alice.secret)}, alice.token)).ok
    assert await read(alice.token) == (code, url)


async def test_kiosk_key_is_shown_only_to_users_allowed_to_create_it(node: Node) -> None:
    admin, clerk = await node.admin(), await node.user()
    staff = f"/api/v1/admin/users/{await id_of(node, clerk)}/staff"
    assert (await node.post(staff, {"staff_of": ["hq"]}, admin)).ok
    for initials in (False, True):
        await expect_ok(await node.post(KIOSKS, {"name": "Lobby", "initials": initials}, admin), 201)
    reader = await scoped_token(node, clerk, "bookings:read")
    for caller, shown in ((admin, [True, True]), (clerk, [True, False]), (reader, [False, False])):
        items = (await expect_ok(await node.get(KIOSKS, caller)))["items"]
        assert [bool(each["key"] or each["link"]) for each in items] == shown


async def test_hidden_seat_is_omitted_from_all_routes_for_outsiders(node: Node) -> None:
    alice, bob = await node.user(), await node.user("bobby")
    await node.put(f"{ME}/favourites", {"seats": [{"space_id": "hq", "seat_id": "A1"}]}, bob)
    feed = await expect_ok(await node.post(f"{ME}/calendars", {"space_id": "hq", "seat_id": "A1"}, bob), 201)
    admin = await reserve_attic(node, hidden=True)
    await node.post(f"{GROUPS}/founders/members", {"add": [await id_of(node, alice)]}, admin)
    await node.put(f"{ME}/visibility", {"shown_to": "everybody"}, admin)
    streams = [await listen(node, each, "?type=deskraft.seat.state") for each in (alice, bob, None)]
    await expect_ok(await post_booking(node, admin), 201)
    await expect_ok(
        await post_booking(node, admin, seat_id="A2", starts_at=f"{TOMORROW}T15:00:00+03:00"), 201
    )
    assert [(await each.event())["subject"][-2:] for each in streams] == ["A1", "A2", "A2"]
    await expect_ok(await node.patch(HQ, {"name": "Office"}, admin))
    for caller, seen in ((alice, True), (bob, False), (None, False)):
        text = json.dumps(await all_events(node, caller))
        assert ("A1" in text, "attic" in text, "A2" in text) == (seen, seen, True)
        for path in (f"seats/A1/day?date={TOMORROW}", "qr?seat_id=A1"):
            assert (await node.get(f"/api/v1/spaces/hq/{path}", caller)).status == (200 if seen else 404)
        if caller:
            people = await node.get(f"/api/v1/spaces/hq/people?date={TOMORROW}", caller)
            assert ("A1" in await people.text()) == seen
    assert (await expect_ok(await node.get(f"{ME}/favourites", bob)))["items"] == []
    calendar = await (await node.get(feed["path"])).text()
    assert "A1" not in calendar and "VEVENT" not in calendar
    answer = await node.post(f"{ME}/calendars", {"space_id": "hq", "seat_id": "A1"}, bob)
    await expect_problem(answer, 422, "unknown-seat")


@pytest.mark.parametrize("registration", ["closed", "invitation"])
async def test_regular_user_cannot_enumerate_usernames(node: Node, registration: str) -> None:
    alice, bob = await node.user(), await node.user("bobby")
    await change_settings(node, await node.admin(), registration=registration)
    for path in (f"{ME}/deputies", f"{ME}/colleagues"):
        for more in (lambda _: [], lambda login: [login], lambda _: ["alice"]):
            answers = [await node.put(path, {"logins": [x, *more(x)]}, alice) for x in ("bobby", "nobody")]
            known, unknown = [await expect_problem(each, 404, "user-not-found") for each in answers]
            assert known.get("detail") == unknown.get("detail")
    # Alice can keep Bob as her deputy after Bob hides his profile again.
    for shown_to in ("everybody", "nobody"):
        await node.put(f"{ME}/visibility", {"shown_to": shown_to}, bob)
        assert (await node.put(f"{ME}/deputies", {"logins": ["bobby"]}, alice)).status == 204


async def test_user_following_colleague_is_not_notified_of_their_booking_on_hidden_seat(node: Node) -> None:
    alice, bob = await node.user(), await node.user("bobby")
    admin = await reserve_attic(node, hidden=True)
    await node.post(f"{GROUPS}/founders/members", {"add": [await id_of(node, alice)]}, admin)
    await node.put(f"{ME}/visibility", {"shown_to": "everybody"}, admin)
    for follower in (alice, bob):
        assert (await node.put(f"{ME}/colleagues", {"logins": ["admin"]}, follower)).ok
    await expect_ok(await post_booking(node, admin), 201)
    await batched_events(node, alice, "colleague-booked")
    events = [each for _, _, each in node.replica.state.feed.after((0, 0), 1_000)]
    assert [each.user_id for each in events if isinstance(each, ColleagueBooked)] == [
        await id_of(node, alice)
    ]


async def test_backup_restore_lists_who_has_access_and_can_revoke_calendar_and_kiosk_urls(node: Node) -> None:
    admin, clerk = await node.admin(), await node.user()
    await node.post(f"/api/v1/admin/users/{await id_of(node, clerk)}/staff", {"staff_of": ["hq"]}, admin)
    feed = await expect_ok(await node.post(f"{ME}/calendars", {"space_id": "hq", "names": True}, clerk), 201)
    key = (await expect_ok(await node.post(KIOSKS, {"name": "Lobby"}, clerk), 201))["key"]
    lines = list(access_in(node.replica.state).lines(revoked=False))
    assert lines[1:8:2] == ["  admin", "  alice: hq", "  alice: hq, with names", "  Lobby: hq"]
    assert "--keep-access" in lines[-1]
    revoke_all(node.replica.state, Cause.REVOKE_ACCESS)
    assert [(await node.get(path)).status for path in (feed["path"], f"/api/v1/kiosks/{key}")] == [404, 404]


async def test_registration_mode_from_config_applies_at_once_and_is_stored_only_once(node: Node) -> None:
    services, rule = node.client.app[SERVICES], RegistrationRule("invitation")
    services.config = replace(services.config, bootstrap=Bootstrap("admin", "X", (), registration=rule))
    body = {"login": "alice", "password": PASSWORD}
    await expect_problem(await node.post(REGISTER, body), 403, "registration-closed")
    terms = {"scope": "x", "key": None, "fingerprint": b"", "session_id": "", "timeout_seconds": 1.0}
    assert (await node.replica.execute(SeedRegistration(rule), **terms)).ok
    await expect_problem(await node.post(REGISTER, body), 403, "invitation-needed")
    await change_settings(node, await node.admin(), registration="open")
    assert (await node.replica.execute(SeedRegistration(rule), **terms)).ok
    assert await registration_options(node) == ("open", False)
    assert (await node.post(REGISTER, body)).status == 201


@pytest.mark.slow
async def test_diagnostics_list_spaces_without_booking_limits_if_registration_is_open(node: Node) -> None:
    async def unlimited():
        return (await expect_ok(await node.get("/api/v1/cluster/diagnosis")))["unlimited_spaces"]

    admin = await node.admin()
    before = await unlimited()
    assert before[:2] == ["hq", "berlin"]
    await expect_ok(await node.patch(HQ, {"policy": {"live_bookings": 5}}, admin))
    assert await unlimited() == before[1:]
    await change_settings(node, admin, registration="invitation")
    assert await unlimited() == []


@pytest.mark.slow
async def test_hidden_seat_gets_same_error_as_unknown_seat(node: Node) -> None:
    admin, bob = await reserve_attic(node, hidden=True), await node.user("bobby")
    own = await expect_ok(await post_booking(node, bob, seat_id="A2"), 201)
    await expect_ok(await post_booking(node, admin), 201)

    async def responses(seat_id, time):
        wish = {"space_id": "hq", "seat_id": seat_id, "starts_at": time}
        requests = (
            ("/api/v1/bookings", wish),
            ("/api/v1/bookings", wish | {"attendees": [{"name": "Vera"}]}),
            ("/api/v1/waitlist", wish),
            ("/api/v1/bookings/basket", {"items": [wish]}),
            (f"/api/v1/bookings/{own['id']}/move", {"seat_id": seat_id, "starts_at": time}),
            ("/book", {"seat": seat_id, "date": time[:10], "time": time[11:16]}),
        )
        found = [await node.post(path, body, bob) for path, body in requests]
        found.append(
            await node.put(f"{ME}/favourites", {"seats": [{"space_id": "hq", "seat_id": seat_id}]}, bob)
        )
        problems = [await expect_problem(each, 422, "unknown-seat") for each in found]
        return [(each.get("detail"), each.get("errors"), sorted(each)) for each in problems]

    for time in (
        own["starts_at"],
        f"{TOMORROW}T15:00:00+03:00",
        f"{TOMORROW}T03:00:00+03:00",
        "2026-01-05T10:00:00+03:00",
    ):
        assert await responses("A1", time) == await responses("Z9", time)


async def test_booking_hidden_seat_returns_reserved_error_only_to_caller_who_can_see_it(node: Node) -> None:
    admin, bob = await reserve_attic(node, hidden=True), await node.user("bobby")
    bob_id = await id_of(node, bob)
    seated = await expect_ok(await post_booking(node, admin, user_id=bob_id, slots=2), 201)
    move = f"/api/v1/bookings/{seated['id']}/move"
    await expect_problem(await node.post(move, {"slots": 3}, bob), 409, "reserved")
    await expect_ok(await node.post(move, {"slots": 1}, bob))
    wish = {"space_id": "hq", "seat_id": "A1", "starts_at": f"{TOMORROW}T15:00:00+03:00", "user_id": bob_id}
    await expect_problem(await node.post("/api/v1/waitlist", wish, admin), 409, "reserved")


async def test_hidden_seat_whose_group_reservation_lapsed_is_bookable_by_all_but_not_suggested(
    node: Node,
) -> None:
    admin, bob = await reserve_attic(node, hidden=True, release_minutes=10_080), await node.user("bobby")
    taken = await expect_ok(await post_booking(node, admin, seat_id="A2"), 201)
    start_ms = datetime.fromisoformat(taken["starts_at"]).timestamp() * 1000
    # Advance to 30 minutes before the booking, which is inside the preceding slot.
    node.replica.advance((start_ms - node.replica.now_ms()) / 1000 - 1_800)
    alice, bob = await node.user(), (await node.tokens("bobby"))["access_token"]
    await node.post(f"{GROUPS}/founders/members", {"add": [await id_of(node, alice)]}, await node.admin())
    for caller, seen in ((alice, True), (bob, False)):
        day = await expect_ok(await node.get(f"/api/v1/spaces/hq/availability?date={TOMORROW}", caller))
        suggested = await expect_ok(
            await node.get(f"/api/v1/suggestions?date={TOMORROW}&time=15:00&space_id=hq", caller)
        )
        refused = await expect_problem(await post_booking(node, caller, seat_id="A2"), 409, "seat-taken")
        for part in (day["seats"], day["running"], suggested, refused["alternatives"]):
            assert ('"A1"' in json.dumps(part)) == seen
    await expect_ok(await post_booking(node, bob), 201)


async def test_hidden_seat_qr_code_is_public_only_through_its_kiosk(node: Node) -> None:
    admin, path = await reserve_attic(node, hidden=True), "/api/v1/spaces/hq/qr?seat_id=A1"
    key = (await expect_ok(await node.post(KIOSKS, {"name": "Door", "seat_id": "A1"}, admin), 201))["key"]
    await expect_problem(await node.get(path), 404, "not-found")
    shown = await expect_ok(await node.get(f"/api/v1/kiosks/{key}"))
    assert shown["code"] == await expect_ok(await node.get(path, admin))


async def test_staff_invitation_is_hidden_from_api_tokens_and_revoked_if_creator_is_demoted(
    node: Node,
) -> None:
    admin, alice = await node.admin(), await promoted(node)
    token = await scoped_token(node, alice, "admin:people")
    code = (await expect_ok(await node.post(INVITATIONS, {"staff_of": ["hq"]}, alice), 201))["code"]
    assert (await first(node, INVITATIONS, token))["code"] is None
    assert (await node.post(f"/api/v1/admin/users/{await id_of(node, alice)}/demote", {}, admin)).ok
    assert not (await node.post(REGISTER, {"login": "clerk", "password": PASSWORD, "invitation": code})).ok


async def test_invitation_grants_no_staff_role_in_recreated_space(node: Node) -> None:
    admin, spaces = await node.admin(), "/api/v1/admin/spaces"
    space = {
        "id": "annex",
        "name": "Annex",
        "timezone": "UTC",
        "opens": "08:00",
        "closes": "20:00",
        "slot_minutes": 60,
        "seats": [{"id": "N1"}],
    }
    await expect_ok(await node.post(spaces, space, admin), 201)
    code = (await expect_ok(await node.post(INVITATIONS, {"staff_of": ["annex", "hq"]}, admin), 201))["code"]
    assert (await node.delete(f"{spaces}/annex", admin)).ok
    await expect_ok(await node.post(spaces, space, admin), 201)
    await expect_ok(
        await node.post(REGISTER, {"login": "clerk", "password": PASSWORD, "invitation": code}), 201
    )
    assert (await expect_ok(await node.get(ME, (await node.tokens("clerk"))["access_token"])))[
        "staff_of"
    ] == ["hq"]


async def test_chunked_picture_upload_requires_admin_spaces_token_scope(node: Node) -> None:
    for scope, status in (("admin:spaces", 200), ("admin:cluster", 403)):
        token = await scoped_token(node, await node.admin(), scope)
        assert (await node.post("/api/v1/admin/picture-parts", {"content": "UE5H"}, token)).status == status
