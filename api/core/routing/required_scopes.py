"""The access token scope that each endpoint requires.

The first row that matches the path applies, so a new endpoint gets a scope automatically, and
session-only endpoints are never open to tokens. A test lists all endpoints with their scopes.
"""

from functools import cache

NEVER = "never"  # The endpoint requires a log-in session and accepts no access token.
ALWAYS = ""
# Imports people and invites members, and cannot make or take over an administrator.
STAFF_LIST = "admin:staff-list"

_BY_PATH: tuple[tuple[str, str], ...] = (
    ("/api/v1/me/favourites", "bookings"),
    ("/api/v1/me/visibility", "bookings"),
    ("/api/v1/me/directory", "bookings"),
    ("/api/v1/me/locale", "bookings"),
    ("/api/v1/me/week", "bookings"),
    ("/api/v1/me/passes", "bookings"),
    ("/api/v1/me/", NEVER),
    ("/api/v1/auth/", NEVER),
    ("/api/v1/admin/sso", NEVER),
    ("/api/v1/admin/service-accounts", NEVER),
    ("/api/v1/admin/factor-policy", NEVER),
    ("/api/v1/admin/end-sessions", NEVER),
    ("/api/v1/admin/users/{user_id}/reset-factors", NEVER),
    ("/api/v1/admin/spaces", "admin:spaces"),
    ("/api/v1/admin/picture-parts", "admin:spaces"),
    ("/api/v1/admin/holidays", "admin:spaces"),
    ("/api/v1/admin/users", "admin:people"),
    ("/api/v1/admin/groups", "admin:people"),
    ("/api/v1/admin/passes", "admin:passes"),
    ("/api/v1/admin/invitations/people", STAFF_LIST),
    ("/api/v1/admin/invitations", "admin:people"),
    ("/api/v1/admin/import", STAFF_LIST),
    ("/api/v1/admin/export", "admin:reports"),
    ("/api/v1/admin/reports", "admin:reports"),
    ("/api/v1/admin/audit", "admin:reports"),
    ("/api/v1/admin/security-log", "admin:events"),
    ("/api/v1/admin/webhooks", "admin:events"),
    ("/api/v1/admin/sinks", "admin:events"),
    ("/api/v1/admin/test-mail", "admin:events"),
    ("/api/v1/admin/", "admin:cluster"),
    ("/api/v1/cluster/backup", "admin:backup"),
    ("/api/v1/cluster", "admin:cluster"),
    ("/metrics", "admin:cluster"),
    ("/", "bookings"),
)


@cache
def scope_of(method: str, path: str) -> str:
    """Return the scope that the endpoint requires, NEVER (no token is accepted) or ALWAYS (any token is)."""
    if path in ("/api/v1/me", "/api/v1/outcome"):
        return ALWAYS if method == "GET" else NEVER
    if path == "/api/v1/me/deputies":
        return "bookings:read" if method == "GET" else NEVER
    required = next(scope for beginning, scope in _BY_PATH if path.startswith(beginning))
    return required if required != "bookings" else f"bookings:{'read' if method == 'GET' else 'write'}"
