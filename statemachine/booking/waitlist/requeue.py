"""A user who waited for any seat, and whose request for the offered one is declined, waits again at the same position.

That seat is not offered to them again. After MAX_DECLINED_SEATS refusals they are offered only seats that need no approval.
"""

from __future__ import annotations

from hashlib import blake2s
from uuid import UUID

from msgspec import msgpack
from msgspec.structs import replace

from deskraft.statemachine.booking import policies
from deskraft.statemachine.booking.bookings.model import Booking, BookSeat
from deskraft.statemachine.booking.waitlist.fitting import restamped
from deskraft.statemachine.booking.waitlist.model import WaitingBegun, WaitlistEntry
from deskraft.statemachine.keys import days_of
from deskraft.statemachine.limits import MAX_DECLINED_SEATS, MAX_WAITING_PER_DAY
from deskraft.statemachine.spaces.spaces.model import SpaceRules
from deskraft.statemachine.store.tables import ApplyContext, Tables

_UUID_TIME_CHARS = 14  # of a UUIDv7, before its version


def slots_digest(tables: Tables, context: ApplyContext, space_id: str) -> bytes:
    """A hash of all that decides the slots of a space. It tells later whether a promoted entry still fits them."""
    space, rules = tables.spaces.by_id[space_id], tables.spaces.rules.get(space_id) or SpaceRules(space_id)
    context.work += 3 + len(rules.special_days) // 2
    hours = [(each.opens_minutes, each.closes_minutes) for each in rules.week]
    special = [
        (each.first_day, each.last_day, each.hours.opens_minutes, each.hours.closes_minutes)
        for each in rules.special_days
    ]
    facts = space.timezone, space.slot_minutes, space.opens_minutes, space.closes_minutes, hours, special
    return blake2s(msgpack.encode(facts), digest_size=8).digest()


def was_declined(tables: Tables, waiter: WaitlistEntry, want: BookSeat) -> bool:
    """Whether a place would only be another request of the kind that this entry was refused."""
    if want.seat_id not in waiter.declined_seats and len(waiter.declined_seats) < MAX_DECLINED_SEATS:
        return False
    return bool(policies.approval_due_ms(tables, waiter.user_id, waiter.user_id, want))


def wait_again(tables: Tables, context: ApplyContext, promoted: WaitlistEntry, declined: Booking) -> None:
    """Put back an entry that was dropped with its declined booking. If the hours have changed meanwhile, it is outdated."""
    want = promoted.want
    days = days_of(want.start_cell, promoted.end_cell)
    queues = tables.waitlist.queues.get(want.space_id, {})
    if promoted.begins_ms <= context.now_ms or any(
        len(queues.get(day, ())) >= MAX_WAITING_PER_DAY for day in days
    ):
        return
    waiter = replace(
        promoted,
        want=replace(want, booking_id=_next_id(declined.id), seat_id=""),
        status="waiting",
        revision=context.revision,
        slots_digest=b"",
        declined_seats=(*promoted.declined_seats, declined.seat_id)[-MAX_DECLINED_SEATS:],
    )
    if promoted.slots_digest == slots_digest(tables, context, want.space_id):
        waiter = restamped(waiter, tables.spaces.by_id[want.space_id])
    tables.waitlist.put(waiter)
    context.record(WaitingBegun(waiter, context.now_ms))


def _next_id(booking_id: str) -> str:
    """The id of the entry's next booking: a UUIDv7 of the same time, the same on every member."""
    bits = int.from_bytes(blake2s(booking_id.encode(), digest_size=16).digest())
    fresh = str(UUID(int=bits, version=4))
    return f"{(booking_id if len(booking_id) == len(fresh) else fresh)[:_UUID_TIME_CHARS]}7{fresh[_UUID_TIME_CHARS + 1 :]}"
