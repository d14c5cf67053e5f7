"""A seeded random walk of a customer through Book and Move, on a phone with a wrong clock.

The customer taps across spaces with different slots and rules. A rival takes the chosen desks.
The customer registers on the way, keeps most bookings, reloads the page and presses Back. After each step:

- the page offers what the customer last chose, or else says what it has substituted;
- the offered desk is free, and other hours and the waitlist appear only if none is;
- the customer's own booking is shown if it covers the chosen hours, and named if it overlaps them;
- the button is live exactly if the rules allow the offer, and what is stored is what stood beside it.

DESKRAFT_TEST_SEED selects other walks. Times of day are minutes since midnight.
"""

import asyncio
import itertools
import random
import re
import time
from typing import NamedTuple

import pytest

from scripts.tools.seeds import seed_of_run
from tests.api.conftest import PASSWORD
from tests.api.support.responses import expect_ok
from tests.browser.assertions import WAIT_MS, expect
from tests.browser.booking import bar, close_ticket, stage, start_chip, tile
from tests.browser.owners import FREEZE_DATE, MONDAY, TUESDAY, called
from tests.browser.pages import row_action

SHORT_WALK = (0, 20)  # The number of a walk, and its least number of steps.
LONG_WALKS = [pytest.param(number, 50, marks=pytest.mark.nightly) for number in range(1, 5)]
HOUR = 60
DESKS = ("X1", "X2", "X3")  # Every space has these IDs.
OFFER = re.compile(r"(X\d) · (\d\d:\d\d)–(\d\d:\d\d)")
# The dropdown of durations is blank for a length above the limit, so the length is read from its label.
READ_BAR = """bar => [
    bar.checkVisibility() ? bar.textContent : "",
    bar.matches(":has(.main:enabled)"),
    document.querySelector(".time-starts :checked")?.value,
    Number(document.querySelector("[name=slots]")?.value),
    document.querySelector("[name=slots] + span")?.textContent,
]"""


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


def duration_of(text):
    return sum(
        int(number) * (HOUR if unit == "h" else 1) for number, unit in re.findall(r"(\d+)\s(h|min)", text)
    )


def record_of(booking):
    date, start = booking["starts_at"].split("T")
    return (
        booking["space_id"],
        date,
        booking["seat_id"],
        minutes_of(start),
        minutes_of(booking["ends_at"][11:]),
    )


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
    """Drives the page, and keeps its own record of the choice, the customer's bookings and the rival's."""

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
        self.kept = []  # The customer's bookings, as (space, date, seat, start, end).
        self.earlier_choices = []  # One for each entry of the browser's history.
        self.ticket_exits = itertools.cycle(
            [page.go_back, page.reload, self.cancel, lambda: close_ticket(page)]
        )
        self.token = ""

    @property
    def space(self):
        return SPACES[self.space_id]

    def cells(self, seat, start, end):
        return {(self.space_id, self.date, seat, minute) for minute in range(start, end, 30)}

    def free_desks(self, start, end):
        own_seats = {seat for seat, _, _ in self.own_during(start, end)}
        return [
            seat for seat in DESKS if seat not in own_seats and not self.taken & self.cells(seat, start, end)
        ]

    def own_during(self, start, end):
        of_day = [booking[2:] for booking in self.kept if booking[:2] == (self.space_id, self.date)]
        return [(seat, begins, ends) for seat, begins, ends in of_day if begins < end and start < ends]

    @property
    def longest(self):
        policy = self.space.policy
        if "daily_minutes" in policy:
            return policy["daily_minutes"] - sum(
                end - start for _, start, end in self.own_during(0, 24 * HOUR)
            )
        return policy.get("longest_minutes", 24 * HOUR)

    @property
    def choice(self):
        return self.space_id, self.date, self.start, self.minutes, self.desk

    def is_allowed(self, start, end):
        policy = self.space.policy
        is_too_soon = "notice_minutes" in policy and self.date == MONDAY and start < 13 * HOUR
        return end - start <= self.longest and not is_too_soon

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
            assert re.search(f"{her_seat} (is|was just) taken|already have Desk {her_seat}", text), text
        return seat, start, end

    async def check_bar(self):
        """Return the offer as (seat, start, end). The seat is None if the hours are full or the customer's own."""
        text, is_live, starts_at, slots, label = await bar(self.page).evaluate(READ_BAR)
        assert text
        start = minutes_of(starts_at[11:])
        end = start + (slots * self.space.slot or duration_of(label))
        self.check_hours(text, start, end)
        names = {
            own: f"Desk {own[0]} · {clock(own[1])}–{clock(own[2])}" for own in self.own_during(start, end)
        }
        picked = self.desk[1] if self.desk[0] == self.space_id else None
        covering = tuple(
            name
            for (seat, begins, ends), name in names.items()
            if begins <= start and end <= ends and picked in (None, seat)
        )
        if covering:
            assert text.startswith(covering) and "Your booking" in text, text
            return None, start, end
        assert all(f"You already have {name}" in text for name in names.values()), text
        if "No desks are free" in text:
            assert f"{clock(start)}–{clock(end)}" in text
            assert not self.free_desks(start, end), text
            return None, start, end
        seat, *hours = self.check_offer(text)
        assert hours == [start, end], text
        assert "Wait for" not in text
        assert is_live == self.is_allowed(start, end), text
        is_booked_elsewhere = any(
            space_id != self.space_id and date == self.date and begins < end and start < ends
            for space_id, date, _, begins, ends in self.kept
        )
        assert ("a booking at this time" in text) == (is_live and is_booked_elsewhere), text
        return seat, start, end

    async def offer(self):
        await expect(stage(self.page)).to_have_attribute("data-day", f"{self.space_id} {self.date}")
        return await eventually(self.check_bar)

    async def check_stored(self, seat, start, end):
        await expect(bar(self.page).locator("h2")).to_have_text(
            f"Booked: Desk {seat} · {clock(start)}–{clock(end)}"
        )
        bookings = (await expect_ok(await self.node.get("/history?status=confirmed", self.token)))["items"]
        assert sorted(map(record_of, bookings)) == sorted(
            [*self.kept, (self.space_id, self.date, seat, start, end)]
        )

    # The steps.

    async def pick_space(self):
        self.earlier_choices.append(self.choice)
        self.space_id = self.rng.choice([key for key in SPACES if key != self.space_id])
        await self.page.get_by_label("Space", exact=True).select_option(self.space_id)

    async def pick_date(self):
        self.date = TUESDAY if self.date == MONDAY else MONDAY
        await self.page.locator(f".date-strip [value='{self.date}']").tap()

    async def pick_length(self, scope="main"):
        lengths = self.page.locator(f"{scope} [name=slots]")
        slots = self.rng.randint(1, min(7, await lengths.locator("option").count()))
        self.minutes = slots * self.space.slot
        assert self.minutes <= self.longest or not self.longest
        if await lengths.is_hidden():  # Only one length is left, and it has a chip.
            assert await lengths.locator("option").count() == 1
            await self.page.locator(f"{scope} [name^=duration-]:checked").tap()
        else:
            await lengths.select_option(str(slots))

    async def pick_start(self, scope="main"):
        chips = self.page.locator(f"{scope} .time-starts input:enabled")
        self.start = minutes_of(
            self.rng.choice(await chips.evaluate_all("all => all.map(chip => chip.value.slice(11))"))
        )
        await start_chip(self.page.locator(scope), clock(self.start)).tap()

    async def pick_desk(self):
        _, start, end = await self.offer()
        own_seats = {seat for seat, _, _ in self.own_during(start, end)}
        if others := [seat for seat in DESKS if seat not in own_seats]:
            self.desk = self.space_id, self.rng.choice(others)
            await tile(self.page, self.desk[1]).tap()

    async def go_back(self):
        if self.earlier_choices:
            self.space_id, self.date, self.start, self.minutes, self.desk = self.earlier_choices.pop()
            await self.page.go_back()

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
        if self.own_during(start, end):
            return
        for seat in self.free_desks(start, end):
            await self.take_last_slot(seat, end)
        await self.offer()
        here, choice = self.space_id, self.choice
        for self.space_id in SPACES:
            slot, opens, closes, _ = self.space
            fits = opens <= start and end <= closes and start % slot == end % slot == 0
            if fits and self.is_allowed(start, end) and self.free_desks(start, end):
                self.start, self.minutes = start, end - start
                self.earlier_choices.append(choice)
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
        self.token = (await expect_ok(answer))["access_token"]

    async def book(self):
        """Book the offer, move it, and leave its ticket. A visitor may lose the desk while registering."""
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
        seat, start, end = await self.move(seat, start, end)
        self.kept.append((self.space_id, self.date, seat, start, end))
        self.start, self.minutes, self.desk = start, end - start, ("", "")
        await next(self.ticket_exits)()

    async def cancel(self):
        await bar(self.page).get_by_role("button", name="Cancel booking").tap()
        await self.page.locator(".toast", has_text="Cancelled").get_by_role("button", name="Close").tap()
        self.kept.pop()

    async def move(self, seat, start, end):
        """Try other hours in Move, and confirm them or press Back. Return the booking's seat and hours."""
        await row_action(bar(self.page), "move")
        await expect(self.page.locator("dialog [name=move-seat]")).to_be_visible()
        await self.pick_length("dialog")
        has_start = await self.page.locator("dialog .time-starts input:enabled").count()
        if has_start:
            await self.pick_start("dialog")
        footer = self.page.locator("dialog footer")
        if not has_start or (self.start, self.minutes) == (start, end - start) or self.rng.random() < 0.4:
            await self.page.go_back()
            await expect(footer).to_have_count(0)
            await self.check_stored(seat, start, end)
            return seat, start, end
        offer = self.check_offer(await footer.text_content())
        await footer.locator(".main").tap()
        await self.check_stored(*offer)
        await self.page.locator(".toast .only").tap()
        return offer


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
        await expect_ok(await node.patch(f"/api/v1/admin/spaces/{space_id}", {"policy": policy}, admin))
    await expect_ok(await node.patch("/api/v1/admin/spaces/hq", {"retired": True}, admin))


@pytest.mark.timeout(300)
@pytest.mark.parametrize(("number", "length"), [SHORT_WALK, *LONG_WALKS])
async def test_page_offers_and_stores_what_she_last_chose(node, open_page, number, length):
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
    steps = [*frequent, *frequent, walk.pick_date, walk.reload, walk.go_back, walk.lose_all_and_go_elsewhere]
    taken = 0
    while taken < length or len(walk.kept) < 2:
        offer = await walk.offer()
        step = rng.choice(steps)
        print(walk.space_id, walk.date, offer, step.__name__)
        await step()
        taken += 1
    await walk.offer()
