"""Films a phone and a desktop page at once, and writes them side by side as an animated WebP.

The pages' pixels come from Chromium's screencast and play at their real speed. Only the phone's frame, the caption, the mark of
a tap and the terminal are drawn around them.
"""

import asyncio
import base64
import io
import time
from bisect import bisect_right
from functools import cache
from pathlib import Path
from typing import Any, NamedTuple

from matplotlib import get_data_path
from PIL import Image, ImageDraw, ImageFont
from playwright.async_api import Locator, Page, ViewportSize

from tests.browser.assertions import expect

PHONE: ViewportSize = {"width": 390, "height": 780}
DESKTOP: ViewportSize = {"width": 600, "height": 900}
DESKTOP_PART = (0, 66, 600, 676)  # The part of the desktop page that is shown: below its header.
SIZE = (1080, 890)
PHONE_AT, DESKTOP_AT, TERMINAL_BOX = (34, 82), (460, 72), (460, 698, 1059, 871)
FRAME_MS = 80
TAP_SECONDS = 0.5
PAPER, INK, ALARM, TAP, PALE = "#dfe3e8", "#1c2433", "#b3261e", "#ff7800", "#d5dbe5"


class Caption(NamedTuple):
    """The line above the pages, and its background colour."""

    text: str
    colour: str = INK


class Track:
    """The values that one part of the picture has over time."""

    def __init__(self, first: Any) -> None:
        self._times, self._values = [0.0], [first]

    def add(self, value: Any, at: float | None = None) -> None:
        """Show the value from the Unix time `at` on, or from now on."""
        self._times.append(max(at or time.time(), self._times[-1]))
        self._values.append(value)

    def at(self, moment: float) -> Any:
        """Return the value that is shown at this Unix time."""
        return self._values[bisect_right(self._times, moment) - 1]


async def screencast(page: Page) -> Track:
    """Return a track that receives each PNG that the page paints from now on."""
    track = Track(await page.screenshot())
    session = await page.context.new_cdp_session(page)

    async def on_frame(frame: dict[str, Any]) -> None:
        track.add(base64.b64decode(frame["data"]), frame["metadata"]["timestamp"])
        await session.send("Page.screencastFrameAck", {"sessionId": frame["sessionId"]})

    session.on("Page.screencastFrame", on_frame)
    await session.send("Page.startScreencast", {"format": "png"})
    return track


class Film:
    """A recording that runs from its creation until `cut`."""

    def __init__(self, phone: Track, desktop: Track, terminal: str) -> None:
        self._captions, self._taps, self._terminal = Track(Caption("")), Track(None), Track(terminal)
        self._tracks = (phone, desktop, self._captions, self._taps, self._terminal)
        self._began = self._ended = time.time()

    def caption(self, text: str, colour: str = INK) -> None:
        """Show this caption from now on."""
        self._captions.add(Caption(text, colour))

    async def tap(self, target: Locator) -> None:
        """Close a ring on the phone's element, and tap its position. Unlike `Locator.tap`, this never scrolls the page."""
        await expect(target).to_be_enabled()
        box = await target.bounding_box()
        assert box is not None
        x, y = box["x"] + box["width"] / 2, box["y"] + box["height"] / 2
        for radius in range(44, 19, -4):
            self._taps.add((x, y, radius))
            await asyncio.sleep(TAP_SECONDS / 7)
        await target.page.touchscreen.tap(x, y)
        self._taps.add(None)

    async def write(self, text: str, seconds_per_character: float = 0.0) -> None:
        """Append text to the terminal."""
        for chunk in text if seconds_per_character else [text]:
            self._terminal.add(self._terminal.at(float("inf")) + chunk)
            await asyncio.sleep(seconds_per_character)

    def cut(self) -> None:
        """End the recording."""
        self._ended = time.time()

    def save(self, file: Path) -> None:
        """Write the animation, which repeats forever. A frame that equals the previous one only makes that one last longer."""
        scenes: list[list[Any]] = []
        durations_ms: list[int] = []
        for elapsed_ms in range(0, round((self._ended - self._began) * 1000), FRAME_MS):
            scene = [track.at(self._began + (elapsed_ms + FRAME_MS) / 1000) for track in self._tracks]
            if scenes and scene == scenes[-1]:
                durations_ms[-1] += FRAME_MS
            else:
                scenes.append(scene)
                durations_ms.append(FRAME_MS)
        first, *others = (_draw(*scene) for scene in scenes)
        # Only the changed part of a frame is stored. Lossy compression would leave traces of the earlier frames around it.
        first.save(
            file, save_all=True, append_images=others, duration=durations_ms, lossless=True, kmax=0, method=4
        )


@cache
def _font(name: str, size: int) -> ImageFont.FreeTypeFont:
    """Return one of the fonts that come with matplotlib, so that the picture does not depend on the system's fonts."""
    return ImageFont.truetype(Path(get_data_path()) / "fonts" / "ttf" / f"{name}.ttf", size)


def _draw(
    phone: bytes, desktop: bytes, caption: Caption, tap: tuple[float, float, int] | None, terminal: str
) -> Image.Image:
    frame = Image.new("RGB", SIZE, PAPER)
    draw = ImageDraw.Draw(frame)
    draw.rectangle((0, 0, SIZE[0], 56), caption.colour)
    draw.text((SIZE[0] / 2, 28), caption.text, "white", _font("DejaVuSans-Bold", 25), anchor="mm")
    left, top = PHONE_AT
    draw.rounded_rectangle(
        (left - 10, top - 10, left + PHONE["width"] + 9, top + PHONE["height"] + 9), 34, INK
    )
    _paste_rounded(frame, Image.open(io.BytesIO(phone)), PHONE_AT, 24)
    _paste_rounded(frame, Image.open(io.BytesIO(desktop)).crop(DESKTOP_PART), DESKTOP_AT, 10)
    draw.rounded_rectangle(TERMINAL_BOX, 10, INK)
    for row, line in enumerate(terminal.split("\n")[-6:]):
        colour = "#ff9d94" if line.startswith("$") else PALE
        draw.text(
            (TERMINAL_BOX[0] + 16, TERMINAL_BOX[1] + 12 + 25 * row), line, colour, _font("DejaVuSansMono", 18)
        )
    if tap is not None:
        x, y, radius = tap
        draw.circle((left + x, top + y), radius, outline=TAP, width=5)
    return frame


def _paste_rounded(frame: Image.Image, picture: Image.Image, at: tuple[int, int], radius: int) -> None:
    mask = Image.new("1", picture.size)
    ImageDraw.Draw(mask).rounded_rectangle((0, 0, picture.width - 1, picture.height - 1), radius, 1)
    frame.paste(picture, at, mask)
