"""Tests for a user's email notification settings over HTTP, and for the code that confirms an address."""

from typing import Any

import pytest

from deskraft.node.delivery.mail.address_confirmation import AddressCodes
from deskraft.statemachine.limits import MAX_ADDRESSES_PER_DAY, MAX_REMIND_MINUTES
from tests.api.conftest import SECRET, Node, expect_problem

ME = "/api/v1/me/notifications"
ANN = "ann@example.com"
KINDS = ["confirmed", "moved", "cancelled", "released", "affected", "promoted"]


def body(address: str | None = ANN, **others: Any) -> dict[str, Any]:
    return {"address": address, "language": "ru", **others}


async def person(node: Node, login: str = "alice") -> tuple[str, str]:
    """Register a user and return the user's id and access token."""
    user_id = await node.register(login)
    return user_id, str((await node.tokens(login))["access_token"])


async def read_settings(node: Node, token: str) -> dict[str, Any]:
    answer = await node.get(ME, token)
    assert answer.status == 200, await answer.text()
    view: dict[str, Any] = await answer.json()
    return view


async def test_new_user_has_default_settings_and_no_address(node: Node) -> None:
    _, token = await person(node)
    assert await read_settings(node, token) == {
        "address": None,
        "confirmed": False,
        "language": "en",
        "kinds": KINDS,
        "remind_minutes": 0,
        "available": False,
        "monthly_report": False,
        "kept_address": None,
        "paused": None,
    }
    await expect_problem(await node.get(ME), 401, "unauthenticated")
    await expect_problem(await node.put(ME, body()), 401, "unauthenticated")


async def test_email_address_confirmed_by_code_stays_confirmed_until_it_changes(node: Node) -> None:
    user_id, token = await person(node)
    answer = await node.put(ME, body(kinds=["cancelled", "promoted"], remind_minutes=60), token)
    assert answer.status == 200, await answer.text()
    expected = {
        "address": ANN,
        "confirmed": False,
        "language": "ru",
        "kinds": ["cancelled", "promoted"],
        "remind_minutes": 60,
        "available": False,
        "monthly_report": False,
        "kept_address": None,
        "paused": None,
    }
    assert await answer.json() == expected == await read_settings(node, token)
    await expect_problem(await node.post(f"{ME}/confirm", {"code": "00000-00000"}, token), 422, "wrong-code")
    code = AddressCodes(SECRET).code(user_id, ANN)
    # The second request confirms an already confirmed address.
    for given in (code, code.lower().replace("-", "")):
        confirmed = await node.post(f"{ME}/confirm", {"code": given}, token)
        assert confirmed.status == 200, await confirmed.text()
        assert await confirmed.json() == {**expected, "confirmed": True} == await read_settings(node, token)
    kept = await node.put(ME, body(kinds=[]), token)
    assert (await kept.json())["confirmed"], "the same address stays confirmed"
    moved = await node.put(ME, body("ann@example.org"), token)
    assert not (await moved.json())["confirmed"]
    await expect_problem(await node.post(f"{ME}/confirm", {"code": code}, token), 422, "wrong-code")
    gone = await node.put(ME, body(None), token)
    assert [(await gone.json())[name] for name in ("address", "kept_address")] == [None, ANN]
    forgotten = await node.put(ME, {**body(None), "delete_address": True}, token)
    assert (await forgotten.json())["kept_address"] is None
    await expect_problem(await node.post(f"{ME}/confirm", {"code": code}, token), 404, "not-found")


async def test_confirmation_code_of_another_user_is_rejected(node: Node) -> None:
    user_id, token = await person(node)
    _, other = await person(node, "bob")
    for each in (token, other):
        assert (await node.put(ME, body(), each)).status == 200
    code = AddressCodes(SECRET).code(user_id, ANN)
    await expect_problem(await node.post(f"{ME}/confirm", {"code": code}, other), 422, "wrong-code")


async def test_address_changes_are_limited_per_day(node: Node) -> None:
    _, token = await person(node)
    for number in range(MAX_ADDRESSES_PER_DAY):
        assert (await node.put(ME, body(f"victim{number}@example.com"), token)).status == 200
    await expect_problem(await node.put(ME, body("one.more@example.com"), token), 429, "too-many-addresses")
    assert (await read_settings(node, token))["address"] == f"victim{MAX_ADDRESSES_PER_DAY - 1}@example.com"
    node.replica.advance(86_400)
    token = str((await node.tokens("alice"))["access_token"])
    assert (await node.put(ME, body("one.more@example.com"), token)).status == 200


async def test_idempotent_retries_count_once_toward_daily_limit_on_email_address_changes(node: Node) -> None:
    _, token = await person(node)
    for _ in range(MAX_ADDRESSES_PER_DAY + 2):
        assert (await node.put(ME, body(), token, **{"Idempotency-Key": "k1"})).status == 200


@pytest.mark.parametrize(
    ("given", "pointer"),
    [
        (body("ann"), "/address"),
        (body("ann@example.com\r\nBcc: eve@example.com"), "/address"),
        (body(""), "/address"),
        (body("a" * 300 + "@example.com"), "/address"),
        (body(kinds=["confirmed", "confirmed"]), "/kinds"),
        (body(kinds=["everything"]), "/kinds/0"),
        (body(remind_minutes=MAX_REMIND_MINUTES + 1), "/remind_minutes"),
        (body(remind_minutes=-1), "/remind_minutes"),
        ({"address": None, "language": "de"}, "/language"),
        ({"language": "ru"}, "/address"),
        (body(more=1), "/more"),
    ],
)
async def test_invalid_notification_settings_are_rejected(
    node: Node, given: dict[str, Any], pointer: str
) -> None:
    _, token = await person(node)
    problem = await expect_problem(await node.put(ME, given, token), 422, "invalid-body")
    assert [each["pointer"] for each in problem["errors"]] == [pointer]


async def test_notification_settings_are_exported_and_erased_with_account(node: Node) -> None:
    user_id, token = await person(node)
    await node.put(ME, body(), token)
    export = await (await node.get("/api/v1/me/export", token)).json()
    assert export["notifications"] == await read_settings(node, token)
    erased = await node.client.delete(
        "/api/v1/me", json={"password": "correct horse"}, headers={"Authorization": f"Bearer {token}"}
    )
    assert erased.status == 204, await erased.text()
    assert user_id not in node.replica.state.notifications.settings
    assert ANN.encode() not in b"".join(node.replica.state.freeze().chunks())
