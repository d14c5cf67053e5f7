"""Shared helpers for the tests of personal invitations."""

from __future__ import annotations

from typing import Any

from tests.api.conftest import PASSWORD, Node

IMPORT, INVITE, USERS = "/api/v1/admin/import", "/api/v1/admin/invitations/people", "/api/v1/admin/users"
CHECK, ACCEPT, LOGIN = "/api/v1/auth/invitation/check", "/api/v1/auth/invitation/accept", "/api/v1/auth/login"
STAFF = (
    "First name,Last name,Email,Team\n"
    "Ada,Lovelace,Ada.Lovelace@example.com,Research\n"
    "Олег,Титов,oleg@example.com,Отдел продаж\n"
    "Jo,March,jo@example.com,research\n"
)
ADA = "ada.lovelace@example.com"


async def post(node: Node, path: str, body: dict[str, Any], token: str | None = None, **headers: str) -> Any:
    response = await node.post(path, body, token, **headers)
    assert response.status == 200, await response.text()
    return await response.json()


async def import_people(node: Node, admin: str, table: str = STAFF, query: str = "", **terms: Any) -> Any:
    return await post(node, IMPORT + query, {"what": "people", "csv": table, **terms}, admin)


async def people(node: Node, admin: str, query: str = "") -> dict[str, Any]:
    items = (await (await node.get(USERS + query, admin)).json())["items"]
    return {person["login"]: person for person in items if person["role"] != "admin"}


async def invite(node: Node, admin: str, **terms: Any) -> dict[str, Any]:
    return {item["login"]: item for item in (await post(node, INVITE, terms, admin))["items"]}


async def ada_joins(node: Node, admin: str) -> None:
    await import_people(node, admin)
    code = (await invite(node, admin))["ada.lovelace"]["code"]
    await post(node, ACCEPT, {"code": code, "password": PASSWORD})


async def log_in(node: Node, name: str, password: str = PASSWORD) -> str | int:
    """Log in and return the authenticated account's login, or the HTTP status on failure."""
    response = await node.post(LOGIN, {"login": name, "password": password})
    if response.status != 200:
        return response.status
    me = await node.get("/api/v1/me", (await response.json())["access_token"])
    return str((await me.json())["login"])
