"""The page finds its words for an `invalid-body` problem by patterns in the API's English reasons.

Each pattern meets real refusals here, so that rewording a reason cannot silently change what the page says.
"""

import base64
import io
import re

import pytest
from PIL import Image

from tests.api.conftest import expect_problem
from tests.api.identity_provider import identity_provider
from tests.api.support.page_files import WEB, load_translations
from tests.api.support.paths import ADMIN_SPACES, BOOKINGS, HQ, PASSES, SERIES, SETTINGS, USERS, WEBHOOKS
from tests.api.support.rooms import VERA, RoomOffice, december_at

SCRIPT = (WEB / "lib" / "invalid_values.js").read_text(encoding="utf-8")
PATTERNS = dict(re.findall(r'^  \["([\w-]+)", /(.+)/\],$', SCRIPT, re.MULTILINE))


def too_wide_picture() -> str:
    file = io.BytesIO()
    Image.new("L", (5_000, 1)).save(file, "PNG")
    return base64.b64encode(file.getvalue()).decode()


def outages(*hours: tuple[int, int]) -> dict[str, object]:
    return {
        "outages": [{"starts_at": december_at(start), "ends_at": december_at(end)} for start, end in hours]
    }


BOB = "ID-OF-BOB"
ROOM = {"space_id": "hq", "seat_id": "B1", "starts_at": december_at(10)}
CROWD = [{"name": f"Guest {number}"} for number in range(101)]
FIXED_DESKS, FIXED = "/api/v1/spaces/hq/assignments", {"seat_id": "A2", "user_id": BOB, "from": "2026-12-01"}
GRANT = {"user_id": BOB, "unit": "day", "amount": 1}
TEXTS, TEXT = "/api/v1/admin/mail-texts", {"language": "en", "kind": "confirmed", "opening": ""}
PLACEHOLDERS = "{seat}, {space}, {when}, {reason}, {usual}"

# The page's text, the `limit` in it, and a request that gets such a refusal.
REFUSALS = [
    ("email", None, "post", BOOKINGS, ROOM | {"attendees": [{"name": "Oleg", "email": "oleg@"}]}),
    ("twice", None, "post", BOOKINGS, ROOM | {"attendees": [VERA, VERA]}),
    ("other-account", None, "post", f"{USERS}/{BOB}/transfer", {"to": BOB}),
    ("past", None, "post", f"{USERS}/{BOB}/last-day", {"last_day": "2026-01-01"}),
    ("span", "365", "post", f"{BOOKINGS}/cancel-days", {"first": "2026-12-01", "last": "2028-12-01"}),
    ("order", None, "post", FIXED_DESKS, FIXED | {"until": "2026-11-30"}),
    ("order", None, "patch", f"{HQ}/seats/A2", outages((12, 10))),
    ("no-weekday", None, "post", FIXED_DESKS, FIXED | {"until": "2026-12-01", "weekdays": ["sun"]}),
    ("overlap", None, "patch", f"{HQ}/seats/A2", outages((10, 12), (11, 13))),
    ("date", None, "post", FIXED_DESKS, FIXED | {"from": "0026-12-01"}),
    ("date", None, "post", PASSES, GRANT | {"repeat": "monthly", "renews_on": "2027-06-01"}),
    ("long", "200", "post", BOOKINGS, ROOM | {"subject": "x" * 201}),
    ("long", "100", "post", BOOKINGS, ROOM | {"attendees": [{"name": " "}]}),
    ("many", "100", "post", BOOKINGS, ROOM | {"attendees": CROWD}),
    ("many", "40", "post", SERIES, ROOM | {"rrule": "FREQ=DAILY;COUNT=50", "attendees": CROWD[1:]}),
    ("missing", None, "post", ADMIN_SPACES, {}),
    ("missing", None, "patch", HQ, {"name": ""}),
    ("low", "1", "post", BOOKINGS, ROOM | {"slots": 0}),
    ("low", "30", "patch", SETTINGS, {"lapse_days": 1}),
    ("high", "1000", "patch", f"{HQ}/seats/B1", {"capacity": 5_000}),
    ("zero", None, "post", PASSES, GRANT | {"amount": 0}),
    ("domain", None, "patch", SETTINGS, {"mail_domains": ["example..org"]}),
    ("private-host", None, "post", WEBHOOKS, {"url": "https://127.0.0.1/hook"}),
    ("template", PLACEHOLDERS, "put", TEXTS, TEXT | {"subject": "{desk}"}),
    ("template", PLACEHOLDERS, "put", TEXTS, TEXT | {"subject": "{seat"}),
    ("picture", "192", "patch", SETTINGS, {"logo": too_wide_picture()}),
]
# The page's text, its `limit`, and the issuer that a provider's discovery document names.
ISSUERS = [
    ("tenant", None, "https://login.example.org/{tenantid}/v2.0"),
    ("issuer", "https://login.example.org", "https://login.example.org"),
]


async def assert_page_says(answer, name: str, limit: str | None) -> None:
    """Assert that the first pattern to match the refusal is `name`, and that it finds the `limit`."""
    detail = (await expect_problem(answer, 422, "invalid-body"))["errors"][0]["detail"]
    matches = ((key, match) for key, pattern in PATTERNS.items() if (match := re.search(pattern, detail)))
    key, match = next(matches, ("other", None))
    assert (key, match and match.lastindex and match[1]) == (name, limit), detail
    assert ("{limit}" in load_translations("en")[f"invalid.{name}"]) == (limit is not None)


@pytest.mark.parametrize(
    ("name", "limit", "method", "path", "body"), REFUSALS, ids=[row[0] for row in REFUSALS]
)
async def test_refusal_gets_its_text(node, name, limit, method, path, body):
    office = await RoomOffice().open(node)
    body = {field: office.bob_id if value == BOB else value for field, value in body.items()}
    answer = await getattr(node, method)(path.replace(BOB, office.bob_id), body, office.admin)
    await assert_page_says(answer, name, limit)


@pytest.mark.parametrize(("name", "limit", "issuer"), ISSUERS)
async def test_wrong_issuer_gets_its_text(node, name, limit, issuer):
    async with identity_provider(node, "") as provider:
        provider.metadata = {"issuer": issuer}
        body = {"name": "Corp", "issuer": provider.issuer, "client_id": "desks", "client_secret": "secret"}
        answer = await node.put("/api/v1/admin/sso/providers/corp", body, await node.admin())
    await assert_page_says(answer, name, limit)


def test_every_text_has_a_pattern_and_a_real_refusal():
    texts = {key.removeprefix("invalid.") for key in load_translations("en") if key.startswith("invalid.")}
    assert (
        {row[0] for row in (*REFUSALS, *ISSUERS)}
        == PATTERNS.keys()
        == texts - {"sentence", "unnamed", "other"}
    )
