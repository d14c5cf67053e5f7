"""Playwright's `expect`, with cheaper waiting for the most frequent assertions.

Each time Playwright polls an assertion about one element and finds it unmet, it computes the ARIA tree of the page, in case it
needs an error message. `Locator.wait_for` and assertions about lists do not. So the methods below wait with those.
"""

from typing import Any

from playwright import async_api
from playwright.async_api import Locator, Page

WAIT_MS = 20_000

async_api.expect.set_options(timeout=WAIT_MS)


class Assertions:
    """The methods of Playwright's `LocatorAssertions`."""

    def __init__(self, locator: Locator) -> None:
        self._locator = locator
        self._original = async_api.expect(locator)

    def __getattr__(self, name: str) -> Any:
        return getattr(self._original, name)

    async def to_be_visible(self) -> None:
        await self._locator.wait_for(state="visible")

    async def to_be_attached(self) -> None:
        await self._locator.wait_for(state="attached")

    async def to_have_attribute(self, *expected: Any, **options: Any) -> None:
        await self.to_be_attached()
        await self._original.to_have_attribute(*expected, **options)

    async def to_have_text(self, expected: Any, **options: Any) -> None:
        # A list of one text also requires that there is exactly one element.
        await self._original.to_have_text(expected if isinstance(expected, list) else [expected], **options)

    async def to_contain_text(self, expected: Any, **options: Any) -> None:
        if not isinstance(expected, list):
            # This alone would accept several elements.
            await self._original.to_contain_text([expected], **options)
        await self._original.to_contain_text(expected, **options)


def expect(subject: Locator | Page) -> Any:
    """Return the assertions about a locator or a page."""
    return Assertions(subject) if isinstance(subject, Locator) else async_api.expect(subject)
