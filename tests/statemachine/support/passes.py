"""Worlds that require passes. `Market` also draws random bookings, grants and changes of the rules from a seed."""

from random import Random

from msgspec.structs import replace

from deskraft.statemachine.accounts.groups.model import ChangeGroup, PutGroup, RemoveGroup
from deskraft.statemachine.accounts.sessions.model import OpenSession
from deskraft.statemachine.booking.approval.model import AnswerRequest
from deskraft.statemachine.booking.baskets.model import BookTogether
from deskraft.statemachine.booking.bookings.model import LIVE, CancelBooking
from deskraft.statemachine.booking.checkin.model import CheckIn
from deskraft.statemachine.booking.moves.model import EndBooking, MoveBooking
from deskraft.statemachine.booking.passes.model import AccountKey, Adjustment, AdjustPasses, Lot
from deskraft.statemachine.booking.waitlist.model import JoinWaitlist
from deskraft.statemachine.record import CELL_MS, CELLS_PER_DAY
from deskraft.statemachine.spaces.spaces.closing import EPOCH_DAY
from deskraft.statemachine.spaces.spaces.model import Outage, Policy, SpaceRules, ZoneRules
from deskraft.statemachine.versions import VERSION
from scripts.tools.model.builders import HOUR, MONTH_MS, OPEN_CELL, World
from tests.statemachine.support.offices import MIDNIGHT, StaffedOffice
from tests.statemachine.support.spaces import zoned_world

TEAM = AccountKey("", "founders", "day")
# Maps each seat id to its zone and kind.
SEATS = {"A1": ("", ""), "A2": ("loft", ""), "R1": ("", "room"), "R2": ("loft", "room")}


def world_with_passes(version: int = VERSION) -> World:
    world = zoned_world(version=version)
    assert world.set_rules(SpaceRules("hq", policy=Policy(passes_required=True))).ok
    return world


class Market(StaffedOffice):
    units = ("day", "room_hour")

    def __init__(self, seed: int, version: int = VERSION) -> None:
        super().__init__(tuple(SEATS), grace=15, version=version)
        self.rng = Random(seed)
        for seat in SEATS:
            self.set_outages(seat)
        self.change_rules()
        self.change_group()
        for _ in range(6):
            self.grant()

    def grid(self, *_, **__):
        """Return a grid that is open around the clock, with dates in UTC."""
        return replace(super().grid(*((MIDNIGHT + day * CELLS_PER_DAY, 24) for day in range(9))), week=(0, 0))

    def send(self, command, user="ann"):
        return self.do(command, session=f"s-{user}")

    def start(self) -> int:
        now = self.now_ms // CELL_MS
        return now - (now - OPEN_CELL) % HOUR + self.rng.choice((1, 1, 1, 2, 3, 24)) * HOUR

    def want(self, name, seats=tuple(SEATS), start=0):
        return self.booking(name, self.rng.choice(seats), start or self.start(), self.rng.randint(1, 4))

    def set_outages(self, seat, *outages):
        zone, kind = SEATS[seat]
        self.put_seat(seat, zone=zone, kind=kind, capacity=4 if kind else 0, outages=outages)

    def take_out_of_service(self):
        start = self.start() - HOUR
        self.set_outages(
            self.rng.choice(list(SEATS)), Outage(start, start + self.rng.randint(1, 3) * HOUR, "")
        )

    def change_rules(self):
        choose = self.rng.choice
        policy = Policy(cancel_cutoff_minutes=choose((0, 120, 0, 300)), approval_minutes=choose((0, 600)))
        zone = ZoneRules("loft", (), approval_minutes=choose((0, 600)), passes_required=True)
        desks = replace(policy, passes_required=choose((True, True, False)))
        assert self.set_rules(SpaceRules("hq", policy=desks, room_policy=policy, zones=(zone,))).ok

    def change_group(self):
        for key, account in list(self.state.passes.accounts.items()):
            if key.group_id and account.balance:
                self.send(
                    AdjustPasses((Adjustment("correct", key, Lot(-account.balance), "closed"),)), "root"
                )
        for command in (
            RemoveGroup("team"),
            PutGroup("team", "Team", new=True),
            ChangeGroup("team", ("ann",), ()),
        ):
            self.send(command, "root")

    def grant(self):
        unit, day = (
            self.rng.choice(self.units),
            self.now_ms // CELL_MS // CELLS_PER_DAY + self.rng.randint(0, 1),
        )
        amount, ends_ms = (
            1 if unit == "day" else self.rng.choice((90, 240)),
            (day + 1) * CELLS_PER_DAY * CELL_MS,
        )
        lots = [Lot(amount), Lot(amount, EPOCH_DAY + day, ends_ms)]
        lots += [Lot(amount, 0, ends_ms, EPOCH_DAY + day)] * 2 * (self.state.version >= 4)
        key = self.rng.choice((AccountKey("ann", "", unit), AccountKey("", "team", unit)))
        self.send(AdjustPasses((Adjustment("grant", key, self.rng.choice(lots)),)), "root")

    def pass_time(self):
        until_ms = self.now_ms + self.rng.choice((5, 10, 35, 60, 180)) * 60_000
        while self.now_ms < until_ms:
            self.now_ms = max(self.now_ms, min(until_ms, self.state.due_ms or until_ms))
            self.batch()
            # An administrator's session expires after twelve hours.
            if "s-root" not in self.state.accounts.sessions:
                assert self.do(
                    OpenSession("s-root", "root", "hash-root", "", MONTH_MS), scope="login:root"
                ).ok

    def act(self, step):
        rng, name = self.rng, f"b{step}"
        live = [
            booking
            for booking in self.state.bookings.by_id.values()
            if booking.status in LIVE and booking.end_cell * CELL_MS > self.now_ms
        ]
        if not live or rng.random() < 0.25:
            basket = BookTogether((self.want(name), self.want(name + "+")))
            return self.send(rng.choice((self.want(name), basket, JoinWaitlist(name, self.want(name)))))
        booking = rng.choice(sorted(live, key=lambda booking: booking.start_cell)[:4])
        if booking.status == "requested" and rng.random() < 0.5:
            return self.send(AnswerRequest(booking.id, rng.random() < 0.7, ""), "bob")
        seats = [booking.seat_id, *(seat for seat in SEATS if seat[0] == booking.seat_id[0])]
        move = MoveBooking(
            booking.revision, self.want(booking.id, seats, rng.choice((booking.start_cell, 0)))
        )
        commands = *[move] * 4, CancelBooking(booking.id), EndBooking(booking.id), CheckIn(booking.id)
        return self.send(rng.choice(commands), rng.choice(("ann", "ann", "ann", "bob")))
