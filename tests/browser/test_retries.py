"""Browser tests of how the page's API client reports a write that took several attempts."""

from playwright.async_api import Route

from tests.api.conftest import Node
from tests.browser.assertions import expect
from tests.browser.booking import bar
from tests.browser.conftest import OpenPage
from tests.browser.owners import MONDAY, booked, own_screen
from tests.browser.support.dialogs import dialog, expect_no_dialog, press_in_dialog, submit_dialog
from tests.browser.support.front_desk import booked_seats
from tests.browser.support.navigation import open_admin_view


async def test_unstored_refusal_after_unknown_outcome_is_not_final(
    unbundled: Node, open_page: OpenPage
) -> None:
    page = await open_page(str(unbundled.client.make_url("/")))
    await expect(page.get_by_role("heading", level=1)).to_be_attached()
    responses: list[tuple[int, str]] = []

    async def respond(route: Route) -> None:
        status, code = responses.pop(0)
        await route.fulfill(status=status, json={"type": f"urn:deskraft:problem:{code}", "status": status})

    await page.route("**/api/v1/bookings", respond)
    send = """async (unknown) => {
        const api = await import(new URL("lib/api.js", document.getElementById("app").src).href);
        return api.apiRequest("POST", "/api/v1/bookings", { body: {}, unknown }).catch((error) => error.code);
    }"""
    unknown, forbidden, taken = (503, "outcome-unknown"), (403, "forbidden"), (409, "seat-taken")
    outcome = ""
    for attempts, expected in [
        ([forbidden], "forbidden"),
        ([unknown, forbidden], "outcome-unknown"),
        ([(429, "too-many-attempts")], "outcome-unknown"),  # The same write is still in doubt.
        ([taken], "seat-taken"),
        ([(504, ""), (409, "not-yet")], "outcome-unknown"),
        ([taken], "seat-taken"),
        ([(507, "disk-full")], "disk-full"),
        ([(500, "internal")], "internal"),  # The node itself has failed, so a repeat would not help.
    ]:
        responses += attempts
        outcome = await page.evaluate(send, outcome == "outcome-unknown")
        assert outcome == expected
        assert not responses


async def test_booking_is_repeated_with_its_key_after_any_failure_of_a_gateway(
    node: Node, open_page: OpenPage
) -> None:
    """The node stores the booking at the first attempt, and a proxy replaces each answer but the last."""
    token = await node.user()
    page = await own_screen(node, open_page, f"book?space=hq&date={MONDAY}&hours=14:00-16:00&desk=hq/A1")
    failures = [
        {"status": 500, "content_type": "text/html", "body": "<h1>Proxy Error</h1>"},
        {"status": 500, "json": {"type": "about:blank", "title": "Internal Server Error"}},
        {"status": 520, "content_type": "text/plain", "body": "error code: 520"},
        {"status": 524, "json": {"type": "https://proxy.example/errors/524", "status": 524}},
    ]
    keys = []

    async def proxy(route: Route) -> None:
        keys.append(route.request.headers["idempotency-key"])
        response = await route.fetch()
        await route.fulfill(**(failures.pop(0) if failures else {"response": response}))

    await page.route("**/api/v1/bookings", proxy)
    await bar(page).get_by_role("button", name="Book", exact=True).click()
    await expect(bar(page)).to_have_attribute("data-mode", "done")
    assert keys == keys[:1] * 5
    assert await booked_seats(node, token) == [("A1", "confirmed")]


class Line:
    """Records the keys of the writes to a path. While it `loses_answers`, the writes arrive and the page learns nothing."""

    def __init__(self):
        self.keys = []
        self.loses_answers = True

    async def carry(self, route: Route) -> None:
        if route.request.method == "GET":
            return await route.fallback()
        self.keys.append(route.request.headers["idempotency-key"])
        response = await route.fetch()
        if not self.loses_answers:
            return await route.fulfill(response=response)
        # A refusal that is not stored ends the page's own attempts at once, and settles nothing.
        is_repeat = self.keys.count(self.keys[-1]) > 1
        status, code = (429, "too-many-attempts") if is_repeat else (503, "outcome-unknown")
        return await route.fulfill(status=status, json={"type": f"urn:deskraft:problem:{code}"})


async def sell_pack(page):
    await page.locator("main").get_by_role("button", name="Grant passes").first.click()
    await dialog(page).locator("[name=who]").fill("alice")
    await dialog(page).locator("[type=radio]").first.check()
    await dialog(page).locator("[name=amount]").fill("10")
    await submit_dialog(page)


async def unconfirmed_sale(node, page):
    alice, line = await node.user(), Line()

    async def balance():
        return sum(
            row["balance"] for row in (await (await node.get("/api/v1/me/passes", alice)).json())["balances"]
        )

    await page.route("**/api/v1/admin/passes", line.carry)
    await page.goto(str(node.client.make_url("/#/desk/passes")))
    await sell_pack(page)
    await expect(dialog(page)).to_contain_text("Press the same button again")
    line.loses_answers = False
    return balance


async def test_second_press_sells_nothing_more_and_a_second_pack_is_sold(node: Node, page) -> None:
    balance = await unconfirmed_sale(node, page)
    await submit_dialog(page)
    await expect_no_dialog(page)
    assert await balance() == 10
    await sell_pack(page)
    await expect_no_dialog(page)
    assert await balance() == 20


async def test_newly_opened_dialog_makes_a_new_sale(node: Node, page) -> None:
    balance = await unconfirmed_sale(node, page)
    await page.keyboard.press("Escape")
    await press_in_dialog(page, "Discard changes")
    await expect_no_dialog(page)
    await sell_pack(page)
    await expect_no_dialog(page)
    assert await balance() == 20


async def test_second_press_repeats_a_change_with_its_consent(node: Node, page) -> None:
    await booked(node, await node.user(), "A1", MONDAY, 20)
    line = Line()
    await open_admin_view(page, "space?id=hq&tab=days")
    await page.get_by_role("button", name="Add special days").click()
    await page.locator("[name=first]").fill(MONDAY)
    await press_in_dialog(page, "Add")
    await dialog(page).get_by_role("radio", name="Cancel them").check()
    await page.route("**/api/v1/admin/spaces/hq/**", line.carry)
    await press_in_dialog(page, "Apply (1 booking)")
    await expect(dialog(page)).to_contain_text("Press the same button again")
    line.loses_answers = False
    await press_in_dialog(page, "Add")
    await expect_no_dialog(page)
    assert line.keys == line.keys[:1] * 3


async def test_key_lasts_until_a_definite_answer_or_until_its_screen_writes_again(
    unbundled: Node, open_page: OpenPage
) -> None:
    page = await open_page(str(unbundled.client.make_url("/")))
    await expect(page.get_by_role("heading", level=1)).to_be_attached()
    lost = [(503, "outcome-unknown"), (403, "forbidden")]
    keys, responses = [], []

    async def respond(route: Route) -> None:
        keys.append(route.request.headers["idempotency-key"])
        status, code = responses.pop(0)
        await route.fulfill(status=status, json={"type": f"urn:deskraft:problem:{code}"})

    async def write(name, *answers):
        """Return the key with which the page has sent the write, and the code that its caller got."""
        responses.extend(answers)
        code = await page.evaluate(
            """async (name) => {
                const { api } = await import(new URL("lib/requests.js", document.getElementById("app").src).href);
                return api.post(`/api/v1/sink/${name}`).then(() => "", (error) => error.code);
            }""",
            name,
        )
        return keys[-1], code

    await page.route("**/api/v1/sink/*", respond)
    key, _ = await write("pause", *lost)
    assert await write("pause", (409, "affected-changed")) == (key, "affected-changed")
    assert await write("pause", (409, "seat-taken")) == (key, "seat-taken")
    next_key, _ = await write("pause", *lost)
    assert next_key != key
    await write("resume", (200, ""))
    assert (await write("pause", (200, "")))[0] != next_key

    await page.evaluate("document.body.appendChild(document.createElement('dialog')).showModal()")
    key, _ = await write("sell", *lost)
    await write("other", (200, ""))
    assert await write("sell", (200, "")) == (key, "")
    assert (await write("sell", (200, "")))[0] != key
