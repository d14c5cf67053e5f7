"""One realistic space for the tests of booking, extending, moving and the front desk.

A tidy space hides the faults that appear where two features meet. So `hq` gets, beside its desks A1, A2, A3 and B1:

    A0  a booth, whose id sorts first while the page lists it last
    E1  a desk in the zone Board, which is reserved for the group Execs
    F1  Frida's fixed desk
    L1  a desk in the zone Lounge, which requires a pass
    R1  the room Oak, for four people
    R2  the room Pine, for eight people
    X1  a desk that is out of service on Monday and Tuesday

`Coworking` adds people, a mail server and a check-in deadline.
"""

from deskraft.statemachine.record import CELL_MS
from tests.api.conftest import PASSWORD, Node
from tests.api.support.accounts import create_clerk, id_of
from tests.api.support.delivery import open_mail_sink
from tests.api.support.passes import change_space
from tests.api.support.paths import BOOKINGS, GROUPS, HQ, NOTIFICATIONS, PASSES, USERS
from tests.api.support.responses import expect_ok
from tests.api.support.staff_lists import present_code
from tests.browser.assertions import expect
from tests.browser.owners import MONDAY, TUESDAY, booked, called, set_clock
from tests.browser.pages import goto_as

SEATS = [
    {"id": "A0", "label": "Booth", "width": 180, "height": 180},
    {"id": "E1", "label": "Desk E1", "zone": "Board"},
    {"id": "F1", "label": "Desk F1"},
    {"id": "L1", "label": "Desk L1", "zone": "Lounge"},
    {"id": "R1", "label": "Oak", "kind": "room", "capacity": 4},
    {"id": "R2", "label": "Pine", "kind": "room", "capacity": 8},
    {"id": "X1", "label": "Desk X1"},
]
BOARD = {"zone": "Board", "groups": ["execs"]}
LOUNGE = {"zone": "Lounge", "groups": [], "passes_required": True}
OUTAGE = {"starts_at": f"{MONDAY}T08:00:00+03:00", "ends_at": f"{TUESDAY}T22:00:00+03:00"}
LONG_ADDRESS = "dina.kuznetsova-rozhdestvenskaya@accounting.example.org"
LAST_DAY = "2026-11-30"
GRACE_MINUTES = 15


async def furnish(node: Node) -> None:
    """Add the booth, the rooms, the zones, the fixed desk and the outage to `hq`."""
    admin = await node.admin()
    await called(node, admin, GROUPS, {"id": "execs", "name": "Execs"})
    await called(node, admin, f"{HQ}/seat-changes", {"add": SEATS})
    await expect_ok(await node.patch(HQ, {"zone_rules": [BOARD, LOUNGE]}, admin))
    await expect_ok(await node.patch(f"{HQ}/seats/X1", {"outages": [OUTAGE]}, admin))
    fixed = {"seat_id": "F1", "user_id": await node.register("frida"), "from": MONDAY}
    await called(node, admin, "/api/v1/spaces/hq/assignments", fixed)


class Coworking:
    """The furnished space with a clerk, a mail server, and a check-in deadline of `GRACE_MINUTES`.

    Bella is in Execs and has passes. Her assistant Andy has neither. Dina has confirmed `LONG_ADDRESS`.
    Frida, who has the fixed desk, leaves after `LAST_DAY`.
    """

    def __init__(self, node: Node, open_page) -> None:
        self.node, self._open_page = node, open_page

    async def open(self, *, has_mail: bool = True) -> Coworking:
        node = self.node
        await furnish(node)
        await create_clerk(node)
        for login in ("andy", "bella", "carl", "dina"):
            await node.register(login)
        self.admin, bella = await node.admin(), await self.token("bella")
        self.bella_id = await id_of(node, bella)
        await called(node, self.admin, f"{GROUPS}/execs/members", {"add": [self.bella_id]})
        await called(node, self.admin, PASSES, {"user_id": self.bella_id, "unit": "day", "amount": 6})
        assert (await node.put("/api/v1/me/deputies", {"logins": ["andy"]}, bella)).status == 204
        await called(node, self.admin, f"{HQ}/checkin", {"grace_minutes": GRACE_MINUTES})
        self.frida_id = await id_of(node, await self.token("frida"))
        await called(node, self.admin, f"{USERS}/{self.frida_id}/last-day", {"last_day": LAST_DAY})
        if has_mail:
            await open_mail_sink(node)
            await self._confirm_address("dina", LONG_ADDRESS)
        return self

    async def _confirm_address(self, login: str, address: str) -> None:
        node, token = self.node, await self.token(login)
        await expect_ok(await node.put(NOTIFICATIONS, {"address": address, "language": "en"}, token))
        await called(node, token, f"{NOTIFICATIONS}/confirm", {"code": present_code(node, login, address)})

    async def token(self, login: str) -> str:
        return (await self.node.tokens(login))["access_token"]

    async def book(self, login: str, seat: str, hour: int, slots: int = 1, day: str = MONDAY) -> dict:
        return await booked(self.node, await self.token(login), seat, day, hour, slots)

    async def arrive(self, *bookings: dict) -> None:
        """Set the clock to the start of these bookings, and check them in, so that they are not released."""
        self.node.replica.set_clock(bookings[0]["starts_at"])
        self.admin = await self.node.admin()
        for booking in bookings:
            await called(self.node, self.admin, f"{BOOKINGS}/{booking['id']}/checkin")

    async def set(self, **rules) -> None:
        await change_space(self, "", rules)

    async def break_desk(self, seat: str) -> None:
        """Take a desk out of service, and keep its bookings."""
        await change_space(self, f"/seats/{seat}", {"outages": [OUTAGE]})

    async def at(self, time: str) -> None:
        """Set the node's clock to a local time on Monday."""
        self.node.replica.set_clock(f"{MONDAY}T{time}:00+03:00")
        self.admin = await self.node.admin()

    async def screen(self, login: str, route: str, **options):
        page = await self._open_page("about:blank", **options)
        await set_clock(page, self.node)
        await goto_as(page, str(self.node.client.make_url(f"/#/{route}")), login, PASSWORD)
        await expect(page.locator(".skeleton")).to_have_count(0)
        return page

    def assert_no_ended_slot_was_booked(self) -> None:
        """The API lets staff book a stay that began earlier, but no screen offers that."""
        state = self.node.replica.state
        for booking in state.bookings.by_id.values():
            first_slot_end = booking.start_cell + state.spaces.by_id[booking.space_id].slot_cells
            assert booking.created_at_ms < first_slot_end * CELL_MS, booking

    def bookings(self) -> list[tuple[str, str]]:
        """Return the login and the seat of each live booking, oldest first."""
        state = self.node.replica.state
        live = (booking for booking in state.bookings.by_id.values() if booking.status == "confirmed")
        return [(state.accounts.users[booking.user_id].login, booking.seat_id) for booking in live]
