"""The scopes of access tokens, and which of them include others."""

from typing import Literal

from deskraft.api.core.routing.required_scopes import ALWAYS, STAFF_LIST

Scope = Literal[
    "bookings:read",
    "bookings:write",
    "admin:spaces",
    "admin:people",
    "admin:staff-list",
    "admin:passes",
    "admin:reports",
    "admin:events",
    "admin:cluster",
    "admin:backup",
]
# Maps a scope to the wider scope that includes it.
PART_OF = {"admin:backup": "admin:cluster", "admin:passes": "admin:people", STAFF_LIST: "admin:people"}
# The scopes allowed for a token that is restricted to some spaces (see `token_spaces.py`).
BY_SPACE = frozenset({"bookings:read", "bookings:write", "admin:spaces", "admin:reports"})


def covers(scopes: tuple[str, ...], scope: str) -> bool:
    """Return whether `scopes` include `scope`, directly or through a wider scope."""
    return scope == ALWAYS or scope in scopes or PART_OF.get(scope) in scopes


def is_staff_list_only(scopes: tuple[str, ...]) -> bool:
    """Return whether the scopes allow staff lists, but nothing else about people."""
    return STAFF_LIST in scopes and PART_OF[STAFF_LIST] not in scopes
