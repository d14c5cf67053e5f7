"""Sending the defaults that the OpenAPI document states equals omitting them, as generated clients need."""

from collections.abc import Iterator
from functools import cache
from typing import Any

import msgspec
import pytest

from deskraft.api.app import API_ROUTES
from deskraft.api.core.routing.json_body import decode_body
from deskraft.api.core.routing.openapi import document
from tests.api.conftest import expect_problem
from tests.api.support.paths import HQ
from tests.api.support.responses import expect_ok, get_items
from tests.api.support.spaces import get_space

WITH_BODY = {call.path + call.method: call for call in API_ROUTES if call.body is not None}


@cache
def schemas() -> dict[str, Any]:
    return msgspec.json.decode(msgspec.json.encode(document(API_ROUTES, "test")["components"]["schemas"]))


def with_defaults(schema: dict[str, Any], value: Any) -> Any:
    """Return the value as a generated client sends it."""
    if "$ref" in schema:
        return with_defaults(schemas()[schema["$ref"].rpartition("/")[2]], value)
    for branch in schema.get("anyOf", ()):
        value = with_defaults(branch, value)
    if isinstance(value, list) and "items" in schema:
        return [with_defaults(schema["items"], item) for item in value]
    if not isinstance(value, dict):
        return value
    fields = schema.get("properties", {})
    defaults = {name: field["default"] for name, field in fields.items() if "default" in field}
    return defaults | {name: with_defaults(fields.get(name, {}), member) for name, member in value.items()}


def structs_in(kind: Any) -> Iterator[msgspec.inspect.StructType]:
    """Yield the struct types in a `msgspec.inspect` type, at any depth."""
    if isinstance(kind, msgspec.inspect.StructType):
        yield kind
    parts = [*getattr(kind, "fields", ()), *getattr(kind, "types", ())]
    for part in parts + [
        getattr(kind, name) for name in ("type", "item_type", "value_type") if hasattr(kind, name)
    ]:
        yield from structs_in(part)


def test_every_default_of_every_body_decodes_to_the_value_of_an_omitted_field():
    """Nested bodies count too, even if no example has them."""
    kinds = msgspec.inspect.multi_type_info([call.body for call in WITH_BODY.values()])
    checked = 0
    for struct in {struct.cls for kind in kinds for struct in structs_in(kind)}:
        properties = schemas()[struct.__name__]["properties"]
        for field in msgspec.structs.fields(struct):
            if "default" in (schema := properties[field.encode_name]):
                omitted = field.default_factory() if field.default is msgspec.NODEFAULT else field.default
                decoded = msgspec.json.decode(msgspec.json.encode(schema["default"]), type=field.type)
                assert decoded == omitted, (struct, field.name)
                checked += 1
    assert checked > 200


def test_no_handler_can_tell_a_default_from_an_omitted_field():
    """A handler, like the fingerprint, gets only the decoded body and its `sent`."""
    for call in WITH_BODY.values():
        plain = call.example or {}
        full = with_defaults(schemas()[call.body.__name__], plain)
        first, second = (decode_body(msgspec.json.encode(body), call.body) for body in (plain, full))
        assert (first, first.sent) == (second, second.sent), call.path


@pytest.mark.parametrize(
    ("hours", "end"), [({"time": "10:00", "end_time": "14:00"}, "14:00"), ({"part": "day"}, "22:00")]
)
@pytest.mark.parametrize("seat", [{"seat": "A1"}, {"any": {}}])
async def test_generated_client_books_by_end_time_or_part(node, seat, hours, end):
    body = with_defaults(schemas()["BookBody"], {"space": "hq", "date": "2026-12-01"} | seat | hours)
    booking = await expect_ok(await node.post("/book", body, await node.user()), 201)
    assert booking["ends_at"][11:16] == end


async def test_generated_client_changes_seats_but_cannot_give_one_its_own_consent(node):
    admin, path = await node.admin(), f"{HQ}/seat-changes"
    body = with_defaults(schemas()["SeatChangesBody"], {"change": [{"id": "A3", "label": "Nook"}]})
    await expect_ok(await node.post(path, body, admin))
    assert (await get_space(node))["seats"][2]["label"] == "Nook"
    body["change"][0]["if_affected"] = "cancel"
    await expect_problem(await node.post(path, body, admin), 422, "invalid-body")


async def test_suggestions_for_a_part_accept_the_default_of_slots(node):
    path, alice = "/api/v1/suggestions?space_id=hq&date=2026-12-01&part=day", await node.user()
    assert await get_items(node, f"{path}&slots=1", alice) == await get_items(node, path, alice) != []
    await expect_problem(await node.get(f"{path}&slots=2", alice), 422, "invalid-parameter")
