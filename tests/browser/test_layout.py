"""Walks every screen on phones, a tablet and a laptop, in Russian and English, with long and similar names."""

from dataclasses import asdict
from pathlib import Path

import pytest

from tests.api.conftest import PASSWORD, Node
from tests.api.support.accounts import add_sample_customer, add_sample_member
from tests.browser import layout
from tests.browser.conftest import OpenPage
from tests.browser.owners import set_clock
from tests.browser.pages import goto_as

NARROW = "width: 5em; overflow: hidden; white-space: nowrap"
COVER = "<p style='position: fixed; inset: 0; margin: 0'>Cover</p>"


@pytest.mark.timeout(300)
@pytest.mark.parametrize(
    ("language", "width", "height"), [*layout.cases(layout.TIGHTEST, layout.LAPTOP), *layout.BETWEEN]
)
async def test_every_screen_fits(
    node: Node, open_page: OpenPage, tmp_path: Path, language: str, width: int, height: int
) -> None:
    screens = await layout.furnish(node, language)
    await assert_screens_fit(node, open_page, tmp_path, screens, (language, width, height))


@pytest.mark.timeout(300)
async def test_members_journeys_fit_the_narrowest_phone(
    node: Node, open_page: OpenPage, tmp_path: Path
) -> None:
    """The demo has the fullest header and the most tabs."""
    screens = await layout.furnish(node, layout.NARROWEST[0])
    node.replica.cluster = "demo"
    await add_sample_member(node)
    await add_sample_customer(node)
    journeys = {
        login: [screen for screen in screens[login] if screen.route.partition("?")[0] in layout.JOURNEY_VIEWS]
        for login in (layout.VISITOR, layout.CUSTOMER, layout.EMPLOYEE)
    }
    await assert_screens_fit(node, open_page, tmp_path, journeys, layout.NARROWEST)


async def assert_screens_fit(
    node: Node,
    open_page: OpenPage,
    tmp_path: Path,
    screens_by_login: dict[str, list[layout.Screen]],
    case: tuple[str, int, int],
) -> None:
    """Check the screens in a language and a window's size. Each screen with a fault leaves a screenshot in `tmp_path`."""
    language, width, height = case
    device = "desktop" if (width, height) == max(layout.WINDOWS) else "phone"  # A "phone" has touch.
    url = str(node.client.make_url("/"))
    report = []
    for login, screens in screens_by_login.items():
        page = await open_page("about:blank", language=language, device=device)
        await page.set_viewport_size({"width": width, "height": height})
        await set_clock(page, node)
        if login == layout.VISITOR:
            await page.goto(url)
        else:
            await goto_as(page, url, login, PASSWORD)
        for number, screen in enumerate(screens):
            if faults := await page.evaluate(layout.SCRIPT, asdict(screen)):
                picture = tmp_path / f"{login or 'visitor'}-{number}.png"
                await page.screenshot(path=picture, full_page=True)
                report += [f"{screen}, {picture}:", *faults]
    assert not report, "\n".join(report)


@pytest.mark.parametrize(
    ("html", "fault"),
    [
        ("<p style='width: 3em; overflow-wrap: anywhere'>Переговорная</p>", "breaks"),
        (f"<p style='{NARROW}'>Coworking on the Neva</p><p>Coworking on the Moika</p>", "is cut"),
        (f"<select style='{NARROW}'><option>Coworking north<option>Coworking south</select>", "is cut"),
        ("<button style='width: 3em'>Забронировать</button>", "runs out"),
        ("<button style='padding: 0'>Book</button>", "touches the border"),
        ("<li><b style='margin-right: -2em'>08:00</b><b>09:00</b></li>", "runs into"),
        (f"<button>Book</button>{COVER}", "is covered"),
        ("<button style='position: fixed; top: 110vh'>Cancel</button>", "off the screen"),
        ("<p style='width: 120vw'>Wide</p>", "px wide"),
        ("<h2 id='twin'>Waitlist</h2><p id='twin' hidden>Loading</p>", "is repeated"),
    ],
)
async def test_check_finds_a_planted_fault(open_page: OpenPage, html: str, fault: str) -> None:
    page = await open_page("about:blank")
    await page.set_content(f"<!doctype html>{html}")
    faults = await page.evaluate(layout.SCRIPT, {})
    assert faults
    assert all(fault in text for text in faults)
