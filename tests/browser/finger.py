"""Presses at a position that was chosen earlier. A locator cannot do that, because it finds its button anew."""

import random
from pathlib import Path
from typing import NamedTuple

from playwright.async_api import Locator, Page


class Choice(NamedTuple):
    """What the user has read: the button's text, and the text of its row, toast or bar."""

    label: str
    subject: str


async def at_rest(page: Page) -> None:
    """Wait until a page with a `Finger` has no request, held control or recent change."""
    await page.evaluate("finger.atRest()")


class Finger:
    """A finger, or the Enter key, whose owner needs a moment to notice a change. `finger.js` keeps the time."""

    def __init__(self, page: Page) -> None:
        self.page = page
        self.position: list[float] | None = None

    @classmethod
    async def on(cls, page: Page) -> Finger:
        """Add a finger to a page that has yet to load."""
        await page.add_init_script(path=Path(__file__).with_suffix(".js"))
        return cls(page)

    async def choose(self, button: Locator, *, by_key: bool = False) -> Choice:
        """Move the finger over a button, or the focus to it."""
        await button.wait_for()
        return await self._aim(button, 0, by_key=by_key)

    async def choose_among(self, buttons: Locator, rng: random.Random, *, by_key: bool = False) -> Choice:
        """Choose one of the buttons at random."""
        await buttons.first.wait_for()
        return await self._aim(buttons, rng.random(), by_key=by_key)

    async def _aim(self, buttons: Locator, share: float, *, by_key: bool) -> Choice:
        """Count the buttons and aim at one in the same step, because a toast may leave at any moment."""
        await at_rest(self.page)
        aim = await buttons.evaluate_all(
            "(buttons, [share, byKey]) => finger.aim(buttons[Math.floor(share * buttons.length)], byKey)",
            [share, by_key],
        )
        self.position = aim["position"]
        return Choice(aim["label"], aim["subject"])

    async def wait_for_change(self) -> None:
        """Wait until another button is under the finger, or else until the page is at rest."""
        await self.page.evaluate("finger.untilChange()")

    async def press(self) -> bool:
        """Press, and return whether the chosen button had stayed as it was until then."""
        if self.position is None:
            await self.page.keyboard.press("Enter")
        elif await self.page.evaluate("navigator.maxTouchPoints"):
            await self.page.touchscreen.tap(*self.position)
        else:
            await self.page.mouse.click(*self.position)
        return bool(await self.page.evaluate("finger.wasDeliberate()"))

    async def press_late(self, delay_ms: int) -> None:
        """Press this long after the button under the finger has changed, or at once if it has not."""
        await self.page.evaluate("delay => finger.untilAfterChange(delay)", delay_ms)
        await self.press()
