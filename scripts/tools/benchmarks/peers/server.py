"""HTTP server that implements the benchmarked calls on a comparison store: `python -m … postgres|etcd|rqlite PORT`.

It verifies each call's token as a node does. Otherwise it does less work: there are no sessions, opening
hours, limits or events, and responses have fewer fields.
It caches no response, because a cache would need invalidation across the three servers.
"""

import sys

import msgspec
import uvloop
from aiohttp import ClientError, web
from aiohttp.typedefs import Handler

from deskraft.api.core.problems import ApiError
from scripts.tools.benchmarks.baseline_server import serve
from scripts.tools.benchmarks.cases import HQ_HOURS, HQ_SEATS
from scripts.tools.benchmarks.peers.stores import Booking, Etcd, Rqlite, Sql, Store, new_id, postgres
from scripts.tools.benchmarks.peers.tokens import user_id_of

PAGE_ITEMS = 50
SEATS = [f"S{number:02}" for number in range(1, HQ_SEATS + 1)]
STORE = web.AppKey[Store]("store")
routes = web.RouteTableDef()


def _json(body: object, status: int = 200) -> web.Response:
    return web.Response(body=msgspec.json.encode(body), status=status, content_type="application/json")


def _user(request: web.Request) -> str:
    try:
        return user_id_of(request.headers.get("Authorization", ""))
    except ApiError:
        raise web.HTTPUnauthorized from None


@routes.post("/api/v1/bookings")
async def _book(request: web.Request) -> web.Response:
    body = msgspec.json.decode(await request.read())
    wanted = Booking(id=new_id(), user_id=_user(request), status="confirmed", **body)
    booking = await request.app[STORE].book(wanted, request.headers["Idempotency-Key"])
    return _json({"title": "taken"}, 409) if booking is None else _json(booking, 201)


@routes.post("/api/v1/bookings/{id}/cancel")
async def _cancel(request: web.Request) -> web.Response:
    return _json(await request.app[STORE].cancel(_user(request), request.match_info["id"]))


@routes.get("/api/v1/spaces/{id}/availability")
async def _availability(request: web.Request) -> web.Response:
    space_id, date, user_id = request.match_info["id"], request.query["date"], _user(request)
    slots = {seat: ["free"] * len(HQ_HOURS) for seat in SEATS}
    for seat_id, starts_at, holder in await request.app[STORE].day(space_id, date):
        slots[seat_id][int(starts_at[11:13])] = "mine" if holder == user_id else "taken"
    return _json(
        {"space_id": space_id, "date": date, "seats": [{"id": seat, "slots": slots[seat]} for seat in SEATS]}
    )


@routes.get("/history")
@routes.get("/api/v1/bookings")  # This route returns all bookings unpaged, for the audit.
async def _history(request: web.Request) -> web.Response:
    limit = PAGE_ITEMS if request.path == "/history" else None
    return _json({"items": await request.app[STORE].history(_user(request), limit), "next": None})


@web.middleware
async def _unavailable(request: web.Request, handler: Handler) -> web.StreamResponse:
    """Respond with 503 when the store call fails, as it does while etcd or rqlite has no leader."""
    try:
        return await handler(request)
    except ClientError as error:
        return _json({"title": str(error)}, 503)


async def _main(kind: str, port: int) -> None:
    app = web.Application(middlewares=[] if kind == "postgres" else [_unavailable])
    app[STORE] = (
        await postgres(port) if kind == "postgres" else Etcd(port) if kind == "etcd" else Sql(Rqlite(port))
    )
    app.add_routes(routes)
    await serve(app)


if __name__ == "__main__":
    uvloop.run(_main(sys.argv[1], int(sys.argv[2])))
