"""A person with curl is told what to change, and can send the examples of /docs as they are."""

import json
import re

import pytest

from tests.api.conftest import expect_problem

DAY_MS = 86_400_000
FIXED_DESKS = "/api/v1/spaces/{space_id}/assignments"
# In an order that makes sense, with the path parameter that each response supplies.
DATED = [
    ("post", "/api/v1/bookings", "booking_id"),
    ("post", "/api/v1/waitlist", None),
    ("post", "/api/v1/bookings/basket", None),
    ("post", "/book", None),
    ("post", "/api/v1/bookings/{booking_id}/move", None),
    ("post", "/api/v1/series/preview", None),
    ("post", "/api/v1/series", "series_id"),
    ("post", "/api/v1/admin/spaces/{space_id}/days", None),
    ("post", "/api/v1/series/{series_id}/move/preview", None),
    ("post", "/api/v1/series/{series_id}/extend/preview", None),
    ("post", "/api/v1/series/{series_id}/extend", None),
    ("post", "/api/v1/bookings/cancel-days", None),
    ("post", FIXED_DESKS, "assignment_id"),
    ("post", FIXED_DESKS + "/{assignment_id}/release", None),
    ("post", FIXED_DESKS + "/{assignment_id}/reclaim", None),
    ("patch", FIXED_DESKS + "/{assignment_id}", None),
    ("post", "/api/v1/admin/users/{user_id}/last-day", None),
]


async def served_examples(node):
    document = await (await node.get("/openapi.json")).json()
    return {
        (method, path): content["example"]
        for path, operations in document["paths"].items()
        for method, operation in operations.items()
        for content in operation.get("requestBody", {}).get("content", {}).values()
        if "example" in content
    }


@pytest.mark.system
@pytest.mark.parametrize("days", [40, 1000])
async def test_dated_examples_succeed_however_long_the_node_has_run(node, days):
    await served_examples(node)
    node.replica.clock_ms += days * DAY_MS
    examples = await served_examples(node)
    dated = {call for call, body in examples.items() if re.search(r'"20\d\d-', json.dumps(body))}
    assert dated == {(method, path) for method, path, _ in DATED}
    admin = await node.admin()
    ada = await node.user("ada")
    ada_id = (await (await node.get("/api/v1/me", ada)).json())["id"]
    ids = {"space_id": "hq", "user_id": ada_id}
    for method, path, supplies in DATED:
        body = examples[method, path]
        if "user_id" in body:
            body["user_id"] = ada_id
        token = ada if path == "/api/v1/waitlist" else admin
        answer = await getattr(node, method)(path.format(**ids), body, token)
        assert answer.status in (200, 201, 204), (path, await answer.text())
        if supplies:
            ids[supplies] = (await answer.json())["id"]


async def test_form_encoded_body_is_told_the_header(node):
    answer = await node.post("/api/v1/auth/login", b"{}", Content_Type="application/x-www-form-urlencoded")
    problem = await expect_problem(answer, 415, "unsupported-media-type")
    assert "-H 'Content-Type: application/json'" in problem["detail"]


@pytest.mark.parametrize(
    ("path", "advice"),
    [("/book/", "slash at the end"), ("/api/v1//bookings", "doubled slash"), ("/bookings", "/api/v1")],
)
async def test_wrong_path_is_told_what_to_change(node, path, advice):
    problem = await expect_problem(await node.post(path, {}), 404, "not-found")
    assert advice in problem["detail"]


@pytest.mark.slow
@pytest.mark.parametrize("path", ["/api/v1/bookings", "/api/v1/series", "/api/v1/admin/passes", FIXED_DESKS])
async def test_login_as_user_id_is_told_where_to_find_the_id(node, path):
    await node.register("ada")
    body = (await served_examples(node))["post", path] | {"user_id": "ada"}
    answer = await node.post(path.format(space_id="hq"), body, await node.admin())
    problem = await expect_problem(answer, 404, "user-not-found")
    assert "not the login" in problem["detail"]
    assert "/api/v1/people/" in problem["detail"]
