"""Tests for the route declarations and for how the router resolves them."""

import re
from dataclasses import replace

import pytest
from aiohttp.test_utils import make_mocked_request

from deskraft.api.app import API_ROUTES, build_app, routes_of
from deskraft.api.core.routing.openapi import problems_of
from deskraft.api.core.routing.openapi_examples import PATHS
from tests.api.conftest import CONFIG, SECRET

ALL_ROUTES = routes_of("test", "", bundled=False)


def test_routes_do_not_redeclare_automatically_added_errors():
    for call in ALL_ROUTES:
        implied = {code for codes in problems_of(replace(call, problems=())).values() for code in codes}
        assert not implied & set(call.problems), f"{call.method} {call.path}"


def test_no_route_is_declared_twice():
    routes = [(call.method, re.sub(r"\{.*?\}", "{}", call.path)) for call in ALL_ROUTES]
    assert len(routes) == len(set(routes))


def test_no_docstring_repeats_its_route():
    for call in API_ROUTES:
        assert f"`{call.method} {call.path}`" not in (call.handler.__doc__ or "")


@pytest.mark.system
async def test_every_route_reaches_its_handler(replica):
    """A path with a parameter must not capture another route, in whichever order they are declared."""
    router = build_app(replica, SECRET, CONFIG, "n1").router
    for call in ALL_ROUTES:
        path = re.sub(r"\{(\w+).*?\}", lambda found: PATHS.get(found[1], ("", "app.js"))[1], call.path)
        match = await router.resolve(make_mocked_request(call.method, path))
        reached = match.handler.__self__._calls[call.method]
        assert (reached.path, reached.handler.__code__) == (call.path, call.handler.__code__)
