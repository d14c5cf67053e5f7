"""A seeded random walk that presses as a finger does, on Book, My bookings and the front desk.

The user chooses a button, and keeps a finger or the focus on it. Another person may then change what
stands there. The user presses, and again as soon as the screen changes, or later
within the guard's second. The line is uneven. After each step:

- at most one booking has changed, and in the way that the chosen button and the text beside it said;
- it has changed if the button stayed as it was until the first press.

A second walk frees a seat that pauses a wait, in each way that these screens have. The member gets the
awaited desk only after an answer that keeps the wait, and no Undo then leaves two desks.

DESKRAFT_TEST_SEED selects other walks.
"""

import asyncio
import itertools
import random
from typing import NamedTuple

import pytest

from scripts.tools.seeds import seed_of_run
from tests.api.conftest import PASSWORD
from tests.api.support.accounts import create_clerk
from tests.api.support.responses import expect_ok
from tests.browser.booking import bar, start_chip
from tests.browser.finger import Finger, at_rest
from tests.browser.owners import MONDAY, TUESDAY, called, place, set_clock
from tests.browser.pages import goto_as, row_action, skip_random_delays
from tests.browser.support.waits import desks_of, entries_of, free, pause_wait

SHORT_WALK = (0, 4)  # The number of a walk, and its steps.
LONG_WALKS = [pytest.param(number, 24, marks=pytest.mark.nightly) for number in range(1, 3)]
DELAYS = (0, 0, 0.05, 0.3)  # Seconds.
LATE_MS = (400, 750)  # The range of a late press, counted from the change.
DESKS = [f"X{number}" for number in range(10, 100)]  # No desk is booked twice, and a step may take three.
HOURS = range(11, 21)
UNDO = ".toast .quiet:not(.only)"
EFFECTS = {
    "Book": "confirmed",
    "Cancel": "cancelled",
    "Cancel booking": "cancelled",
    "Undo": "confirmed",
    "Approve": "confirmed",
    "Check in": "checked in",
}


class Booking(NamedTuple):
    seat: str
    hour: int
    state: str
    login: str


class Screen:
    """One screen's part in the walk: `prepare` fills it, and `disturb` changes what the user has chosen."""

    login = "alice"
    device = "phone"

    def __init__(self, node, admin, alice, rng):
        self.node = node
        self.admin = admin
        self.alice = alice
        self.rng = rng
        self.known = {}

    async def stored(self):
        """Return the day's bookings by ID. Those that the front desk no longer lists are cancelled."""
        day = await expect_ok(await self.node.get(f"/api/v1/spaces/river/day?date={MONDAY}", self.admin))
        self.known = {key: booking._replace(state="cancelled") for key, booking in self.known.items()}
        for item in day["items"]:
            self.known[item["id"]] = Booking(
                item["seat_id"],
                int(item["starts_at"][11:13]),
                "checked in" if item.get("checked_in") else item["status"],
                (item.get("user") or {}).get("login", ""),
            )
        return self.known

    async def having(self, state, login):
        stored = await self.stored()
        return {key: booking for key, booking in stored.items() if booking[2:] == (state, login)}

    async def book(self, token, hour, seat="", **more):
        used = {booking.seat for booking in (await self.stored()).values()}
        seat = seat or self.rng.choice([desk for desk in DESKS if desk not in used])
        body = {**place(seat, MONDAY, hour), "space_id": "river", **more}
        await called(self.node, token, "/api/v1/bookings", body)

    async def book_for_guest(self, hour, seat=""):
        await self.book(self.admin, hour, seat, guest={"name": f"Guest {self.rng.randrange(100)}"})

    async def keep_filled(self, state, count):
        """Let Alice book further hours, until she has `count` bookings in this state."""
        bookings = await self.having("confirmed", "alice") | await self.having("requested", "alice")
        free_hours = sorted(set(HOURS) - {booking.hour for booking in bookings.values()})
        missing = count - len(await self.having(state, "alice"))
        for hour in self.rng.sample(free_hours, max(missing, 0)):
            await self.book(self.alice, hour)

    async def act(self, booking_id, action):
        await called(self.node, self.admin, f"/api/v1/bookings/{booking_id}/{action}", {})

    async def remove_first(self, state, action):
        bookings = await self.having(state, "alice")
        await self.act(min(bookings, key=lambda key: bookings[key].hour), action)


class Book(Screen):
    route = "book?space=river"
    buttons = ".book-bar > .main, .book-bar footer .danger"

    async def prepare(self, page):
        if await bar(page).locator("footer").count():
            return
        for booking_id in await self.having("confirmed", "alice"):
            await self.act(booking_id, "cancel")
        hour = self.rng.choice(HOURS)
        address = f"#/book?space=river&date={MONDAY}&hours={hour}:00-{hour + 1}:00"
        await page.evaluate("address => { location.hash = address; }", address)

    async def disturb(self, choice):
        if choice.label != "Book":
            return await self.remove_first("confirmed", "cancel")
        seat = next(desk for desk in DESKS if desk in choice.subject)
        hour = next(hour for hour in HOURS if f"{hour}:00–" in choice.subject)
        return await self.book_for_guest(hour, seat)


class MyBookings(Screen):
    route = "mine"
    buttons = ".item:not(:last-child) [data-act=cancel]"

    async def prepare(self, _page):
        await self.keep_filled("confirmed", 4)

    async def disturb(self, _choice):
        await self.remove_first("confirmed", "cancel")


class FrontDesk(Screen):
    login = "clerk"
    device = "desktop"
    route = "desk?space=river&as=list"
    buttons = ".item:not(:last-child) :is([data-act=approve], [data-act=here])"

    async def prepare(self, _page):
        for booking_id in await self.having("confirmed", "alice"):
            await self.act(booking_id, "cancel")
        await self.keep_filled("requested", 3)
        await self.book_for_guest(10)

    async def disturb(self, _choice):
        await self.remove_first("requested", "approve")


class ChangedRequests(FrontDesk):
    """The front desk, at which the chosen request gets another desk while its row stays in place."""

    buttons = "[data-request] [data-act=approve]"

    async def disturb(self, choice):
        used = {booking.seat for booking in (await self.stored()).values()}
        requests = await self.having("requested", "alice")
        booking_id = next(key for key, booking in requests.items() if booking.seat in choice.subject)
        seat = self.rng.choice([desk for desk in DESKS if desk not in used])
        await called(self.node, self.alice, f"/api/v1/bookings/{booking_id}/move", {"seat_id": seat})


async def add_space(node, admin, policy):
    hours = {"timezone": "Europe/Moscow", "opens": "08:00", "closes": "22:00", "slot_minutes": 60}
    space = {"id": "river", "name": "River", "seats": [{"id": seat} for seat in DESKS], **hours}
    await called(node, admin, "/api/v1/admin/spaces", space)
    await expect_ok(await node.patch("/api/v1/admin/spaces/river", {"policy": policy}, admin))


async def make_line_uneven(page, rng):
    async def delay(route):
        await asyncio.sleep(rng.choice(DELAYS))
        await route.continue_()

    await page.route(lambda url: "/api/v1/" in url and "/events" not in url, delay)


@pytest.mark.timeout(300)
@pytest.mark.parametrize("kind", [Book, MyBookings, FrontDesk, ChangedRequests])
@pytest.mark.parametrize(("number", "length"), [SHORT_WALK, *LONG_WALKS])
async def test_page_stores_what_stood_under_the_finger(node, open_page, kind, number, length):
    rng = random.Random(f"{seed_of_run()} {number}")
    node.replica.set_clock(f"{MONDAY}T09:50:00+03:00")
    admin = await node.admin()
    await add_space(node, admin, {"approval_minutes": 600} if issubclass(kind, FrontDesk) else {})
    await create_clerk(node, "river")
    screen = kind(node, admin, await node.user("alice"), rng)
    page = await open_page("about:blank", device=screen.device)
    finger = await Finger.on(page)
    await set_clock(page, node)
    await goto_as(page, str(node.client.make_url(f"/#/{screen.route}")), screen.login, PASSWORD)
    await skip_random_delays(page)
    await make_line_uneven(page, random.Random(rng.random()))
    ways = list(itertools.product([False, True], repeat=2)) * (length // 4)
    rng.shuffle(ways)

    for by_key, is_disturbed in ways:
        await screen.prepare(page)
        buttons = screen.buttons if is_disturbed else f"{screen.buttons}, {UNDO}"  # Nobody disturbs a toast.
        choice = await finger.choose_among(page.locator(buttons), rng, by_key=by_key)
        print(choice, f"{by_key=} {is_disturbed=}")
        if is_disturbed:
            await screen.disturb(choice)
        before = await screen.stored()
        if is_disturbed:
            await finger.wait_for_change()
        is_deliberate = await finger.press()
        if is_disturbed:
            await finger.press_late(rng.randint(*LATE_MS))
        await finger.wait_for_change()
        delays = [0, rng.randint(*LATE_MS)]
        # A key repeats only once, because two more would choose the focused desk and book it, as they should.
        for delay in [rng.choice(delays)] if by_key else delays:
            await finger.press_late(delay)
        await at_rest(page)

        changed = [booking for key, booking in (await screen.stored()).items() if booking != before.get(key)]
        assert len(changed) <= 1, changed
        assert changed or not is_deliberate, "a press on an unchanged button was lost"
        for booking in changed:
            assert booking.state == EFFECTS[choice.label], booking
            assert booking.seat in choice.subject and f"{booking.hour}:00–" in choice.subject, booking
        if await page.locator("dialog[open], :popover-open").count():
            await page.keyboard.press("Escape")


async def cancel_in_row(page, booking):
    await row_action(page.locator(f"[data-booking='{booking['id']}']"), "cancel")


async def cancel_with_reason(page, booking):
    await cancel_in_row(page, booking)
    await page.locator("dialog form .danger").click()


async def move_in_dialog(page, booking):
    await row_action(page.locator(f"[data-booking='{booking['id']}']"), "move")
    await start_chip(page.locator("dialog"), "14:00").check()
    await page.locator("dialog footer .main").click()


WAYS_TO_FREE = {
    "member": ("alice", "mine", [cancel_in_row, move_in_dialog]),
    "front desk": ("clerk", f"desk?space=hq&as=list&date={TUESDAY}", [cancel_with_reason, move_in_dialog]),
}


@pytest.mark.timeout(300)
@pytest.mark.parametrize("who", WAYS_TO_FREE)
async def test_freed_seat_resumes_a_wait_only_on_request(node, open_page, who):
    login, route, ways = WAYS_TO_FREE[who]
    alice = await node.user("alice")
    await create_clerk(node)
    page = await open_page("about:blank")
    await Finger.on(page)
    await set_clock(page, node)
    await goto_as(page, str(node.client.make_url(f"/#/{route}")), login, PASSWORD)
    await skip_random_delays(page)
    steps = list(itertools.product(ways, ["keep waiting", "leave the waitlist"]))
    random.Random(seed_of_run()).shuffle(steps)

    for way, answer in steps:
        print(way.__name__, answer)
        booking = await pause_wait(node, alice)
        await at_rest(page)
        await way(page, booking)
        await at_rest(page)
        assert await desks_of(node, alice) == [("A2", 10)], "a desk has changed before the question"
        await page.locator("dialog").get_by_role("button", name=answer).click()
        await at_rest(page)
        is_kept = answer == "keep waiting"
        assert await page.locator(UNDO).count() == (not is_kept)
        if not is_kept:
            await page.locator(UNDO).click()
            await at_rest(page)
        morning = [seat for seat, hour in await desks_of(node, alice) if hour == 10]
        assert morning == ["A1" if is_kept else "A2"]
        assert not await entries_of(node, alice)
        for left in (await expect_ok(await node.get("/api/v1/bookings", alice)))["items"]:
            if left["status"] == "confirmed":
                await free(node, left)
