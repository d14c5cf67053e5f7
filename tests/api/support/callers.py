"""An office in which Alice owns one object of every kind, with a caller in each relation to her."""

import json
import re
from dataclasses import dataclass
from typing import Any

from aiohttp import ClientResponse

from deskraft.node.raft.digest_history import DigestHistory
from deskraft.statemachine.state import State, restore
from scripts.tools.model.snapshot_roundtrip import differences
from tests.api.conftest import Node
from tests.api.examples import example_of
from tests.api.support.accounts import create_bot, create_clerk, scoped_token
from tests.api.support.paths import BOOKINGS, CALENDARS, HQ, ME, PASSES, SERIES, SESSIONS, TOKENS
from tests.api.support.responses import expect_success, get_items
from tests.api.support.second_factors import enrol_app

OWNER = "owner"
DEPUTY = "deputy"
BOT = "service account that acts as a deputy"
ATTENDEE = "attendee"
MEMBER = "another member"
STAFF = "staff"
OTHER_STAFF = "staff of another space"
ADMIN = "administrator"
PLAIN_TOKEN = "administrator's token without an admin scope"

# A refused request still takes an entry of the log, and its refusal is stored for a retry.
BOOKKEEPING = {"digest", "index", "idempotency.node_keys", "idempotency.outcomes"}


def place(seat_id: str, day: str, hour: int = 10) -> dict[str, Any]:
    return {"space_id": "hq", "seat_id": seat_id, "starts_at": f"2026-{day}T{hour}:00:00+03:00"}


@dataclass
class Callers:
    """`tokens` has an access token for each caller. `ids` has the ids that stand for `{name}` in a request."""

    node: Node
    tokens: dict[str, str]
    ids: dict[str, str]
    initial: State

    async def send(self, caller: str, request: str, body: Any = None) -> ClientResponse:
        """Send a request, written as "METHOD PATH", from the state in which the office was set up."""
        replica = self.node.replica
        if replica.state.index != self.initial.index:
            replica.state = restore(self.initial.freeze().chunks())
            replica.receipts = DigestHistory(replica.state.index, replica.state.digest)
        method, path = self._with_ids(request).split()
        headers = {"Authorization": f"Bearer {self.tokens[caller]}"}
        body = json.loads(self._with_ids(json.dumps(body)))
        return await self.node.client.request(method, path, json=body, headers=headers)

    def keep_state(self) -> None:
        """Make the present state the one from which each request is sent."""
        self.initial = restore(self.node.replica.state.freeze().chunks())

    def changed_tables(self) -> set[str]:
        """Return the names of the tables that the last request changed."""
        state = self.node.replica.state
        if state.index == self.initial.index:
            return set()
        return set(differences(state, self.initial)) - BOOKKEEPING

    def _with_ids(self, text: str) -> str:
        return re.sub(r"\{(\w+)\}", lambda name: self.ids.get(name[1], name[0]), text)


async def set_up_callers(node: Node) -> Callers:
    """Set the office up on Sunday, 22 November, at 16:30. B1 is a room, and a booking of A3 needs approval."""
    admin = await node.admin()
    await expect_success(await node.patch(f"{HQ}/seats/B1", {"kind": "room", "capacity": 4}, admin))
    ids = {"login": "alice", "alice": await node.register("alice"), "bob": await node.register("bob")}
    running = place("B1", "11-22", 16) | {"user_id": ids["alice"], "attendees": [{"user_id": ids["bob"]}]}
    ids["running"] = await _create(node, BOOKINGS, running, admin)
    node.replica.advance(90 * 60)  # Now staff may mark a no-show.
    admin = await node.admin()
    tokens = {
        OWNER: (await node.tokens("alice"))["access_token"],
        DEPUTY: await node.user("dora"),
        BOT: await create_bot(node),
        ATTENDEE: (await node.tokens("bob"))["access_token"],
        MEMBER: await node.user("eve"),
        STAFF: await create_clerk(node, "hq"),
        OTHER_STAFF: await create_clerk(node, "berlin", login="hans"),
        ADMIN: admin,
        PLAIN_TOKEN: await scoped_token(node, admin, "bookings:read", "bookings:write"),
    }
    await expect_success(await node.patch(f"{HQ}/seats/A3", {"zone": "quiet"}, admin))
    rules = {"zone_rules": [{"zone": "quiet", "groups": [], "approval_minutes": 1440}]}
    await expect_success(await node.patch(HQ, rules, admin))
    assert (await node.put(f"{ME}/deputies", {"logins": ["dora"]}, tokens[OWNER])).ok
    ids |= await _bookings(node, tokens, ids["bob"])
    ids |= await _given_by_staff(node, tokens[STAFF], ids["alice"])
    ids |= await _account(node, tokens[OWNER])
    # These entries bring the state up to the clock and record the tokens' use, so that a refusal need not.
    await _create(node, BOOKINGS, place("A1", "12-11"), tokens[BOT])
    await _create(node, BOOKINGS, place("A1", "12-10"), tokens[PLAIN_TOKEN])
    return Callers(node, tokens, ids, restore(node.replica.state.freeze().chunks()))


async def _create(node: Node, path: str, body: Any, token: str) -> str:
    return (await expect_success(await node.post(path, body, token)))["id"]


async def _bookings(node: Node, tokens: dict[str, str], bob_id: str) -> dict[str, str]:
    alice = tokens[OWNER]
    with_bob = {"subject": "Budget", "attendees": [{"user_id": bob_id}]}
    weekly = {"rrule": "FREQ=WEEKLY;COUNT=3"}
    await _create(node, BOOKINGS, place("A1", "12-03"), tokens[MEMBER])
    ids = {
        "meeting": await _create(node, BOOKINGS, place("B1", "12-01") | with_bob, alice),
        "requested": await _create(node, BOOKINGS, place("A3", "12-04"), alice),
        "cancelled": await _create(node, BOOKINGS, place("B1", "12-05") | with_bob, alice),
        "series": await _create(node, SERIES, place("B1", "12-02") | with_bob | weekly, alice),
        "requested_series": await _create(node, SERIES, place("A3", "11-27", 12) | weekly, alice),
        "waiting": await _create(node, "/api/v1/waitlist", place("A1", "12-03"), alice),
    }
    ids["cancelled_date"] = (await get_items(node, f"{SERIES}/{ids['series']}", alice))[1]["id"]
    for name in ("cancelled", "cancelled_date"):
        await expect_success(await node.post(f"{BOOKINGS}/{ids[name]}/cancel", {}, alice))
    return ids


async def _given_by_staff(node: Node, clerk: str, alice_id: str) -> dict[str, str]:
    plan = {"user_id": alice_id, "unit": "day", "amount": 5, "repeat": "monthly"}
    await expect_success(await node.post(PASSES, plan, clerk))
    assignments = "/api/v1/spaces/hq/assignments"
    desk = await _create(
        node, assignments, {"seat_id": "A2", "user_id": alice_id, "from": "2026-12-21"}, clerk
    )
    days = {"first": "2026-12-22", "last": "2026-12-22"}
    await expect_success(await node.post(f"{assignments}/{desk}/release", days, clerk))
    return {
        "fixed_desk": desk,
        "kiosk": await _create(node, "/api/v1/spaces/hq/kiosks", {"name": "Lobby"}, clerk),
    }


async def _account(node: Node, alice: str) -> dict[str, str]:
    await enrol_app(node, alice)
    return {
        "factor": (await get_items(node, f"{ME}/factors", alice))[0]["id"],
        "session": (await get_items(node, SESSIONS, alice))[0]["id"],
        "token": await _create(node, TOKENS, example_of("POST", TOKENS), alice),
        "calendar": await _create(node, CALENDARS, {}, alice),
        "device": await _create(node, f"{ME}/devices", example_of("POST", f"{ME}/devices"), alice),
        "log_entry": str((await get_items(node, f"{ME}/security-log", alice))[0]["number"]),
    }
