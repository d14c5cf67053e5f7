"""Browser contexts that tests use one after another, because a renderer process is slow until it has run for a while.

A new context needs a new renderer, which loads fonts and locale data and compiles Playwright's scripts and axe-core again.
Here a blank tab keeps each context's renderer alive. A test gets a tab of its own, and everything that outlives a tab is erased
afterwards. `test_profiles.py` checks that.
"""

from collections import defaultdict
from collections.abc import AsyncIterator
from contextlib import asynccontextmanager
from dataclasses import dataclass, field
from typing import Any

from playwright.async_api import Browser, BrowserContext, CDPSession, Frame, Page
from yarl import URL


@dataclass
class Profile:
    """A context, its blank tab, and the origins that its tabs have visited since it was last erased."""

    context: BrowserContext
    blank: Page
    devtools: CDPSession
    permissions: list[str]
    origins: set[str] = field(default_factory=set)

    @classmethod
    async def create(cls, browser: Browser, options: dict[str, Any]) -> Profile:
        """Create a context with these options of `new_context`."""
        context = await browser.new_context(**options)
        blank = await context.new_page()
        await blank.evaluate("() => { window.RealDate = Date; }")
        profile = cls(context, blank, await context.new_cdp_session(blank), options["permissions"])
        context.on("page", lambda page: page.on("framenavigated", profile._record_origin))
        return profile

    def _record_origin(self, frame: Frame) -> None:
        if frame.url.startswith("http"):
            self.origins.add(str(URL(frame.url).origin()))

    async def has_real_clock(self) -> bool:
        """Return False if a test has used `page.clock`, which changes the whole context and cannot be undone."""
        return bool(await self.blank.evaluate("Date === RealDate"))

    async def erase(self) -> None:
        """Close the test's tabs, and restore the storage, cookies, cache, permissions and network of a new context."""
        for page in self.context.pages:
            if page is not self.blank:
                await page.close()
        while self.origins:
            everything = {"origin": self.origins.pop(), "storageTypes": "all"}
            await self.devtools.send("Storage.clearDataForOrigin", everything)
        await self.devtools.send("Network.clearBrowserCache")
        await self.context.clear_cookies()
        await self.context.clear_permissions()
        await self.context.grant_permissions(self.permissions)
        await self.context.set_offline(False)


class Profiles:
    """The idle contexts of one browser, by their options."""

    def __init__(self, browser: Browser) -> None:
        self._browser = browser
        self._idle: dict[str, list[Profile]] = defaultdict(list)

    @asynccontextmanager
    async def borrow(self, options: dict[str, Any]) -> AsyncIterator[BrowserContext]:
        """Yield an empty context with these options of `new_context`. Nobody else uses it meanwhile."""
        idle = self._idle[repr(options)]
        profile = idle.pop() if idle else await Profile.create(self._browser, options)
        try:
            yield profile.context
        finally:
            if await profile.has_real_clock():
                await profile.erase()
                idle.append(profile)
            else:
                await profile.context.close()
