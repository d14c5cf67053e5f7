"""Tests that cached responses always equal freshly built responses, after any sequence of changes."""

import random
from collections import Counter
from itertools import count
from typing import Any

import pytest

from deskraft.api.auth.tokens import AccessTokens
from deskraft.api.core.transport.content import Content, ResponseCache
from deskraft.api.core.views.serializers import BookingTexts
from deskraft.api.spaces.spaces.availability import DayPage, DayPages
from deskraft.statemachine.store import last_changes
from deskraft.statemachine.store.last_changes import LastChanges
from scripts.tools.seeds import seed_of_run
from tests.api.conftest import CONFIG, SECRET, Node
from tests.api.support.bookings import TOMORROW
from tests.api.support.cluster import services_of
from tests.api.support.paths import GROUPS, HQ
from tests.api.support.spaces import FOUNDERS

BOOKINGS = "/api/v1/bookings"
SEATS = ("A1", "A2", "A3", "B1")
PEOPLE = ("alice", "bobby", "admin")
NEXT_DAY = "2026-11-24"
KINDS = ("book", "cancel", "move", "note", "outage", "zone", "rules", "group", "name", "time")
READS = (
    *(f"/api/v1/spaces/{space}/availability?date={day}" for space in ("hq", "york") for day in ("2026-11-22", TOMORROW, NEXT_DAY)),
    f"/api/v1/spaces/hq/availability?date={TOMORROW}&zone=attic",
    "/api/v1/spaces", "/history", "/history?limit=2", f"{BOOKINGS}?when=upcoming", f"{BOOKINGS}?when=past&limit=3", f"{BOOKINGS}?status=completed",
)  # fmt: skip


class Walk:
    """A random sequence of changes that affect cached responses, applied one step at a time."""

    def __init__(self, node: Node, rng: random.Random) -> None:
        self.node = node
        self.rng = rng
        self.bookings: list[tuple[str, str]] = []  # Pairs of booking id and owner's login.
        self.done: Counter[str] = Counter()  # The number of successful changes of each kind.

    async def token(self, login: str) -> str:
        """Return a fresh access token, because the test advances the clock by hours and admin sessions expire quickly."""
        if login == "admin":
            return await self.node.admin()
        state = self.node.replica.state
        user = state.user_by_login_key(login)
        assert user is not None
        return AccessTokens(SECRET, CONFIG.cluster).issue(
            state.user_sessions(user.id)[-1], self.node.replica.now_ms()
        )

    async def step(self) -> None:
        rng, node = self.rng, self.node
        booking_id, login = rng.choice(self.bookings or [("none", "alice")])
        booking, who, admin = f"{BOOKINGS}/{booking_id}", await self.token(login), await self.node.admin()
        what = rng.choice((*KINDS, "book", "book"))
        match what:
            case "book":
                login = rng.choice(PEOPLE)
                answer = await node.post(BOOKINGS, self._place(), await self.token(login))
                if answer.status == 201:
                    self.bookings.append(((await answer.json())["id"], login))
            case "cancel":
                answer = await node.post(booking + "/cancel", None, who)
            case "move":
                answer = await node.post(
                    booking + "/move", {name: self._place()[name] for name in ("seat_id", "starts_at")}, who
                )
            case "note":
                answer = await node.post(booking + "/note", {"subject": rng.choice("abc")}, who)
            case "outage":
                hour = rng.randrange(8, 20)
                outage = {
                    "starts_at": f"{TOMORROW}T{hour:02}:00:00+03:00",
                    "ends_at": f"{TOMORROW}T{hour + 2:02}:00:00+03:00",
                }
                answer = await self._seat({"outages": [outage] if rng.random() < 0.7 else []}, admin)
            case "zone":
                answer = await self._seat(
                    {"zone": rng.choice(("attic", None)), "label": rng.choice("XYZ")}, admin
                )
            case "rules":
                rules = {
                    "zone": "attic",
                    "groups": ["founders"],
                    "hidden": rng.random() < 0.5,
                    "release_minutes": rng.choice((0, 600)),
                }
                answer = await node.patch(HQ, {"zone_rules": [rules] if rng.random() < 0.7 else []}, admin)
            case "group":
                user = node.replica.state.user_by_login_key("alice")
                assert user is not None
                answer = await node.post(
                    f"{GROUPS}/founders/members", {rng.choice(("add", "remove")): [user.id]}, admin
                )
            case "name":
                answer = await node.patch(f"{GROUPS}/founders", {"name": rng.choice("PQR")}, admin)
            case _:
                node.replica.advance(rng.randrange(100 * 60))
                self.done[what] += 1
                return
        self.done[what] += answer.status < 300

    def _place(self) -> dict[str, Any]:
        rng = self.rng
        if rng.random() < 0.3:  # This space is open all day, so one local day spans two UTC dates.
            space, seat, offset, hour = "york", "Y1", "-05:00", rng.randrange(24)
        else:
            space, seat, offset, hour = "hq", rng.choice(SEATS), "+03:00", rng.randrange(8, 21)
        begins = f"{rng.choice((TOMORROW, NEXT_DAY))}T{hour:02}:00:00{offset}"
        return {"space_id": space, "seat_id": seat, "starts_at": begins, "slots": rng.choice((1, 1, 2))}

    async def _seat(self, change: dict[str, Any], admin: str) -> Any:
        return await self.node.patch(f"{HQ}/seats/{self.rng.choice(SEATS)}", change, admin)


@pytest.mark.system
@pytest.mark.parametrize("names_kept", [last_changes.NAMES_KEPT, 3])
async def test_cached_responses_equal_fresh_ones_after_random_changes(node: Node, names_kept: int) -> None:
    """With a small `names_kept`, the test also covers eviction from `LastChanges`, the index used to invalidate cached responses."""
    node.replica.state.changes._limit = names_kept
    services, rng = services_of(node), random.Random(seed_of_run())
    await node.user("alice")
    await node.user("bobby")
    admin = await node.admin()
    assert (await node.post(GROUPS, FOUNDERS, admin)).status == 201
    walk = Walk(node, rng)
    kept = services.response_cache, services.features[DayPages], services.booking_texts
    for step in range(500):
        if step >= 150 and min(walk.done[what] for what in KINDS) >= 2:
            break
        await walk.step()
        for path in rng.sample(READS, 4):
            login = rng.choice((None, *PEOPLE))
            token = None if login is None else await walk.token(login)
            if token is None and "/spaces" not in path:
                continue
            seen = []
            for caches in kept, (ResponseCache(), DayPages(), BookingTexts()):
                services.response_cache, services.features[DayPages], services.booking_texts = caches
                answer = await node.get(path, token)
                seen.append(
                    (
                        answer.status,
                        answer.headers.get("ETag"),
                        answer.headers.get("Link"),
                        await answer.text(),
                    )
                )
            assert seen[0] == seen[1], (step, path)
            assert seen[0][0] == 200, seen
    assert min(walk.done[what] for what in KINDS) >= 2, walk.done


async def test_availability_is_built_once_and_shared_between_users(
    node: Node, monkeypatch: pytest.MonkeyPatch
) -> None:
    """A user with a booking on that day still sees the slot as "mine"."""
    alice, bobby = await node.user("alice"), await node.user("bobby")
    place = {"space_id": "hq", "seat_id": "A1", "starts_at": f"{TOMORROW}T10:00:00+03:00"}
    assert (await node.post(BOOKINGS, place, alice)).status == 201
    made, parts = count(), DayPage._block_json
    monkeypatch.setattr(DayPage, "_block_json", lambda page, *terms: next(made) >= 0 and parts(page, *terms))
    path = f"/api/v1/spaces/hq/availability?date={TOMORROW}"
    pages = [await (await node.get(path, token)).json() for token in (None, bobby, alice, None, bobby, alice)]
    assert next(made) == 2  # One shared build, plus one for the block that contains Alice's booking.
    assert pages[0] == pages[1] == pages[3] == pages[4] != pages[2] == pages[5]
    assert pages[2]["seats"][0]["slots"][2] == "mine"
    assert (await node.post(BOOKINGS, place | {"seat_id": "A2"}, bobby)).status == 201
    assert (await (await node.get(path)).json())["seats"][1]["slots"][2] == "taken"


def test_response_cache_stays_within_byte_limit() -> None:
    """Recently used entries are kept. An entry larger than the whole cache is returned but not stored."""
    kept = ResponseCache(max_bytes=10_000)
    for number in range(20):
        kept.keep(number, Content(bytes(1_000)), 1)
        assert kept.get(0, 1, 0) is not None
    assert [number for number in range(20) if kept.get(number, 1, 0)] == [0, 17, 18, 19]
    assert kept.keep(0, Content(bytes(20_000)), 1).body
    assert not kept._kept and not kept._size_bytes


def test_cache_invalidation_index_never_reports_evicted_key_as_older_than_its_last_change() -> None:
    changes = LastChanges(limit=2)
    changes.begin(5)
    assert changes.of("a") == 5
    for index, name in enumerate("abcde", 6):
        changes.index = index
        changes.note(name)
    assert [changes.of(name) for name in "edcba"] == [10, 9, 8, 7, 7]
