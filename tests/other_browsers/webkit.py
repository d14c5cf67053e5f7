"""Debian's WebKitGTK, which shares its engine with Safari, driven through WebDriver on a virtual screen."""

import asyncio
import base64
import shutil
from collections.abc import AsyncIterator
from contextlib import AsyncExitStack, asynccontextmanager
from pathlib import Path
from typing import Any

import aiohttp

from scripts.tools.ports import free_port
from scripts.tools.servers.installed import program
from tests.other_browsers.window import WAIT_SECONDS, Window, running, wait_for_port

LOCALE = "en_GB.UTF-8"
# With its usual toolbar, the window cannot be as narrow as a phone.
NARROW_TOOLBAR = "button, entry, image, box { min-width: 0; margin: 0; padding: 0; border: none; }"


class WebKit(Window):
    def __init__(self, session: aiohttp.ClientSession, url: str) -> None:
        self._session = session
        self._url = url

    @classmethod
    @asynccontextmanager
    async def started(cls, home: Path, proxy_port: int) -> AsyncIterator[WebKit]:
        """Run WebKit's MiniBrowser with its files in `home`. It sends any request for another machine to `proxy_port`."""
        driver = program("WebKitWebDriver", "webkit2gtk-driver")
        xvfb = [
            program("Xvfb", "xvfb"),
            "-displayfd",
            "1",
            "-screen",
            "0",
            "1600x1200x24",
            "-nolisten",
            "tcp",
        ]
        # WebKit takes its language from the name of the locale, and a minimal system has only the locale C.
        shutil.copytree("/usr/lib/locale/C.utf8", home / LOCALE)
        styles = home / ".config/gtk-3.0/gtk.css"
        styles.parent.mkdir(parents=True)
        styles.write_text(NARROW_TOOLBAR)
        proxy = f"127.0.0.1:{proxy_port}"
        capabilities = {
            "proxy": {"proxyType": "manual", "httpProxy": proxy, "sslProxy": proxy, "noProxy": ["127.0.0.1"]},
            "timeouts": {"script": int(2 * WAIT_SECONDS * 1000)},
        }
        async with AsyncExitStack() as stack:
            screen = await stack.enter_async_context(running(*xvfb, env={}, stdout=asyncio.subprocess.PIPE))
            assert screen.stdout is not None
            env = {
                "DISPLAY": f":{int(await screen.stdout.readline())}",
                "HOME": str(home),
                "LOCPATH": str(home),
                "LANG": LOCALE,
            }
            port = free_port()
            await stack.enter_async_context(running(driver, f"--port={port}", "--host=127.0.0.1", env=env))
            await wait_for_port(port)
            session = await stack.enter_async_context(
                aiohttp.ClientSession(timeout=aiohttp.ClientTimeout(2 * WAIT_SECONDS))
            )
            window = cls(session, f"http://127.0.0.1:{port}/session")
            created = await window._request("POST", "", capabilities={"alwaysMatch": capabilities})
            window._url += f"/{created['sessionId']}"
            yield window

    async def go(self, url: str) -> None:
        await self._request("POST", "/url", url=url)

    async def resize(self, width: int, height: int) -> None:
        toolbar_height = await self.call("() => outerHeight - innerHeight")
        await self._request("POST", "/window/rect", width=width, height=height + toolbar_height)
        await self.until("(width, height) => innerWidth === width && innerHeight === height", width, height)

    async def delete_cookies(self) -> None:
        await self._request("DELETE", "/cookie")

    async def screenshot(self) -> bytes:
        return base64.b64decode(await self._request("GET", "/screenshot"))

    async def _evaluate(self, expression: str) -> str:
        return str(await self._request("POST", "/execute/sync", script=f"return {expression}", args=[]))

    async def _perform(self, source: dict[str, Any]) -> None:
        await self._request("POST", "/actions", actions=[source])

    async def _request(self, method: str, path: str, **body: Any) -> Any:
        async with self._session.request(method, self._url + path, json=body or None) as response:
            value = (await response.json())["value"]
            assert response.ok, value
            return value
