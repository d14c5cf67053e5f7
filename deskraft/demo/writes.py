"""The writes of `book` and `lag`. Each goes to one node, because failover would hide a refusal."""

import asyncio
import time
from collections.abc import Callable, Mapping, Sequence
from datetime import date, datetime, timedelta
from itertools import cycle
from typing import NamedTuple
from zoneinfo import ZoneInfo

import aiohttp
import msgspec

from deskraft import AsyncClient
from deskraft.client.errors import Refused
from deskraft.client.models import Booking, Problem
from deskraft.demo.processes import POLL_SECONDS, LaunchError
from deskraft.name_resolution import Resolver
from deskraft.node.config.cluster_file import Config

NOTE = "Booked by the demo's command book"  # The next `book` cancels the bookings that have this note.
SEARCH_DAYS = 14
ANSWER_SECONDS = 5.0  # A running node answers sooner, if only with 503.
STALL_SECONDS = 30.0  # `write_until` gives up after this long without a successful write.
INDEX_HEADER = "Deskraft-Index"


class Slot(NamedTuple):
    """A desk at a local date and time."""

    space_id: str
    seat_id: str
    date: str
    time: str


class Answer(NamedTuple):
    """A node's answer to a booking request, as a line of text."""

    is_booked: bool
    text: str


def _session(token: str) -> aiohttp.ClientSession:
    return aiohttp.ClientSession(
        connector=aiohttp.TCPConnector(resolver=Resolver()),
        headers={"Authorization": f"Bearer {token}"},
        timeout=aiohttp.ClientTimeout(ANSWER_SECONDS),
    )


async def cancel_earlier(client: AsyncClient, say: Callable[[str], None]) -> int:
    """Cancel the coming bookings that `book` has made, even if its answer was lost, and count them."""
    coming = [booking async for booking in client.bookings(when="upcoming")]
    cancelled = 0
    for booking in coming:
        if booking.note == NOTE and booking.status in ("confirmed", "requested"):
            try:
                await client.cancel(booking.id)
                cancelled += 1
            except Refused as refusal:
                say(f"The earlier booking of {booking.seat_id} stays: {refusal}")
    return cancelled


async def free_slots(client: AsyncClient, count: int) -> list[Slot]:
    """Return the first `count` slots from tomorrow on at which the user has no desk and may take one."""
    spaces = await client.spaces()
    if not spaces:
        raise LaunchError("there is no space to book in; create one on the page, as the administrator")
    slots: list[Slot] = []
    for space in spaces:
        zone = ZoneInfo(space.timezone)
        desks = {seat.id for seat in space.seats if not seat.capacity}
        for days_ahead in range(1, SEARCH_DAYS + 1):
            day = await client.availability(space.id, str(datetime.now(zone).date() + timedelta(days_ahead)))
            for number, slot in enumerate(day.slots):
                free = [seat.id for seat in day.seats if seat.id in desks and seat.slots[number] == "free"]
                has_desk = any(seat.slots[number] == "mine" for seat in day.seats)
                is_refused = bool(day.refusals) and day.refusals[number] is not None
                if free and not has_desk and not is_refused:
                    slots.append(
                        Slot(space.id, free[0], day.date, f"{slot.starts_at.astimezone(zone):%H:%M}")
                    )
            if len(slots) >= count:
                return slots[:count]
    if not slots:
        raise LaunchError(f"no desk can be booked in the next {SEARCH_DAYS} days")
    return slots


def guessed_slot(config: Config) -> Slot:
    """Return a slot to ask for while no majority can say which are free. Any slot then gets 503."""
    tomorrow = str(date.today() + timedelta(1))
    spaces = config.bootstrap.spaces if config.bootstrap else ()
    desks = ((space.id, seat.id) for space in spaces for seat in space.seats)
    return Slot(*next(desks, ("hq", "A1")), tomorrow, "12:00")


async def book_through(urls: Mapping[str, str], token: str, slots: Sequence[Slot]) -> list[Answer]:
    """Send one booking request to each node, all at once, and return the answers."""
    async with _session(token) as http:
        requests = zip(urls.items(), cycle(slots), strict=False)
        return await asyncio.gather(*(_book(http, node_id, url, slot) for (node_id, url), slot in requests))


async def _book(http: aiohttp.ClientSession, node_id: str, url: str, slot: Slot) -> Answer:
    body = {"space": slot.space_id, "seat": slot.seat_id, "date": slot.date, "time": slot.time, "note": NOTE}
    began = time.monotonic()
    try:
        async with http.post(f"{url}/book", json=body) as response:
            content = await response.read()
        head = f"{node_id}  {response.status} in {time.monotonic() - began:.2f} s"
        if not response.ok:
            problem = msgspec.json.decode(content, type=Problem)
            return Answer(False, f"{head}: {problem.code}: {problem.detail or problem.title}")
        booking = msgspec.json.decode(content, type=Booking)
    except TimeoutError:
        return Answer(False, f"{node_id}  no answer in {ANSWER_SECONDS:.0f} s")
    except aiohttp.ClientError, msgspec.DecodeError:
        return Answer(False, f"{node_id}  no connection")
    entry = response.headers[INDEX_HEADER]
    return Answer(True, f"{head}: booked {booking.seat_id} for {slot.date} {slot.time}, as entry {entry}")


async def write_until(url: str, token: str, goal: int, on_index: Callable[[int], None]) -> None:
    """Lengthen the log to the index `goal` with writes that change nothing.

    The writes go one by one, because concurrent ones would share an entry. They have no idempotency keys,
    which would use up the user's allowance.
    """
    index = 0
    written_at = time.monotonic()
    async with _session(token) as http:
        while index < goal:
            try:
                async with http.post(f"{url}/api/v1/me/inbox/read", json={"index": 0}) as response:
                    response.raise_for_status()
            except (aiohttp.ClientError, TimeoutError) as error:
                if time.monotonic() - written_at > STALL_SECONDS:
                    raise LaunchError(f"{url} accepts no writes ({error or 'no answer'})") from None
                await asyncio.sleep(POLL_SECONDS)
                continue
            index = int(response.headers[INDEX_HEADER])
            written_at = time.monotonic()
            on_index(min(index, goal))
