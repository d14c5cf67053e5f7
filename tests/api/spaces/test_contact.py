"""A space's contact line appears wherever a member is sent to the front desk."""

from msgspec.structs import replace

from deskraft.statemachine.spaces.spaces.model import CreateSpace
from deskraft.statemachine.versions import needed
from scripts.tools.model.builders import new_space
from tests.api.conftest import expect_problem
from tests.api.support.bookings import PLACE
from tests.api.support.paths import BOOKINGS, HQ
from tests.api.support.responses import expect_ok
from tests.api.support.rooms import VERA, book_meeting

CONTACT = "<b>{x}</b> +7 495 000-00-00, desk@example.org, https://example.org/desk"


async def test_contact_is_public_and_survives_other_changes(node):
    admin, path = await node.admin(), "/api/v1/admin/spaces/loft"
    hours = {"timezone": "UTC", "opens": "08:00", "closes": "20:00", "slot_minutes": 60}
    body = {"name": "Loft", "contact": f" {CONTACT} ", "seats": [{"id": "L1"}], **hours}
    await expect_ok(await node.post("/api/v1/admin/spaces", body, admin), 201)
    await expect_ok(await node.patch(path, {"name": "Attic"}, admin))
    await expect_ok(await node.patch(f"{path}/seats/L1", {"zone": "quiet"}, admin))
    for text in ("two\nlines", "x" * 201):
        await expect_problem(await node.patch(path, {"contact": text}, admin), 422, "invalid-body")
    assert (await expect_ok(await node.get("/api/v1/spaces/loft")))["contact"] == CONTACT
    await expect_ok(await node.patch(path, {"contact": ""}, admin))
    assert (await expect_ok(await node.get("/api/v1/spaces/loft")))["contact"] == ""


def test_only_a_contact_needs_version_8():
    assert needed(CreateSpace(new_space()), 7) == 7
    assert needed(CreateSpace(replace(new_space(), contact=CONTACT)), 7) == 8


async def test_refusals_name_the_front_desk_of_their_own_space(room_office):
    node, booking = room_office.node, await room_office.book("A2", 15)
    await expect_ok(await node.post(f"{booking}/cancel", {}, room_office.admin))
    await expect_ok(
        await node.patch("/api/v1/admin/spaces/berlin", {"contact": "Elsewhere"}, room_office.admin)
    )
    await room_office.set(policy={"passes_required": True})
    assert "contact" not in await room_office.refused("no-pass")
    await expect_ok(await node.patch(HQ, {"contact": CONTACT}, room_office.admin))
    for path, body, status, code in [
        (BOOKINGS, PLACE, 409, "no-pass"),
        (f"{BOOKINGS}/basket", {"items": [PLACE]}, 409, "no-pass"),
        ("/book", {"seat": "A3", "date": "2026-12-01", "time": "10:00"}, 409, "no-pass"),
        (f"{booking}/restore", {}, 403, "cancelled-by-staff"),
    ]:
        problem = await expect_problem(await node.post(path, body, room_office.alice), status, code)
        assert problem["contact"] == CONTACT
        assert problem["detail"].endswith(f". Front desk: {CONTACT}")
    assert "contact" not in await room_office.refused("closed", hour=3, status=422)


async def test_email_shows_the_contact_as_text(room_office, mails):
    await room_office.set(contact=CONTACT)
    await book_meeting(room_office)
    mail = (await mails())[VERA["email"]]
    assert f"Front desk: {CONTACT}\n" in mail.body("plain")
    assert "&lt;b&gt;{x}" in mail.body("html")
