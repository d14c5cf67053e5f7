"""Baseline server: returns a constant response using a node's HTTP library and event loop, to measure the minimum cost of a request.

It prints its port and serves until standard input is closed.
"""

import asyncio
import sys

import uvloop
from aiohttp import web

_BODY = b'{"status":"confirmed"}'


async def _respond(_: web.Request) -> web.Response:
    return web.Response(body=_BODY, content_type="application/json")


async def serve(app: web.Application) -> None:
    """Print the port, and serve until the standard input ends."""
    runner = web.AppRunner(app, access_log=None, keepalive_timeout=75.0)
    await runner.setup()
    site = web.TCPSite(runner, "127.0.0.1", 0, backlog=1024)
    await site.start()
    print(runner.addresses[0][1], flush=True)
    await asyncio.to_thread(sys.stdin.buffer.read)
    await runner.cleanup()


if __name__ == "__main__":
    constant = web.Application()
    constant.router.add_route("*", "/{tail:.*}", _respond)
    uvloop.run(serve(constant))
