"""A seeded random walk of a customer through Book and Move, on a phone with a wrong clock.

She taps across spaces with different slots and rules. A rival takes her desks, and she registers on the way. After each step:

- the page offers what she last chose, or else says what it has substituted;
- the offered desk is free, and other hours and the waitlist appear only if none is;
- the button is live exactly if the rules allow the offer, and what is stored is what stood beside it.

DESKRAFT_TEST_SEED selects other walks. Times of day are minutes since midnight.
"""

import asyncio
import random
import re
import time
from typing import NamedTuple

import pytest

from scripts.tools.seeds import seed_of_run
from tests.api.conftest import PASSWORD
from tests.api.support.admin_spaces import good
from tests.browser.assertions import WAIT_MS, expect
from tests.browser.booking import bar, stage, start_chip, tile
from tests.browser.owners import FREEZE_DATE, MONDAY, TUESDAY, called
from tests.browser.pages import row_action

WALKS = 4
STEPS = 24
HOUR = 60
DESKS = ("X1", "X2", "X3")  # Every space has these IDs.
OFFER = re.compile(r"(X\d) · (\d\d:\d\d)–(\d\d:\d\d)")


class Space(NamedTuple):
    slot: int
    opens: int
    closes: int
    policy: dict[str, int]


SPACES = {
    "river": Space(30, 8 * HOUR, 22 * HOUR, {}),
    "canal": Space(60, 10 * HOUR, 20 * HOUR, {"longest_minutes": 2 * HOUR}),
    # It is Sunday, 15:00, so the notice period ends on Monday at 13:00.
    "tower": Space(30, 9 * HOUR, 18 * HOUR, {"notice_minutes": 22 * HOUR, "daily_minutes": 3 * HOUR}),
}


def clock(minutes):
    return f"{minutes // HOUR:02}:{minutes % HOUR:02}"


def minutes_of(text):
    return int(text[:2]) * HOUR + int(text[3:5])


async def eventually(check):
    """Repeat an async check until its assertions hold, because the page follows a step with a delay."""
    deadline = time.monotonic() + WAIT_MS / 1000
    while time.monotonic() < deadline:
        try:
            return await check()
        except AssertionError:
            await asyncio.sleep(0.1)
    return await check()


class Walk:
    """Drives the page, and keeps its own record of her choice and of the rival's bookings."""

    def __init__(self, node, admin, page, rng):
        self.node = node
        self.admin = admin
        self.page = page
        self.rng = rng
        self.space_id = "river"
        self.date = MONDAY
        self.start = 14 * HOUR
        self.minutes = 2 * HOUR
        self.desk = ("", "")  # A space and a seat.
        self.taken = set()  # Half hours, as (space, date, seat, start).
        self.token = ""
        self.stored = 0

    @property
    def space(self):
        return SPACES[self.space_id]

    def cells(self, seat, start, end):
        return {(self.space_id, self.date, seat, minute) for minute in range(start, end, 30)}

    def free_desks(self, start, end):
        return [seat for seat in DESKS if not self.taken & self.cells(seat, start, end)]

    def is_allowed(self, start, end):
        policy = self.space.policy
        longest = policy.get("longest_minutes") or policy.get("daily_minutes") or 24 * HOUR
        is_too_soon = "notice_minutes" in policy and self.date == MONDAY and start < 13 * HOUR
        return end - start <= longest and not is_too_soon

    # The properties.

    def check_hours(self, text, start, end):
        slot, opens, closes, _ = self.space
        her_end = self.start + self.minutes
        if opens <= self.start and her_end <= closes and self.start % slot == her_end % slot == 0:
            assert (start, end) == (self.start, her_end), text
            assert "hours have changed" not in text
        else:
            assert f"hours have changed: {clock(self.start)}–" in text
            assert end - start < self.minutes + slot, text

    def check_offer(self, text):
        match = OFFER.search(text)
        assert match, text
        seat, start, end = match[1], minutes_of(match[2]), minutes_of(match[3])
        self.check_hours(text, start, end)
        assert f"{self.date[-2:]} November" in text
        assert self.space_id.title() in text
        assert seat in self.free_desks(start, end), text
        her_space, her_seat = self.desk
        if her_space == self.space_id and seat != her_seat:
            assert her_seat not in self.free_desks(start, end), text
            assert re.search(f"{her_seat} (is|was just) taken", text), text
        return seat, start, end

    async def check_bar(self):
        """Return the offer as (seat, start, end). The seat is None if the hours are full."""
        text, is_live = await bar(self.page).evaluate(
            "bar => [bar.textContent, bar.matches(':has(.main:enabled)')]"
        )
        if "No desks are free" in text:
            start, end = map(minutes_of, re.findall(r"\d\d:\d\d", text)[:2])
            self.check_hours(text, start, end)
            assert not self.free_desks(start, end), text
            return None, start, end
        seat, start, end = self.check_offer(text)
        assert "Wait for" not in text
        assert is_live == self.is_allowed(start, end), text
        return seat, start, end

    async def offer(self):
        await expect(stage(self.page)).to_have_attribute("data-day", f"{self.space_id} {self.date}")
        return await eventually(self.check_bar)

    async def check_stored(self, seat, start, end):
        await expect(bar(self.page).locator("h2")).to_have_text(
            f"Booked: Desk {seat} · {clock(start)}–{clock(end)}"
        )
        (booking,) = (await good(await self.node.get("/history?status=confirmed", self.token)))["items"]
        assert (booking["space_id"], booking["seat_id"]) == (self.space_id, seat)
        assert (booking["starts_at"][:16], booking["ends_at"][11:16]) == (
            f"{self.date}T{clock(start)}",
            clock(end),
        )
        self.stored += 1

    # The steps.

    async def pick_space(self):
        self.space_id = self.rng.choice([key for key in SPACES if key != self.space_id])
        await self.page.get_by_label("Space", exact=True).select_option(self.space_id)

    async def pick_date(self):
        self.date = TUESDAY if self.date == MONDAY else MONDAY
        await self.page.locator(f".date-strip [value='{self.date}']").tap()

    async def pick_length(self, scope="main"):
        lengths = self.page.locator(f"{scope} [name=slots]")
        slots = self.rng.randint(1, min(7, await lengths.locator("option").count()))
        self.minutes = slots * self.space.slot
        assert self.is_allowed(14 * HOUR, 14 * HOUR + self.minutes)
        await lengths.select_option(str(slots))

    async def pick_start(self, scope="main"):
        chips = self.page.locator(f"{scope} .time-starts input:enabled")
        self.start = minutes_of(
            self.rng.choice(await chips.evaluate_all("all => all.map(chip => chip.value.slice(11))"))
        )
        await start_chip(self.page.locator(scope), clock(self.start)).tap()

    async def pick_desk(self):
        self.desk = self.space_id, self.rng.choice(DESKS)
        await tile(self.page, self.desk[1]).tap()

    async def reload(self):
        await self.page.reload()

    async def take_last_slot(self, seat, end):
        start = end - self.space.slot
        place = {
            "space_id": self.space_id,
            "seat_id": seat,
            "starts_at": f"{self.date}T{clock(start)}:00+03:00",
        }
        await called(self.node, self.admin, "/api/v1/bookings", {**place, "guest": {"name": "Rival"}})
        self.taken |= self.cells(seat, start, end)

    async def lose_desk(self):
        seat, _, end = await self.offer()
        if seat:
            await self.take_last_slot(seat, end)

    async def lose_all_and_go_elsewhere(self):
        _, start, end = await self.offer()
        for seat in self.free_desks(start, end):
            await self.take_last_slot(seat, end)
        await self.offer()
        here = self.space_id
        for self.space_id in SPACES:
            slot, opens, closes, _ = self.space
            fits = opens <= start and end <= closes and start % slot == end % slot == 0
            if fits and self.is_allowed(start, end) and self.free_desks(start, end):
                self.start, self.minutes = start, end - start
                name = f"{self.space_id.title()} · {clock(start)}–{clock(end)}"
                await bar(self.page).get_by_role("button", name=name).tap()
                return
        self.space_id = here

    async def register(self):
        await self.page.locator("dialog [name=username]").fill("marina")
        await self.page.locator("dialog [name=password]").fill(PASSWORD)
        await self.page.get_by_role("button", name="Register").tap()
        await expect(self.page.locator("#account")).to_be_visible()
        answer = await self.node.post("/api/v1/auth/login", {"login": "marina", "password": PASSWORD})
        self.token = (await good(answer))["access_token"]

    async def book(self):
        """Book the offer, move it, and cancel it. A visitor may lose the desk while she registers."""
        seat, start, end = await self.offer()
        if not seat or not self.is_allowed(start, end):
            return
        await bar(self.page).locator(".main").tap()
        self.start, self.minutes, self.desk = start, end - start, (self.space_id, seat)
        if not self.token:
            is_lost = self.rng.random() < 0.5
            if is_lost:
                await self.take_last_slot(seat, end)
            await self.register()
            if is_lost:
                return
        await self.check_stored(seat, start, end)
        await self.move((start, end - start))
        await bar(self.page).get_by_role("button", name="Cancel booking").tap()
        await self.page.locator(".toast", has_text="Cancelled").get_by_role("button", name="Close").tap()
        self.start, self.minutes, self.desk = start, end - start, ("", "")

    async def move(self, booked):
        await row_action(bar(self.page), "move")
        await expect(self.page.locator("dialog [name=move-seat]")).to_be_visible()
        await self.pick_length("dialog")
        has_start = await self.page.locator("dialog .time-starts input:enabled").count()
        if has_start:
            await self.pick_start("dialog")
        footer = self.page.locator("dialog footer")
        if not has_start or (self.start, self.minutes) == booked:
            await footer.get_by_role("button", name="Keep as is").tap()
            return
        offer = self.check_offer(await footer.text_content())
        await footer.locator(".main").tap()
        await self.check_stored(*offer)
        await self.page.locator(".toast .only").tap()


async def add_spaces(node, admin):
    for space_id, (slot, opens, closes, policy) in SPACES.items():
        hours = {
            "timezone": "Europe/Moscow",
            "opens": clock(opens),
            "closes": clock(closes),
            "slot_minutes": slot,
        }
        space = {"id": space_id, "name": space_id.title(), "seats": [{"id": seat} for seat in DESKS], **hours}
        await called(node, admin, "/api/v1/admin/spaces", space)
        await good(await node.patch(f"/api/v1/admin/spaces/{space_id}", {"policy": policy}, admin))
    await good(await node.patch("/api/v1/admin/spaces/hq", {"retired": True}, admin))


@pytest.mark.timeout(300)
@pytest.mark.parametrize("number", range(WALKS))
async def test_page_offers_and_stores_what_she_last_chose(node, open_page, number):
    rng = random.Random(f"{seed_of_run()} {number}")
    admin = await node.admin()
    await add_spaces(node, admin)
    page = await open_page("about:blank", device="phone")
    wrong_time = node.replica.now_ms() + rng.choice((-50, -1, 1, 50)) * 3_600_000
    await page.add_init_script(
        f"({FREEZE_DATE})({wrong_time}); localStorage['book.seed'] = {rng.randrange(100)}"
    )
    await page.goto(str(node.client.make_url(f"/#/book?space=river&date={MONDAY}&hours=14:00-16:00")))
    walk = Walk(node, admin, page, rng)
    frequent = [walk.pick_space, walk.pick_length, walk.pick_start, walk.pick_desk, walk.lose_desk, walk.book]
    steps = [*frequent, *frequent, walk.pick_date, walk.reload, walk.lose_all_and_go_elsewhere]
    taken = 0
    while taken < STEPS or not walk.stored:
        offer = await walk.offer()
        step = rng.choice(steps)
        print(walk.space_id, walk.date, offer, step.__name__)
        await step()
        taken += 1
    await walk.offer()
