"""The paths of the routes that several test modules call. A path that names a space names one of `conftest.SPACES`."""

from deskraft.api.app import API_ROUTES

AUTH = "/api/v1/auth"
REGISTER = "/api/v1/auth/register"
AUTH_OPTIONS = "/api/v1/auth/options"
REQUEST_INVITATION = "/api/v1/auth/invitation"
LOGIN = "/api/v1/auth/login"
CHECK_INVITATION = "/api/v1/auth/invitation/check"
ACCEPT_INVITATION = "/api/v1/auth/invitation/accept"
RESET = "/api/v1/auth/reset"
CONFIRM_RESET = "/api/v1/auth/reset/confirm"
SIGN_IN = "/api/v1/auth/browser"
BROWSER_TOKEN = "/api/v1/auth/browser/token"
TOKEN_GRANT = "/api/v1/auth/token"

ME = "/api/v1/me"
SESSIONS = "/api/v1/me/sessions"
MY_EXPORT = "/api/v1/me/export"
TOKENS = "/api/v1/me/tokens"
CALENDARS = "/api/v1/me/calendars"
DIRECTORY_LISTING = "/api/v1/me/directory"
NOTIFICATIONS = "/api/v1/me/notifications"
VISIBILITY = "/api/v1/me/visibility"
WEEK = "/api/v1/me/week"

BOOKINGS = "/api/v1/bookings"
WAITLIST = "/api/v1/waitlist"
SERIES = "/api/v1/series"
REQUESTS = "/api/v1/spaces/hq/requests"
FRONT_DESK_DAY = "/api/v1/spaces/hq/day?date=2026-12-01"
WHO_IS_IN = "/api/v1/spaces/hq/people?date=2026-12-01"
EVENTS = "/api/v1/events"

ADMIN_SPACES = "/api/v1/admin/spaces"
HQ = ADMIN_SPACES + "/hq"
BERLIN = "/api/v1/admin/spaces/berlin"
CLOSURES = "/api/v1/admin/spaces/hq/closures"

USERS = "/api/v1/admin/users"
FACTOR_POLICY = "/api/v1/admin/factor-policy"
INVITE_PEOPLE = "/api/v1/admin/invitations/people"
INVITATIONS = "/api/v1/admin/invitations"
SETTINGS = "/api/v1/admin/settings"
SERVICE_ACCOUNTS = "/api/v1/admin/service-accounts"
GROUPS = "/api/v1/admin/groups"
PASSES = "/api/v1/admin/passes"
IMPORT = "/api/v1/admin/import"
EXPORT = "/api/v1/admin/export"
IMPORT_JOBS = "/api/v1/admin/import-jobs"
WEBHOOKS = "/api/v1/admin/webhooks"

CLUSTER_MEMBERS = "/api/v1/cluster/members"
TRANSFER = "/api/v1/cluster/transfer"
SNAPSHOT = "/api/v1/cluster/snapshot"

# For the tests that call every route: a valid query for each route that needs one.
REQUIRED_QUERIES = {
    "/api/v1/spaces/{space_id}/availability": "?date=2026-12-01",
    "/api/v1/spaces/{space_id}/day": "?date=2026-12-01",
    "/api/v1/spaces/{space_id}/people": "?date=2026-12-01",
    "/api/v1/spaces/{space_id}/seats/{seat_id}/day": "?date=2026-12-01",
    "/api/v1/spaces/{space_id}/cost": "?seat_id=A1&starts_at=2026-12-01T07:00:00Z",
    "/api/v1/suggestions": "?date=2026-12-01&time=10:00",
    "/api/v1/rooms": "?date=2026-12-01&time=10:00",
    "/api/v1/outcome": "?key=again",
    "/api/v1/admin/reports/occupancy": "?space_id=hq&from=2026-12-01&to=2026-12-01",
    "/api/v1/admin/reports/bookings": "?from=2026-12-01&to=2026-12-01",
    "/api/v1/admin/reports/people": "?from=2026-12-01&to=2026-12-01",
    "/api/v1/admin/export": "?what=people",
    "/api/v1/admin/passes/plan-change": "?group_id=team&unit=day",
}
ROUTES_WITH_ETAG = [call for call in API_ROUTES if call.tagged]
