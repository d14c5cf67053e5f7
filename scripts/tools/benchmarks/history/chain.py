"""Generates the users and bookings of a coworking chain with 2,000 desks.

Seats and users are chosen at random, which is the worst case for compression and for the index. Bookings have no notes or check-ins.
"""

import random
import shutil
import time
import uuid
from collections.abc import Callable, Iterator
from itertools import count, islice

from msgspec.structs import replace

from deskraft.node.config.cluster_file import Config
from deskraft.statemachine.booking.bookings.model import Booking, BookingStatus
from deskraft.statemachine.record import CELL_MS, CELLS_PER_DAY
from deskraft.statemachine.state import State
from scripts.tools.benchmarks import generated_state

SPACE_IDS = ("east", "west")
SEAT_IDS = [f"D{number:04}" for number in range(1_000)]
PER_DAY = 9_000  # Gives ten million bookings in three years.
SLOT_CELLS = 24
STARTS = range(60, 204, SLOT_CELLS)  # Slot start cells, covering 08:00 to 20:00 in Moscow.
DAY_MS = CELLS_PER_DAY * CELL_MS
PEOPLE = [str(uuid.uuid5(uuid.NAMESPACE_OID, str(number))) for number in range(5_000)]
STATUSES: list[BookingStatus] = ["cancelled", "cancelled", "released"]
STATUSES += ["confirmed"] * 17
AHEAD_ENTRIES = 1_000


def today() -> int:
    """Return today's date as days since 1970."""
    return int(time.time() * 1000) // DAY_MS


def bookings(number: int, end_day: int) -> Iterator[Booking]:
    """Generate `number` bookings on the days before `end_day`, each created up to two weeks in advance."""
    return islice(_from_day(end_day + number // -PER_DAY), number)


def _from_day(first: int) -> Iterator[Booking]:
    rng = random.Random(first)
    places = [(space, seat, start) for space in SPACE_IDS for seat in SEAT_IDS for start in STARTS]
    for day in count(first):
        for made_ms, (space, seat, start), owner, status in zip(
            sorted(rng.choices(range((day - 14) * DAY_MS, day * DAY_MS), k=PER_DAY)),
            rng.sample(places, PER_DAY),
            rng.choices(PEOPLE, k=PER_DAY),
            rng.choices(STATUSES, k=PER_DAY),
            strict=True,
        ):
            text, cell = f"{made_ms:012x}{rng.getrandbits(76):019x}", day * CELLS_PER_DAY + start
            name = f"{text[:8]}-{text[8:12]}-7{text[12:15]}-{text[15:19]}-{text[19:]}"
            gone_ms = 0 if status == "confirmed" else (cell + (3 if status == "released" else -9)) * CELL_MS
            yield Booking(
                name,
                space,
                seat,
                owner,
                cell,
                cell + SLOT_CELLS,
                status,
                made_ms,
                gone_ms,
                f"1.{made_ms % 999_999}",
            )


def populate(state: State, live: int) -> None:
    """Add the users, who share the administrator's password, and `live` confirmed bookings from tomorrow on. No idempotency
    records are added.
    """
    admin = state.accounts.users[state.accounts.users_by_login["admin"]]
    for number, user_id in enumerate(PEOPLE):
        login = f"member-{number}"
        state.accounts.put_user(replace(admin, id=user_id, login=login, login_key=login, role="user"))
    for each in islice((each for each in _from_day(today() + 1) if each.status == "confirmed"), live):
        days = state.occupancy.seat(each.space_id, each.seat_id)
        assert days is not None
        assert state.occupancy.claim(days, each.start_cell, each.end_cell)
        made_ms = state.now_ms - each.created_at_ms % DAY_MS
        state.bookings.add(replace(each, created_at_ms=made_ms))


def age(config: Config, change: Callable[[State], None]) -> None:
    """Apply `change` to the state, and write the result as a snapshot for every member. The members must be stopped."""
    first, *others = config.nodes
    index = min(generated_state.last_index_of(config, node_id) for node_id in config.nodes)
    generated_state.age(config, first, index, AHEAD_ENTRIES, change)
    for node_id in others:
        shutil.copy(
            max(generated_state.directory_of(config, first).glob("snapshot-*")),
            generated_state.directory_of(config, node_id),
        )
