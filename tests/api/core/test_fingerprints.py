"""Request fingerprints: which retries with the same `Idempotency-Key` count as the same request, including across releases."""

import hashlib

import msgspec
import pytest

from deskraft.api.app import API_ROUTES
from deskraft.api.core.routing import fingerprints
from deskraft.api.core.routing.json_body import decode_body
from tests.api.conftest import SECRET, expect_problem

PATH = "/api/v1/bookings"
PLAIN = {"space_id": "hq", "seat_id": "A1", "starts_at": "2026-12-01T10:00:00+03:00"}
KEY = SECRET.derive(b"idempotency fingerprint")
# Each entry is (method, route, request body, the text that the release before rules version 1 hashed for that body).
AS_DECLARED = [
    (
        "POST",
        "/api/v1/bookings",
        '{"starts_at":"2026-12-01T07:00:00+00:00","seat_id":"A1","space_id":"hq"}',
        '{"space_id":"hq","seat_id":"A1","starts_at":"2026-12-01T07:00:00Z","slots":1}',
    ),
    (
        "POST",
        "/book",
        '{"time":"10:00","seat":"A1","date":"2026-12-01"}',
        '{"seat":"A1","date":"2026-12-01","time":"10:00","space":null,"slots":1}',
    ),
    (
        "POST",
        "/api/v1/auth/login",
        '{"password":"p","login":"a"}',
        '{"login":"a","password":"p","device_token":null}',
    ),
    (
        "PUT",
        "/api/v1/me/notifications",
        '{"language":"en","address":"a@example.org"}',
        '{"address":"a@example.org","language":"en","kinds":null,"remind_minutes":0}',
    ),
    (
        "POST",
        "/api/v1/bookings/basket",
        '{"items":[{"time":"10:00","date":"2026-12-01","slots":1,"seat_id":"A1","space_id":"hq"}]}',
        '{"items":[{"space_id":"hq","seat_id":"A1","date":"2026-12-01","time":"10:00"}]}',
    ),
    (
        "POST",
        "/api/v1/series",
        '{"rrule":"FREQ=DAILY;COUNT=2","mode":"all","time":"10:00","date":"2026-12-01","seat_id":"A1","space_id":"hq"}',
        '{"space_id":"hq","seat_id":"A1","date":"2026-12-01","time":"10:00","rrule":"FREQ=DAILY;COUNT=2"}',
    ),
    (
        "PATCH",
        "/api/v1/admin/spaces/{space_id}",
        '{"policy":{"horizon_days":0},"reason":"x","name":"Кофе"}',
        '{"reason":"x","name":"Кофе","policy":{"horizon_days":0}}',
    ),
    ("POST", "/api/v1/cluster/transfer", "{}", '{"to":null}'),
    ("POST", "/api/v1/cluster/members/{id}/replace", "{}", '{"incarnation":null}'),
]


def hashed(method, path, text):
    return hashlib.blake2b(f"{method}\n{path}\n".encode() + text, key=KEY, digest_size=16).digest()


def body_of(method, route, text):
    (call,) = (each for each in API_ROUTES if (each.method, each.path) == (method, route))
    return decode_body(text.encode(), call.body)


@pytest.fixture(params=["as sent", "canonical"])
def form(request, node, monkeypatch):
    """Run the test with both stored fingerprint formats: the body as sent, and its canonical form."""
    later = request.param == "as sent"
    monkeypatch.setattr(fingerprints, "CANONICAL_SINCE", node.replica.state.version + later)


@pytest.mark.usefixtures("form")
@pytest.mark.parametrize(
    ("first", "second"),
    [({}, {"slots": 1}), ({"slots": 1}, {}), ({"note": "", "guest": None}, {"slots": 1, "here": False})],
)
async def test_retry_that_spells_out_default_value_counts_as_same_idempotent_request(node, first, second):
    token = await node.user()
    made = await node.post(PATH, PLAIN | first, token, Idempotency_Key="k")
    again = await node.post(PATH, PLAIN | second, token, Idempotency_Key="k")
    assert (made.status, again.status) == (201, 201)
    assert await again.json() == await made.json()
    for other in ({"slots": 2}, {"note": "x"}, {"seat_id": "A2"}):
        await expect_problem(
            await node.post(PATH, PLAIN | other, token, Idempotency_Key="k"), 422, "key-reused"
        )


@pytest.mark.usefixtures("form")
async def test_retry_that_spells_out_defaults_in_list_items_counts_as_same_idempotent_request(node):
    token, path = await node.user(), PATH + "/basket"
    made = await node.post(path, {"items": [PLAIN | {"slots": 1}]}, token, Idempotency_Key="k")
    again = await node.post(path, {"items": [PLAIN | {"date": None}]}, token, Idempotency_Key="k")
    assert (again.status, await again.json()) == (201, await made.json())


@pytest.mark.parametrize("version", [1, 2])
def test_idempotency_hash_uses_body_as_sent_before_rules_version_3(version):
    sent = PLAIN | {"slots": 1}
    body = body_of("POST", PATH, msgspec.json.encode(sent).decode())
    assert fingerprints.text_to_store(body, version) == msgspec.json.encode(sent, order="sorted")
    assert fingerprints.text_to_store(body, 3) == msgspec.json.encode(PLAIN, order="sorted")


@pytest.mark.parametrize(("method", "route", "sent", "declared"), AS_DECLARED)
def test_idempotency_hashes_stored_before_rules_version_1_still_match_retries(method, route, sent, declared):
    stored, body = hashed(method, route, declared.encode()), body_of(method, route, sent)
    assert fingerprints.matches(stored, [b"another line", KEY], method, route, route, body)
    assert not fingerprints.matches(stored, [KEY], method, route + "/other", route, body)


def test_zero_value_in_patch_differs_from_omitted_field():
    route = "/api/v1/admin/spaces/{space_id}"
    stored = hashed("PATCH", route, b'{"policy":{}}')
    body = body_of("PATCH", route, '{"policy":{"horizon_days":0}}')
    assert not fingerprints.matches(stored, [KEY], "PATCH", route, route, body)
