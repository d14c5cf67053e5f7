"""A loopback HTTP listener that receives the browser's redirect after single sign-on (RFC 8252, 7.3)."""

import asyncio
from collections.abc import AsyncIterator, Awaitable, Callable, Mapping
from contextlib import asynccontextmanager

lazy from aiohttp import web

Redirect = Callable[[Mapping[str, str]], Awaitable[str | None]]


@asynccontextmanager
async def listening(
    state: str, redirect: Redirect | None = None
) -> AsyncIterator[tuple[int, asyncio.Future[dict[str, str]]]]:
    """Listen on a free loopback port; yield the port and a future for the query of the first request with this `state`.

    If `redirect` returns a URL for a request, the browser is redirected there and the future stays pending.
    """
    callback_query: asyncio.Future[dict[str, str]] = asyncio.get_running_loop().create_future()

    async def take(request: web.BaseRequest) -> web.Response:
        if request.query.get("state") != state or callback_query.done():
            return web.Response(status=404)
        if redirect is not None and (location := await redirect(request.query)):
            return web.Response(status=302, headers={"Location": location})
        if not callback_query.done():
            callback_query.set_result(dict(request.query))
        return web.Response(
            text="Deskraft: close this tab and return to the terminal.\nЗакройте вкладку и вернитесь в терминал.\n"
        )

    runner = web.ServerRunner(web.Server(take, access_log=None), shutdown_timeout=1.0)
    await runner.setup()
    try:
        await web.TCPSite(runner, "127.0.0.1", 0).start()
        yield runner.addresses[0][1], callback_query
    finally:
        await runner.cleanup()
