"""Checks that response enums are declared extensible in OpenAPI, and that the client accepts values added by later releases."""

import msgspec
import pytest

from deskraft.api.app import API_ROUTES
from deskraft.api.core.routing.openapi import document
from deskraft.client.models import Member, SeatDay


def schemas_below(value, components):
    if isinstance(value, list):
        for item in value:
            yield from schemas_below(item, components)
    elif isinstance(value, dict):
        yield value
        if str(value.get("$ref")).startswith("#/components/schemas/"):
            # Removing the schema from `components` makes it be visited once.
            yield from schemas_below(components.pop(value["$ref"].split("/")[-1], None), components)
        yield from schemas_below(list(value.values()), components)


def schemas_of(part):
    whole = document(API_ROUTES, "test")
    parts = [operation.get(part) for methods in whole["paths"].values() for operation in methods.values()]
    return schemas_below(parts, whole["components"]["schemas"])


@pytest.mark.system
def test_no_response_schema_has_closed_enum():
    """The client decodes the same types that these schemas are generated from, so it has no closed enums either."""
    assert [each["enum"] for each in schemas_of("responses") if len(each.get("enum", ())) > 1] == []


def test_no_request_schema_has_extensible_enum():
    assert [each for each in schemas_of("requestBody") if "x-extensible-enum" in each] == []


def test_client_accepts_unknown_slot_states_and_roles():
    seat = msgspec.convert({"id": "A1", "label": "A1", "slots": ["free", "a-later-word"]}, SeatDay)
    assert seat.slots == ["free", "a-later-word"]
    (role,) = (field.type for field in msgspec.structs.fields(Member) if field.name == "role")
    assert msgspec.convert("witness", role) == "witness"
