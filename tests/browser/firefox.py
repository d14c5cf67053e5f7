"""A minimal WebDriver BiDi client for Debian's Firefox. Playwright needs its own Firefox build or a newer version than Debian's."""

from __future__ import annotations

import asyncio
import itertools
import re
import shutil
from collections.abc import AsyncIterator
from contextlib import asynccontextmanager
from pathlib import Path
from typing import Any

import aiohttp

FIREFOX = shutil.which("firefox-esr") or shutil.which("firefox")
WAIT_SECONDS = 30.0
POLL_SECONDS = 0.1
ENTER = "\ue007"  # WebDriver's code point for the Enter key.
_LISTENS = re.compile(rb"WebDriver BiDi listening on (ws://\S+)")


class Firefox:
    """A Firefox window. `errors` collects the exceptions and console errors of its pages."""

    def __init__(self, socket: aiohttp.ClientWebSocketResponse) -> None:
        self._socket = socket
        self._numbers = itertools.count(1)
        self._window = ""
        self.errors: list[str] = []

    @classmethod
    @asynccontextmanager
    async def started(cls, profile: Path) -> AsyncIterator[Firefox]:
        """Start a headless Firefox with its profile in the empty folder `profile`, and kill it on exit."""
        assert FIREFOX is not None
        process = await asyncio.create_subprocess_exec(
            FIREFOX, "--headless", "--no-remote", "--profile", str(profile), "--remote-debugging-port", "0",
            stdout=asyncio.subprocess.DEVNULL, stderr=asyncio.subprocess.PIPE,
        )  # fmt: skip
        try:
            assert process.stderr is not None
            async with asyncio.timeout(WAIT_SECONDS):
                while (found := _LISTENS.search(await process.stderr.readline())) is None:
                    assert process.returncode is None
            async with (
                aiohttp.ClientSession() as session,
                session.ws_connect(f"{found[1].decode()}/session", max_msg_size=0) as socket,
            ):
                window = cls(socket)
                await window.request("session.new", capabilities={})
                await window.request("session.subscribe", events=["log.entryAdded"])
                tree = await window.request("browsingContext.getTree")
                window._window = tree["contexts"][0]["context"]
                yield window
        finally:
            process.kill()
            await process.communicate()

    async def request(self, method: str, **parameters: Any) -> Any:
        """Send a BiDi command and return its result."""
        number = next(self._numbers)
        await self._socket.send_json({"id": number, "method": method, "params": parameters})
        async with asyncio.timeout(WAIT_SECONDS):
            while True:
                body = await self._socket.receive_json()
                if body.get("method") == "log.entryAdded" and body["params"]["level"] == "error":
                    self.errors.append(str(body["params"]["text"]))
                if body.get("id") == number:
                    assert body["type"] == "success", body
                    return body["result"]

    async def go(self, url: str) -> None:
        """Load a page."""
        await self.request("browsingContext.navigate", context=self._window, url=url, wait="complete")

    async def see(self, selector: str, *, count: int = 1) -> list[Any]:
        """Wait until exactly `count` elements match the selector, and return them."""
        async with asyncio.timeout(WAIT_SECONDS):
            while True:
                locator = {"type": "css", "value": selector}
                found = await self.request(
                    "browsingContext.locateNodes", context=self._window, locator=locator
                )
                if len(found["nodes"]) == count:
                    return list(found["nodes"])
                await asyncio.sleep(POLL_SECONDS)

    async def click(self, selector: str) -> None:
        """Click the single element that matches the selector."""
        (node,) = await self.see(selector)
        await self.request(
            "script.callFunction", functionDeclaration="(node) => node.scrollIntoView({ block: 'center' })",
            arguments=[node], target={"context": self._window}, awaitPromise=False,
        )  # fmt: skip
        origin = {"type": "element", "element": {"sharedId": node["sharedId"]}}
        moves = [
            {"type": "pointerMove", "x": 0, "y": 0, "origin": origin},
            {"type": "pointerDown", "button": 0},
            {"type": "pointerUp", "button": 0},
        ]
        await self._act({"type": "pointer", "id": "mouse", "actions": moves})

    async def type(self, text: str) -> None:
        """Type the text into the focused element."""
        keys = [{"type": kind, "value": key} for key in text for kind in ("keyDown", "keyUp")]
        await self._act({"type": "key", "id": "keyboard", "actions": keys})

    async def _act(self, source: dict[str, Any]) -> None:
        await self.request("input.performActions", context=self._window, actions=[source])
