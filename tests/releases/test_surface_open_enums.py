"""Words that a later release may add are declared open, and the client accepts them."""

import msgspec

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
            yield from schemas_below(components[value["$ref"].split("/")[-1]], components)
        yield from schemas_below(list(value.values()), components)


def schemas_of(part):
    whole = document(API_ROUTES, "test")
    parts = [operation.get(part) for methods in whole["paths"].values() for operation in methods.values()]
    return schemas_below(parts, whole["components"]["schemas"])


def test_no_response_has_a_closed_choice_of_words():
    """The client decodes the types that these schemas are made from, so it has none either."""
    assert [each["enum"] for each in schemas_of("responses") if len(each.get("enum", ())) > 1] == []


def test_requests_list_exactly_the_words_that_are_accepted():
    assert [each for each in schemas_of("requestBody") if "x-extensible-enum" in each] == []


def test_the_client_reads_unknown_slot_states_and_roles():
    seat = msgspec.convert({"id": "A1", "label": "A1", "slots": ["free", "a-later-word"]}, SeatDay)
    assert seat.slots == ["free", "a-later-word"]
    (role,) = (field.type for field in msgspec.structs.fields(Member) if field.name == "role")
    assert msgspec.convert("witness", role) == "witness"
