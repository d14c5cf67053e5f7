"""Booking storage on PostgreSQL, etcd and rqlite. Each write is one atomic request that includes its idempotency key."""

import secrets
import time
from base64 import b64decode
from collections.abc import Iterable, Sequence
from typing import Any, Protocol

import aiohttp
import asyncpg
import msgspec

SCHEMA = """
CREATE TABLE bookings (
    id text PRIMARY KEY, space_id text, seat_id text, user_id text, starts_at text, status text,
    key text, number bigserial, UNIQUE (user_id, key)
);
CREATE UNIQUE INDEX slots ON bookings (space_id, starts_at, seat_id) WHERE status = 'confirmed';
CREATE INDEX histories ON bookings (user_id, number);
"""
SQLITE_SCHEMA = SCHEMA.replace("PRIMARY KEY", "UNIQUE").replace("bigserial", "integer PRIMARY KEY")
POOL_CONNECTIONS = 10  # Pool size of each of the three HTTP servers.
_COLUMNS = "id, space_id, seat_id, user_id, starts_at, status"
_ALL = 1 << 30  # Stands for "no limit", because SQLite does not support LIMIT NULL.
_AFTER = "~"  # Sorts after every character that occurs in a key or timestamp.


class Booking(msgspec.Struct):
    """A booking of one seat for one slot. `starts_at` is RFC 3339 in UTC, so it sorts as text."""

    id: str
    space_id: str
    seat_id: str
    user_id: str
    starts_at: str
    status: str


class Store(Protocol):
    """The storage interface of the HTTP server. Reads are linearizable, except in rqlite."""

    async def book(self, booking: Booking, key: str) -> Booking | None:
        """Store and return the booking. Return the earlier booking if `key` is a repeat, or None if the slot is taken."""

    async def cancel(self, user_id: str, booking_id: str) -> Booking:
        """Cancel the booking and return it."""

    async def day(self, space_id: str, date: str) -> Iterable[Sequence[str]]:
        """Return (seat, start, user) for each confirmed booking of a UTC day."""

    async def history(self, user_id: str, limit: int | None) -> list[Booking]:
        """Return the user's bookings, newest first."""


class Sql:
    """A `Store` on any SQL backend with a `fetch` method. A partial unique index prevents double bookings."""

    def __init__(self, pool: Any) -> None:
        self._pool = pool

    async def _rows(self, query: str, *values: object) -> list[Booking]:
        return [Booking(*row) for row in await self._pool.fetch(query, *values)]

    async def book(self, booking: Booking, key: str) -> Booking | None:
        insert = f"INSERT INTO bookings ({_COLUMNS}, key) VALUES ($1, $2, $3, $4, $5, $6, $7) ON CONFLICT DO NOTHING RETURNING 1"
        if await self._pool.fetch(insert, *msgspec.structs.astuple(booking), key):
            return booking
        query = f"SELECT {_COLUMNS} FROM bookings WHERE user_id = $1 AND key = $2"
        return next(iter(await self._rows(query, booking.user_id, key)), None)

    async def cancel(self, user_id: str, booking_id: str) -> Booking:
        query = (
            f"UPDATE bookings SET status = 'cancelled' WHERE id = $1 AND user_id = $2 RETURNING {_COLUMNS}"
        )
        return (await self._rows(query, booking_id, user_id))[0]

    async def day(self, space_id: str, date: str) -> Iterable[Sequence[str]]:
        where = "space_id = $1 AND starts_at BETWEEN $2 AND $3 AND status = 'confirmed'"
        query = f"SELECT seat_id, starts_at, user_id FROM bookings WHERE {where}"
        return list(await self._pool.fetch(query, space_id, date, date + _AFTER))

    async def history(self, user_id: str, limit: int | None) -> list[Booking]:
        query = f"SELECT {_COLUMNS} FROM bookings WHERE user_id = $1 ORDER BY number DESC LIMIT $2"
        return await self._rows(query, user_id, limit or _ALL)


async def postgres(port: int) -> Sql:
    """Return a store backed by a connection pool to the PostgreSQL primary."""

    async def keep(_connection: object) -> None:
        """Skip asyncpg's default session reset after each use, which would double the round trips."""

    url, size = f"postgresql://bench@127.0.0.1:{port}/postgres", POOL_CONNECTIONS
    return Sql(await asyncpg.create_pool(url, min_size=size, max_size=size, reset=keep))


class Rqlite:
    """The rqlite backend for `Sql`, connected to one member. Reads use the default `weak` level: the leader responds without a
    quorum check.
    """

    def __init__(self, port: int) -> None:
        self._session = aiohttp.ClientSession(f"http://127.0.0.1:{port}")

    async def fetch(self, query: str, *values: object) -> Any:
        path = "/db/query" if query.startswith("SELECT") else "/db/request"
        data = msgspec.json.encode([[query.replace("$", "?"), *values]])
        async with self._session.post(path, data=data, raise_for_status=True) as answer:
            whole = msgspec.json.decode(await answer.read())
        if error := whole.get("error") or whole["results"][0].get("error"):
            raise aiohttp.ClientError(error)
        return whole["results"][0].get("values", [])


def new_id() -> str:
    """Return a 36-character id that sorts newest first, so that etcd can read a history as one range without sorting."""
    return f"{(1 << 63) - time.time_ns():016x}{secrets.token_hex(10)}"


class Etcd:
    """A `Store` that uses the JSON gateway of one etcd member. A transaction on the slot's key prevents double bookings."""

    def __init__(self, port: int) -> None:
        self._session = aiohttp.ClientSession(f"http://127.0.0.1:{port}")

    async def _call(self, name: str, **body: object) -> Any:
        data = msgspec.json.encode(body)  # msgspec encodes bytes as base64, which the gateway expects.
        async with self._session.post(f"/v3/kv/{name}", data=data, raise_for_status=True) as answer:
            return msgspec.json.decode(await answer.read())

    async def _range(self, prefix: str, limit: int | None = None) -> list[Booking]:
        found = await self._call(
            "range", key=prefix.encode(), range_end=(prefix + _AFTER).encode(), limit=limit or 0
        )
        return [msgspec.json.decode(b64decode(pair["value"]), type=Booking) for pair in found.get("kvs", ())]

    @staticmethod
    def _names(booking: Booking) -> tuple[bytes, bytes]:
        slot = f"slot/{booking.space_id}/{booking.starts_at}/{booking.seat_id}"
        return slot.encode(), f"user/{booking.user_id}/{booking.id}".encode()

    async def book(self, booking: Booking, key: str) -> Booking | None:
        slot, own = self._names(booking)
        once, value = f"key/{booking.user_id}/{key}/", msgspec.json.encode(booking)
        done = await self._call(
            "txn",
            compare=[
                {"key": name, "target": "CREATE", "create_revision": 0} for name in (slot, once.encode())
            ],
            success=[{"request_put": {"key": name, "value": value}} for name in (slot, own, once.encode())],
        )
        return booking if done.get("succeeded") else next(iter(await self._range(once)), None)

    async def cancel(self, user_id: str, booking_id: str) -> Booking:
        (booking,) = await self._range(f"user/{user_id}/{booking_id}")
        cancelled = msgspec.structs.replace(booking, status="cancelled")
        slot, own = self._names(booking)
        await self._call(
            "txn",
            compare=[{"key": slot, "target": "VALUE", "value": msgspec.json.encode(booking)}],
            success=[
                {"request_delete_range": {"key": slot}},
                {"request_put": {"key": own, "value": msgspec.json.encode(cancelled)}},
            ],
        )
        return cancelled

    async def day(self, space_id: str, date: str) -> Iterable[Sequence[str]]:
        found = await self._range(f"slot/{space_id}/{date}")
        return [(each.seat_id, each.starts_at, each.user_id) for each in found]

    async def history(self, user_id: str, limit: int | None) -> list[Booking]:
        return await self._range(f"user/{user_id}/", limit)
