"""What a test can do with a browser window, whatever the engine."""

import asyncio
import json
import os
import signal
import time
from abc import ABC, abstractmethod
from collections.abc import AsyncIterator
from contextlib import asynccontextmanager, suppress
from typing import Any

from scripts.tools.cluster.cluster import die_with_parent

WAIT_SECONDS = 60.0
POLL_SECONDS = 0.15
ENTER = "\ue007"  # WebDriver's code point for the Enter key.
TIMEZONE = "Europe/Moscow"

_MATCHES = """(selector, text) => [...document.querySelectorAll(selector)]
  .filter((node) => node.getClientRects().length && node.textContent.includes(text))"""
# The middle of the element, once it is enabled, has stopped moving and is not covered by another element.
_CLICK_POINT = f"""async (selector, text) => {{
  const [node] = ({_MATCHES})(selector, text);
  if (!node || node.disabled) return null;
  const middle = () => {{
    const box = node.getBoundingClientRect();
    return [Math.round(box.x + box.width / 2), Math.round(box.y + box.height / 2)];
  }};
  const point = middle();
  await new Promise((resolve) => setTimeout(resolve, 100));
  if (node.ariaDisabled === "true") return null;
  if (node.contains(document.elementFromPoint(...point))) return `${{point}}` === `${{middle()}}` ? point : null;
  node.scrollIntoView({{ block: "center", inline: "center", behavior: "instant" }});
  return null;
}}"""


class Window(ABC):
    """One window of a browser. Clicks and keys are real input events."""

    @abstractmethod
    async def go(self, url: str) -> None:
        """Load a page."""

    @abstractmethod
    async def resize(self, width: int, height: int) -> None:
        """Set the size of the viewport, in CSS pixels."""

    @abstractmethod
    async def delete_cookies(self) -> None:
        """Delete the cookies of the open page."""

    @abstractmethod
    async def screenshot(self) -> bytes:
        """Return the viewport as a PNG file."""

    @abstractmethod
    async def _evaluate(self, expression: str) -> str:
        """Return the string that a promise resolves with."""

    @abstractmethod
    async def _perform(self, source: dict[str, Any]) -> None:
        """Perform the actions of one WebDriver input source."""

    async def call(self, function: str, *args: Any) -> Any:
        """Call a JavaScript function in the page. The arguments and the result travel as JSON."""
        result = f"await ({function})(...{json.dumps(args)})"
        return json.loads(await self._evaluate(f"(async () => JSON.stringify(({result}) ?? null))()"))

    async def until(self, function: str, *args: Any) -> Any:
        """Call a JavaScript function until its result is truthy, and return that result."""
        give_up_at = time.monotonic() + WAIT_SECONDS
        while not (result := await self.call(function, *args)):
            if time.monotonic() > give_up_at:
                text = await self.call("() => document.body.innerText")
                raise AssertionError(f"timed out waiting for {args or function}; the page shows:\n{text}")
            await asyncio.sleep(POLL_SECONDS)
        return result

    async def see(self, selector: str, text: str = "", *, count: int = 1) -> None:
        """Wait until exactly `count` rendered elements match the selector and contain the text."""
        await self.until(f"(count, ...args) => ({_MATCHES})(...args).length === count", count, selector, text)

    async def click(self, selector: str, text: str = "") -> None:
        """Click the first rendered element that matches the selector and contains the text."""
        x, y = await self.until(_CLICK_POINT, selector, text)
        actions = [
            {"type": "pointerMove", "x": x, "y": y},
            {"type": "pointerDown", "button": 0},
            {"type": "pointerUp", "button": 0},
        ]
        await self._perform(
            {"type": "pointer", "id": "mouse", "parameters": {"pointerType": "mouse"}, "actions": actions}
        )

    async def type(self, text: str) -> None:
        """Type the text into the focused element."""
        keys = [{"type": kind, "value": key} for key in text for kind in ("keyDown", "keyUp")]
        await self._perform({"type": "key", "id": "keyboard", "actions": keys})


@asynccontextmanager
async def running(
    *command: str, env: dict[str, str], **options: Any
) -> AsyncIterator[asyncio.subprocess.Process]:
    """Run a program apart from the user's desktop and its services, and end the program and its children on exit."""
    isolated = {
        "PATH": os.environ["PATH"],
        "TZ": TIMEZONE,
        "DBUS_SESSION_BUS_ADDRESS": "disabled:",
        "DBUS_SYSTEM_BUS_ADDRESS": "disabled:",
        "NO_AT_BRIDGE": "1",
    }
    process = await asyncio.create_subprocess_exec(
        *command, env=isolated | env, start_new_session=True, preexec_fn=die_with_parent, **options
    )
    try:
        yield process
    finally:
        with suppress(ProcessLookupError):
            os.killpg(process.pid, signal.SIGTERM)
        await process.communicate()


async def wait_for_port(port: int) -> None:
    """Wait until a program listens on a loopback port."""
    async with asyncio.timeout(WAIT_SECONDS):
        while True:
            with suppress(ConnectionRefusedError):
                _, writer = await asyncio.open_connection("127.0.0.1", port)
                writer.close()
                return
            await asyncio.sleep(POLL_SECONDS)
