"""Creates members, staff, deputies and their tokens through the API, and changes an account's settings."""

from typing import Any

from aiohttp import ClientResponse
from joserfc import jwk
from joserfc import jwt as jose

from deskraft.api.app import SERVICES
from deskraft.api.sample_texts import SAMPLE_CUSTOMER, SAMPLE_GROUP, SAMPLE_LOGIN
from deskraft.statemachine.accounts.password_recovery.model import AskReset
from deskraft.statemachine.delivery.notifications.model import ConfirmAddress
from deskraft.statemachine.limits import ADDRESS_TRUSTED_AFTER_MS
from tests.api.conftest import PASSWORD, Node
from tests.api.support.paths import AUTH_OPTIONS, ME, SETTINGS, TOKENS, USERS, VISIBILITY
from tests.api.support.responses import expect_success

NEW_PASSWORD = "a quite different phrase"


async def id_of(node: Node, token: str) -> str:
    return str((await (await node.get("/api/v1/me", token)).json())["id"])


async def register_and_log_in(node: Node, login: str, **more):
    answer = await node.post("/api/v1/auth/register", {"login": login, "password": PASSWORD, **more})
    assert answer.status == 201, await answer.text()
    return (await node.tokens(login))["access_token"]


async def create_clerk(node: Node, *spaces: str, login: str = "clerk") -> str:
    """Create a staff user for the given spaces ("hq" by default) and return the user's access token."""
    token = await node.user(login)
    path = f"/api/v1/admin/users/{await id_of(node, token)}/staff"
    answer = await node.post(path, {"staff_of": list(spaces or ("hq",))}, await node.admin())
    assert answer.status == 204, await answer.text()
    return token


async def create_bot(node: Node, *spaces: str, login: str = "chatbot", as_deputy: bool = True) -> str:
    """Create a service account that is staff of the spaces ("hq" by default), and return its access token."""
    admin, services = await node.admin(), "/api/v1/admin/service-accounts"
    bot = await expect_success(await node.post(services, {"login": login, "as_deputy": as_deputy}, admin))
    assert (await node.post(f"{USERS}/{bot['id']}/staff", {"staff_of": list(spaces or ("hq",))}, admin)).ok
    access = {"name": "Bot", "scopes": ["bookings:read", "bookings:write"]}
    made = await expect_success(await node.post(f"{services}/{bot['id']}/tokens", access, admin))
    return str(made["token"])


async def create_staff_or_deputy(node: Node, kind: str, alice: str) -> str:
    """Return the token of somebody who may act for Alice: a clerk, or her deputy Bob."""
    if kind == "staff":
        return await create_clerk(node)
    bob = await node.user("bob")
    assert (await node.put("/api/v1/me/deputies", {"logins": ["bob"]}, alice)).status == 204
    return bob


async def create_admin_alice(node: Node) -> str:
    assert (await node.post(f"{USERS}/{await node.register('alice')}/promote", {}, await node.admin())).ok
    return str((await node.tokens("alice"))["access_token"])


async def add_sample_member(node: Node) -> str:
    """Create the sample member and the sample group, and return the member's id."""
    admin, user_id = await node.admin(), await node.register(SAMPLE_LOGIN)
    assert (await node.post("/api/v1/admin/groups", {"id": SAMPLE_GROUP, "name": "Sample people"}, admin)).ok
    assert (await node.post(f"/api/v1/admin/groups/{SAMPLE_GROUP}/members", {"add": [user_id]}, admin)).ok
    return user_id


async def add_sample_customer(node: Node) -> None:
    """Import the sample customer, who has no password."""
    table = {"what": "people", "csv": f"login\n{SAMPLE_CUSTOMER}"}
    assert (await node.post("/api/v1/admin/import", table, await node.admin())).ok


async def erase_account(node: Node, token: str, password: str = PASSWORD, **headers: str) -> ClientResponse:
    named = {"Authorization": f"Bearer {token}", **{name.replace("_", "-"): v for name, v in headers.items()}}
    return await node.client.delete(ME, json={"password": password}, headers=named)


async def create_token(node: Node, token: str, *scopes: str, **more: Any) -> dict[str, Any]:
    """Create a personal access token, and return the whole response. `scoped_token` returns only the token."""
    answer = await node.post(TOKENS, {"name": "Lights", "scopes": list(scopes), **more}, token)
    assert answer.status == 201, await answer.text()
    made: dict[str, Any] = await answer.json()
    return made


async def scoped_token(node: Node, token: str, *scopes: str) -> str:
    return str(
        (await expect_success(await node.post(f"{ME}/tokens", {"name": "job", "scopes": scopes}, token)))[
            "token"
        ]
    )


def client_credentials_form(made: dict[str, Any]) -> dict[str, str]:
    return {"grant_type": "client_credentials", "client_id": made["id"], "client_secret": made["token"]}


def verified_claims(token: str, keys: Any) -> dict[str, Any]:
    return jose.decode(token, jwk.KeySet.import_key_set(keys), ["EdDSA"]).claims


async def change_settings(node: Node, admin: str, **wanted: Any) -> None:
    answer = await node.patch(SETTINGS, wanted, admin)
    assert answer.status == 200, await answer.text()
    body = await answer.json()
    assert {name: body[name] for name in wanted} == wanted
    assert await (await node.get(SETTINGS, admin)).json() == body


async def registration_options(node: Node) -> tuple[str, bool]:
    body = await (await node.get(AUTH_OPTIONS)).json()
    return body["registration"], body["invitation_by_mail"]


async def register_with_trusted_address(node: Node, login: str = "alice") -> None:
    """Register a user whose email address has been confirmed long enough to receive reset links."""
    token = await node.user(login)
    address = f"{login}@example.org"
    assert (
        await node.put("/api/v1/me/notifications", {"address": address, "language": "en"}, token)
    ).status == 200
    user = node.replica.state.user_by_login_key(login)
    assert user is not None
    code = node.client.app[SERVICES].address_codes.code(user.id, address)
    assert (await node.post("/api/v1/me/notifications/confirm", {"code": code}, token)).status == 200
    assert isinstance(node.replica.commands[-1], ConfirmAddress)
    node.replica.advance(ADDRESS_TRUSTED_AFTER_MS / 1000)


def mailed_reset_code(node: Node) -> str:
    """Return the reset code that is mailed for the latest reset request."""
    command = node.replica.commands[-1]
    assert isinstance(command, AskReset)
    code: str = node.client.app[SERVICES].reset_secrets.new(command.reset_id)
    return code


async def show_to(node: Node, token: str, whom: str) -> None:
    answer = await node.put(VISIBILITY, {"shown_to": whom}, token)
    assert answer.status == 204, await answer.text()
    assert await (await node.get(VISIBILITY, token)).json() == {"shown_to": whom}
