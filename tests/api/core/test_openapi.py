"""The OpenAPI document is valid and complete, and the API accepts its examples."""

import json
import re
from contextlib import suppress
from typing import Any

import msgspec
import pytest
from openapi_spec_validator import OpenAPIV31SpecValidator

from deskraft.api.app import API_ROUTES
from deskraft.api.core import problems
from deskraft.api.core.routing import openapi_examples
from deskraft.api.core.routing.bodies import EmptyBody
from deskraft.api.core.routing.endpoint import Endpoint
from deskraft.api.core.routing.json_body import decode_body
from deskraft.api.core.routing.openapi import document, operation_id, problems_of
from deskraft.api.core.spreadsheet import CSV_TYPE, XLSX_TYPE
from tests.api.conftest import Node

DOCUMENT: dict[str, Any] = msgspec.json.decode(msgspec.json.encode(document(API_ROUTES, "test")))
WITH_BODY = [call for call in API_ROUTES if call.body is not None]


def operation(call: Endpoint) -> dict[str, Any]:
    found: dict[str, Any] = DOCUMENT["paths"][call.path][call.method.lower()]
    return found


# These (path, parameter) pairs have no length check, for backward compatibility: an overlong value is accepted and matches nothing.
LENIENT = {
    ("/api/v1/events", "last_event_id"),
    ("/api/v1/spaces/{space_id}/picture", "revision"),
}


def test_query_parameters_enforce_schema_length_limits() -> None:
    accepted = set()
    for call in API_ROUTES:
        for parameter in call.query:
            schema = parameter.schema
            wrong = ["0" * (schema["maxLength"] + 1)] if "maxLength" in schema else []
            for text in [*wrong, ""] if schema.get("minLength") else wrong:
                with suppress(problems.ApiError):
                    parameter.parse(text)
                    accepted.add((call.path, parameter.name))
    assert accepted == LENIENT


@pytest.mark.system
def test_openapi_document_passes_validator() -> None:
    """Equal schemas become one object, because the validator checks each object once and the routes repeat their error schemas."""
    objects: dict[str, Any] = {}
    shared = json.loads(
        json.dumps(DOCUMENT), object_hook=lambda value: objects.setdefault(json.dumps(value), value)
    )
    assert shared == DOCUMENT
    assert [str(error) for error in OpenAPIV31SpecValidator(shared).iter_errors()] == []


@pytest.mark.parametrize(
    ("method", "path", "security", "access"),
    [
        ("post", "/book", [{"bearer": ["bookings:write"]}], "needs a token; scope `bookings:write`"),
        (
            "get",
            "/api/v1/spaces",
            [{}, {"bearer": ["bookings:read"]}],
            "a token is optional; scope `bookings:read`",
        ),
        ("get", "/api/v1/me", [{"bearer": []}], "needs a token; any scope"),
        ("put", "/api/v1/me/deputies", [{"bearer": []}], "needs a token; sessions only, no access tokens"),
        ("post", "/api/v1/auth/login", None, "no authentication"),
    ],
)
def test_operation_names_its_access_and_scope(method: str, path: str, security: Any, access: str) -> None:
    result = DOCUMENT["paths"][path][method]
    assert result.get("security") == security
    assert result["description"].endswith(f"Access: {access}.")


def test_operation_ids_are_unique_snake_case() -> None:
    names = [operation_id(call) for call in API_ROUTES]
    assert len(names) == len(set(names))
    assert all(re.fullmatch(r"[a-z][a-z_]+", name) for name in names), names


@pytest.mark.parametrize("call", API_ROUTES, ids=operation_id)
def test_operation_documents_all_its_responses(call: Endpoint) -> None:
    """Every response has a description and headers. Every error is problem+json, with types listed in `problems.KINDS`."""
    result = operation(call)
    assert result["summary"] and result["tags"]
    assert result["description"].startswith(call.handler.__doc__ or "Access: ")
    assert all(each["description"] for each in result["parameters"])
    for status, answer in result["responses"].items():
        assert answer["description"]
        assert "Deskraft-Index" in answer["headers"]
        if int(status) < 400:
            continue
        assert list(answer["content"]) == [problems.MEDIA_TYPE]
        content = answer["content"][problems.MEDIA_TYPE]
        assert content["schema"] == {"$ref": "#/components/schemas/ProblemView"}
        codes = problems_of(call)[int(status)]
        assert {problems.KINDS[code].status for code in codes} == {int(status)}
        assert list(content["examples"]) == codes
        retry = any(problems.KINDS[code].retry for code in codes)
        assert ("Retry-After" in answer["headers"]) == retry
    expected = {"422", "503"}
    expected |= {"401"} if call.access in ("user", "optional") else set()
    expected |= {"400", "408", "413", "415"} if call.body is not None else set()
    expected |= {"304"} if call.tagged else set()
    expected |= {"412"} if call.matched else set()
    assert expected <= set(result["responses"])
    assert "500" not in result["responses"]


@pytest.mark.parametrize("call", WITH_BODY, ids=operation_id)
def test_example_request_body_passes_validation(call: Endpoint) -> None:
    assert call.body is not None
    example = operation(call)["requestBody"]["content"]["application/json"]["example"]
    taken = decode_body(msgspec.json.encode(example), call.body)
    assert call.body is EmptyBody or taken is not None


def test_every_path_parameter_is_documented() -> None:
    named = {name for call in API_ROUTES for name in re.findall(r"\{(\w+)\}", call.path)}
    assert named == set(openapi_examples.PATHS)


def test_route_has_example_if_and_only_if_it_has_body() -> None:
    for call in API_ROUTES:
        assert (call.example is not None) == (call.body not in (None, EmptyBody)), call.path


def test_create_responses_link_to_follow_up_operations() -> None:
    """OpenAPI links name the operations that accept the id of a newly created booking or seat."""
    links = DOCUMENT["paths"]["/api/v1/bookings"]["post"]["responses"]["201"]["links"]
    assert links["get_bookings_booking_id"]["parameters"] == {"booking_id": "$response.body#/id"}
    assert {
        f"{method}_bookings_booking_id_{what}"
        for method, what in (("post", "cancel"), ("post", "move"), ("get", "history"))
    } <= set(links)
    seats = DOCUMENT["paths"]["/api/v1/admin/spaces/{space_id}/seats"]["post"]["responses"]["201"]["links"]
    assert seats["patch_admin_spaces_space_id_seats_seat_id"]["parameters"] == {
        "space_id": "$response.body#/space_id",
        "seat_id": "$response.body#/seat_id",
    }


async def test_docs_page_loads_no_external_resources(node: Node) -> None:
    """The /docs page references no external script, style, font or URL, and its Content-Security-Policy would block any."""
    answer = await node.get("/docs")
    page = await answer.text()
    named = re.findall(r'(?:src|href)="([^"]*)"', page)
    assert any(re.fullmatch(r"/web/[0-9a-f]{24}/docs.js", each) for each in named)
    assert all(each.startswith("/") and not each.startswith("//") for each in named)
    scripts = [each for each in named if each.startswith("/web/")]
    texts = [page, *[await (await node.get(each)).text() for each in scripts]]
    for text in texts:
        assert "://" not in text
        assert "@import" not in text
    fetched = re.findall(r"fetch\(([^)]*)\)", "".join(texts))
    assert fetched == ['"openapi.json"']
    policy = answer.headers["Content-Security-Policy"]
    assert "default-src 'none'" in policy
    assert "script-src 'self'; style-src 'self'" in policy


def test_token_route_documents_form_encoded_body() -> None:
    (call,) = (each for each in API_ROUTES if each.path == "/api/v1/auth/token")
    assert list(operation(call)["requestBody"]["content"]) == ["application/x-www-form-urlencoded"]


def test_workbooks_are_documented_as_binary_and_before_csv() -> None:
    downloads = [call for call in API_ROUTES if XLSX_TYPE in call.other_media_types]
    assert downloads
    for call in downloads:
        content = operation(call)["responses"]["200"]["content"]
        assert list(content)[-2:] == [XLSX_TYPE, CSV_TYPE]
        assert content[XLSX_TYPE]["schema"] == {"type": "string", "format": "binary"}
        assert content[CSV_TYPE]["schema"] == {"type": "string"}


def test_no_schema_has_null_as_its_only_type() -> None:
    """OpenAPI Generator's `typescript-fetch` imports a missing model `Null` for such a schema."""

    def only_null(value: Any, path: str) -> list[str]:
        if isinstance(value, list):
            return [found for item in value for found in only_null(item, path)]
        if not isinstance(value, dict):
            return []
        options = value.get("anyOf", [value])
        if all(option.get("type") in ("null", ["null"]) for option in options) and not path.endswith(
            "/anyOf"
        ):
            return [path]
        return [found for key, item in value.items() for found in only_null(item, f"{path}/{key}")]

    assert only_null(DOCUMENT, "") == []
