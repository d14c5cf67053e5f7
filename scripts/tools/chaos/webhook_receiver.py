"""A webhook receiver process: `python -m scripts.tools.chaos.webhook_receiver HOST:PORT FILE`.

Each delivery is written to the file before it is acknowledged, so killing the process loses no acknowledged delivery, and an
unacknowledged one is sent again. Like a real receiver, it occasionally responds slowly or with 503.
"""

import asyncio
import json
import random
import sys
from pathlib import Path

from aiohttp import web

SLOW_SHARE, SLOW_SECONDS = 0.002, 1.0
AWAY_SHARE = 0.002


async def serve(address: str, path: Path) -> None:
    """Receive webhooks at `address` and append them to `path`, until the process is killed."""
    with path.open("a", encoding="utf-8") as out:

        async def receive(request: web.Request) -> web.Response:
            body = await request.text()
            roll = random.random()
            if roll < AWAY_SHARE:
                return web.Response(status=503)
            out.write("\n" + json.dumps({"body": json.loads(body)}))
            out.flush()
            if roll > 1 - SLOW_SHARE:
                await asyncio.sleep(SLOW_SECONDS)
            return web.Response(status=204)

        app = web.Application()
        app.router.add_post("/hook", receive)
        runner = web.AppRunner(app, access_log=None)
        await runner.setup()
        host, _, port = address.rpartition(":")
        await web.TCPSite(runner, host, int(port)).start()
        await asyncio.Event().wait()


if __name__ == "__main__":
    asyncio.run(serve(sys.argv[1], Path(sys.argv[2])))
