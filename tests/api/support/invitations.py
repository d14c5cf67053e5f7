"""Imports three people, invites them personally, and lets them join."""

from typing import Any

from tests.api.conftest import PASSWORD, Node
from tests.api.support.paths import ACCEPT_INVITATION, IMPORT, INVITE_PEOPLE, LOGIN, USERS
from tests.api.support.responses import post_ok

STAFF = (
    "First name,Last name,Email,Team\n"
    "Ada,Lovelace,Ada.Lovelace@example.com,Research\n"
    "Олег,Титов,oleg@example.com,Отдел продаж\n"
    "Jo,March,jo@example.com,research\n"
)
ADA = "ada.lovelace@example.com"


async def import_people(node: Node, admin: str, table: str = STAFF, query: str = "", **terms: Any) -> Any:
    return await post_ok(node, IMPORT + query, {"what": "people", "csv": table, **terms}, admin)


async def people_by_login(node: Node, admin: str, query: str = "") -> dict[str, Any]:
    items = (await (await node.get(USERS + query, admin)).json())["items"]
    return {person["login"]: person for person in items if person["role"] != "admin"}


async def invite_people(node: Node, admin: str, **terms: Any) -> dict[str, Any]:
    return {item["login"]: item for item in (await post_ok(node, INVITE_PEOPLE, terms, admin))["items"]}


async def ada_joins(node: Node, admin: str) -> None:
    await import_people(node, admin)
    code = (await invite_people(node, admin))["ada.lovelace"]["code"]
    await post_ok(node, ACCEPT_INVITATION, {"code": code, "password": PASSWORD})


async def try_log_in(node: Node, name: str, password: str = PASSWORD) -> str | int:
    """Log in and return the authenticated account's login, or the HTTP status on failure."""
    response = await node.post(LOGIN, {"login": name, "password": password})
    if response.status != 200:
        return response.status
    me = await node.get("/api/v1/me", (await response.json())["access_token"])
    return str((await me.json())["login"])
