"""Debian's Firefox, driven through WebDriver BiDi."""

import asyncio
import base64
import itertools
import json
from collections.abc import AsyncIterator
from contextlib import asynccontextmanager
from pathlib import Path
from typing import Any

import aiohttp

from scripts.tools.ports import free_port
from scripts.tools.servers.installed import program
from tests.other_browsers.window import WAIT_SECONDS, Window, running, wait_for_port

# Remote control already turns off updates, telemetry and safe browsing. These settings turn off the other background requests.
OFFLINE = {
    "app.normandy.enabled": False,
    "browser.newtabpage.enabled": False,
    "browser.region.network.url": "",
    "browser.topsites.contile.enabled": False,
    "dom.push.connection.enabled": False,
    "extensions.getAddons.cache.enabled": False,
    "extensions.systemAddon.update.enabled": False,
    "media.gmp-manager.updateEnabled": False,
    "network.captive-portal-service.enabled": False,
    "network.connectivity-service.enabled": False,
    "network.dns.disabled": True,
    "network.proxy.allow_bypass": False,
    "network.proxy.failover_direct": False,
    "network.trr.mode": 5,
    "services.settings.server": "data:,#remote-settings-dummy/v1",
}


class Firefox(Window):
    def __init__(self, socket: aiohttp.ClientWebSocketResponse) -> None:
        self._socket = socket
        self._numbers = itertools.count(1)
        self._context = ""

    @classmethod
    @asynccontextmanager
    async def started(cls, home: Path, proxy_port: int) -> AsyncIterator[Firefox]:
        """Run a headless Firefox with its files in `home`. It sends any request for another machine to `proxy_port`."""
        settings = OFFLINE | {
            "intl.accept_languages": "en-GB",
            "ui.useOverlayScrollbars": 1,  # As on a phone, a scrollbar takes no room.
            "network.proxy.type": 1,
            "network.proxy.http": "127.0.0.1",
            "network.proxy.http_port": proxy_port,
            "network.proxy.ssl": "127.0.0.1",
            "network.proxy.ssl_port": proxy_port,
        }
        lines = [f'user_pref("{name}", {json.dumps(value)});' for name, value in settings.items()]
        (home / "user.js").write_text("\n".join(lines))
        port = free_port()
        options = ["--headless", "--no-remote", "--profile", str(home), "--remote-debugging-port", str(port)]
        env = {"HOME": str(home), "MOZ_DISABLE_NONLOCAL_CONNECTIONS": "1", "MOZ_CRASHREPORTER_DISABLE": "1"}
        async with running(program("firefox-esr"), *options, env=env), aiohttp.ClientSession() as session:
            await wait_for_port(port)
            async with session.ws_connect(f"ws://127.0.0.1:{port}/session", max_msg_size=0) as socket:
                window = cls(socket)
                await window._request("session.new", capabilities={})
                tab = await window._request("browsingContext.create", type="tab")
                window._context = tab["context"]
                yield window

    async def go(self, url: str) -> None:
        await self._request("browsingContext.navigate", context=self._context, url=url, wait="complete")

    async def resize(self, width: int, height: int) -> None:
        viewport = {"width": width, "height": height}
        await self._request("browsingContext.setViewport", context=self._context, viewport=viewport)

    async def delete_cookies(self) -> None:
        await self._request("storage.deleteCookies")

    async def screenshot(self) -> bytes:
        picture = await self._request("browsingContext.captureScreenshot", context=self._context)
        return base64.b64decode(picture["data"])

    async def _evaluate(self, expression: str) -> str:
        target = {"context": self._context}
        outcome = await self._request(
            "script.evaluate", expression=expression, target=target, awaitPromise=True
        )
        assert outcome["type"] == "success", outcome["exceptionDetails"]["text"]
        return str(outcome["result"]["value"])

    async def _perform(self, source: dict[str, Any]) -> None:
        await self._request("input.performActions", context=self._context, actions=[source])

    async def _request(self, method: str, **parameters: Any) -> Any:
        number = next(self._numbers)
        await self._socket.send_json({"id": number, "method": method, "params": parameters})
        async with asyncio.timeout(2 * WAIT_SECONDS):
            while True:
                response = await self._socket.receive_json()
                if response.get("id") == number:
                    assert response["type"] == "success", response
                    return response["result"]
