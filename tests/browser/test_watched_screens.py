"""The screens that stay open all day leave a hung node while idle, and members' screens send nothing for that."""

from deskraft import AsyncClient
from scripts.tools.cluster.cluster import ADMIN_LOGIN, ADMIN_PASSWORD, ProcessCluster
from tests.browser.assertions import expect
from tests.browser.conftest import OpenPage
from tests.browser.pages import goto_as
from tests.browser.support.navigation import open_view

# Counts the requests of `watchNode`. The hang detection's own probes are "no-cors", or go to other nodes.
COUNT_PULSES = """() => {
    const realFetch = fetch;
    window.pulses = 0;
    window.fetch = (url, options) => {
        pulses += url === `${location.origin}/livez` && options.mode !== "no-cors";
        return realFetch(url, options);
    };
}"""


async def test_idle_entrance_screen_and_front_desk_move_their_streams_from_a_hung_node(
    cluster: ProcessCluster, open_page: OpenPage
) -> None:
    leader = await cluster.wait_for_leader()
    hung = next(node for node in cluster if node is not leader)
    async with AsyncClient([leader.url]) as client:
        await client.login(ADMIN_LOGIN, ADMIN_PASSWORD)
        kiosk = await client.add_kiosk("hq", "Lobby")
        entrance = await open_page(f"{hung.url}/#{kiosk.link.link.partition('#')[2]}")
        desk = await open_page("about:blank")
        await goto_as(desk, f"{hung.url}/#/desk?space=hq&as=seats", ADMIN_LOGIN, ADMIN_PASSWORD)
        for page in (entrance, desk):
            await page.evaluate(COUNT_PULSES)
        for page in (entrance, desk):
            await page.wait_for_function("() => pulses > 0")
        hung.pause()
        try:
            await client.premises.revise_seat("hq", "A1", label="Renamed")
            for page in (entrance, desk):
                await expect(page.locator("main")).to_contain_text("Renamed")
        finally:
            hung.resume()
            await cluster.wait_until_ready()


async def test_members_screens_send_no_pulses_even_after_a_visit_to_the_front_desk(
    cluster: ProcessCluster, open_page: OpenPage
) -> None:
    page = await open_page("about:blank")
    await page.clock.install()
    await goto_as(page, f"{cluster.urls[0]}/#/desk", ADMIN_LOGIN, ADMIN_PASSWORD)
    await page.evaluate(COUNT_PULSES)
    await page.wait_for_function("() => pulses > 0")
    for route in ("book", "mine"):
        await open_view(page, route)
        await page.evaluate("pulses = 0")
        await page.clock.run_for(10_000)
        assert await page.evaluate("pulses") == 0
