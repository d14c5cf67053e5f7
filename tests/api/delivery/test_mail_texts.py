"""Tests for custom mail texts set by an administrator: validation, preview, use and reset."""

from typing import Any, get_args

import pytest

from deskraft.node.delivery.localization import Reader
from deskraft.node.delivery.mail.content import about
from deskraft.node.delivery.mail.templates import filled, validate_template
from deskraft.statemachine.booking.bookings.model import SeatBooked
from deskraft.statemachine.delivery.mail_texts.model import TextKind
from deskraft.statemachine.state import restore
from tests.api.conftest import Node, expect_problem

PATH = "/api/v1/admin/mail-texts"
OURS: dict[str, Any] = {"language": "en", "kind": "confirmed", "opening": "{usual} The door code is 4711."}


async def opening_of(node: Node, space: str, seat: str) -> tuple[str, str]:
    """Book the seat and return the subject and opening text of the confirmation mail."""
    token = await node.admin()
    body = {"space_id": space, "seat_id": seat, "starts_at": "2026-12-01T09:00:00Z"}
    made = await (await node.post("/api/v1/bookings", body, token)).json()
    state = node.replica.state
    email = about(SeatBooked(state.bookings.by_id[made["id"]], state.now_ms), state, Reader("en"))
    assert email is not None
    return email.subject, email.opening


async def test_space_mail_text_overrides_global_text_until_reset(node: Node) -> None:
    admin = await node.admin()
    assert (await node.put(PATH, OURS, admin)).status == 204
    own = {**OURS, "space_id": "hq", "subject": "See you at {space} {nothing", "opening": ""}
    await expect_problem(await node.put(PATH, own, admin), 422, "invalid-body")
    own["subject"] = "See you at {space}"
    assert (await node.put(PATH, own, admin)).status == 204
    assert await opening_of(node, "hq", "A1") == ("See you at Коворкинг", "Your desk is booked.")
    subject, opening = await opening_of(node, "york", "Y1")
    assert (
        subject.startswith("Booked: Desk Y1, New York")
        and opening == "Your desk is booked. The door code is 4711."
    )

    items = (await (await node.get(f"{PATH}?space_id=hq", admin)).json())["items"]
    assert len(items) == 20
    (mine,) = [each for each in items if each["subject"]]
    assert (mine["language"], mine["kind"], mine["subject"]) == ("en", "confirmed", "See you at {space}")
    assert mine["usual_subject"] == "Booked: {seat}, {space} · {when}"
    assert not any("{" in each["usual_opening"] for each in items), "each can be copied"
    state = node.replica.state
    assert restore(state.freeze().chunks()).checksum() == state.checksum()

    assert (await node.put(PATH, {**own, "subject": ""}, admin)).status == 204
    assert (await opening_of(node, "hq", "A2"))[1].endswith("4711.")
    acts = [
        (each.what, each.subject, each.detail) for each in state.audit if each.what.startswith("mail-text")
    ]
    assert acts == [
        ("mail-text-set", "", "confirmed, en"),
        ("mail-text-set", "hq", "confirmed, en"),
        ("mail-text-reset", "hq", "confirmed, en"),
    ]


async def test_mail_text_preview_renders_without_saving(node: Node) -> None:
    admin = await node.admin()
    for kind in get_args(TextKind):
        body = {
            "language": "ru",
            "kind": kind,
            "subject": "{seat}",
            "opening": "{usual} <b>Ждём</b>",
            "space_id": "hq",
        }
        seen = await (await node.post(f"{PATH}/preview", body, admin)).json()
        assert seen["subject"] == "Desk A1"
        assert "<b>Ждём</b>" in seen["text"] and "&lt;b&gt;Ждём" in seen["html"]
        assert "{" not in seen["text"], kind
    assert not node.replica.state.notifications.texts


async def test_preview_for_a_space_shows_what_is_sent_with_its_line_breaks(node: Node) -> None:
    admin = await node.admin()
    assert (
        await node.put(PATH, OURS | {"opening": "{usual}\r\n\r\nThe  code is 4711."}, admin)
    ).status == 204
    opening = (await opening_of(node, "hq", "A1"))[1]
    assert opening == "Your desk is booked.\n\nThe code is 4711."
    seen = await (await node.post(f"{PATH}/preview", OURS | {"opening": "", "space_id": "hq"}, admin)).json()
    assert opening in seen["text"]
    assert "booked.<br><br>The code" in seen["html"]
    for words in ({"subject": "A\nBcc: b@example.org"}, {"opening": "A\n\u202eB"}):
        await expect_problem(await node.put(PATH, OURS | words, admin), 422, "invalid-body")


async def test_mail_texts_require_admin_and_valid_body(node: Node) -> None:
    token, admin = await node.user(), await node.admin()
    await expect_problem(await node.get(PATH, token), 403, "forbidden")
    await expect_problem(await node.put(PATH, OURS, token), 403, "forbidden")
    await expect_problem(await node.post(f"{PATH}/preview", OURS, token), 403, "forbidden")
    await expect_problem(await node.put(PATH, {**OURS, "space_id": "moon"}, admin), 422, "unknown-space")
    await expect_problem(await node.put(PATH, {**OURS, "opening": "x" * 1_001}, admin), 422, "invalid-body")


@pytest.mark.parametrize(
    "template", ["{login}", "{seat", "seat}", "{seat.id}", "{{seat}}", "{seat!r}", "{0}", "{}"]
)
def test_invalid_template_placeholder_is_rejected(template: str) -> None:
    assert validate_template(template)


def test_substituted_values_are_not_expanded_again() -> None:
    """A seat whose name looks like a placeholder is inserted literally."""
    assert validate_template("{seat}, {space}: {when} {reason} {usual}") is None
    assert filled("{seat} at {space} {reason}", {"seat": "{space}", "space": "HQ"}) == "{space} at HQ"
