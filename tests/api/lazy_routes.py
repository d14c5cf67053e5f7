"""Saves the tests' applications from compiling hundreds of routes each, when a test calls only a few of them.

All applications with the same paths share one complete router, which decides which path a request belongs to. An application
builds its own route and dispatcher for that path when the first such request arrives.
"""

from collections.abc import Callable
from functools import cache, cached_property
from typing import Any
from unittest.mock import patch

from aiohttp import web

from deskraft.api.app import dispatcher_of
from deskraft.api.core.routing.dispatcher import Dispatcher


class _LazyDispatcher:
    """Takes the arguments of `dispatcher_of`, and calls it at the first request."""

    def __init__(self, *arguments: Any, **options: Any) -> None:
        self._arguments, self._options = arguments, options

    @cached_property
    def _dispatcher(self) -> Dispatcher:
        return dispatcher_of(*self._arguments, **self._options)

    async def handle(self, request: web.Request) -> web.StreamResponse:
        return await self._dispatcher.handle(request)

    async def meet_expectation(self, request: web.Request) -> web.StreamResponse | None:
        return await self._dispatcher.meet_expectation(request)


async def _never_called(_request: web.Request) -> web.Response:
    raise AssertionError("the shared router only finds paths")


@cache
def _shared_router(routes: tuple[tuple[str, str], ...]) -> tuple[web.UrlDispatcher, dict[Any, Any]]:
    """Return a router for these (method, path) pairs, and the pair of each of its routes."""
    router = web.UrlDispatcher()
    return router, {router.add_route(*route, _never_called): route for route in routes}


def with_lazy_routes(build: Callable[[], web.Application]) -> web.Application:
    """Call `build`, and postpone its calls of `add_route`. The application's router resolves requests but lists no routes."""
    postponed: dict[tuple[str, str], dict[str, Any]] = {}

    def postpone(_router: web.UrlDispatcher, method: str, path: str, handler: Any, **options: Any) -> None:
        assert (method, path) not in postponed
        postponed[method, path] = {"handler": handler, **options}

    with (
        patch.object(web.UrlDispatcher, "add_route", postpone),
        patch("deskraft.api.app.dispatcher_of", _LazyDispatcher),
    ):
        app = build()
    shared, declared = _shared_router(tuple(postponed))

    @cache
    def router_of(route: tuple[str, str]) -> web.UrlDispatcher:
        router = web.UrlDispatcher()
        router.add_route(*route, **postponed[route])
        return router

    async def resolve(request: web.Request) -> web.UrlMappingMatchInfo:
        match = await shared.resolve(request)
        return match if match.http_exception else await router_of(declared[match.route]).resolve(request)

    app.router.resolve = resolve  # type: ignore[method-assign]
    return app
