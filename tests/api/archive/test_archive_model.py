"""Model test of the archive: two nodes apply the same random log, and all reads from them must be equal.

One node archives old bookings; the other, the model, keeps everything in memory.
"""

import asyncio
import json
import re
from datetime import UTC, date, datetime, timedelta
from typing import Any, NamedTuple
from unittest.mock import patch

import pytest
from hypothesis import Phase, given, settings
from hypothesis import strategies as st

from deskraft.node.archive.index import Index
from deskraft.node.delivery.mail.monthly_report import report_of
from deskraft.statemachine import gates
from deskraft.statemachine.accounts.users.model import ERASED
from deskraft.statemachine.protocol import encode_batch
from deskraft.statemachine.record import CELL_MS
from deskraft.statemachine.state import restore
from tests.api.conftest import PASSWORD, Node, bootstrap_cluster, serving
from tests.api.fake_replica import FakeReplica
from tests.api.support.paths import BOOKINGS

PLACES = (("hq", "A1"), ("hq", "A2"), ("york", "Y1"))
PEOPLE = ("alice", "bob")
STATUSES = ("confirmed", "cancelled", "completed")
HOUR_SECONDS = 3600


class Act(NamedTuple):
    """A user action. `pick` selects the user and seat, or an existing booking. `days` counts from today, and `hour` is in UTC."""

    kind: str
    pick: int = 0
    days: int = 1
    hour: int = 10
    slots: int = 1


class Round(NamedTuple):
    """One test round: run user actions, advance the clock, run some archiving steps, then optionally write the archive and restart."""

    acts: list[Act]
    days: int
    steps: int
    then: str
    limit: int  # The page size for list requests.


def _acts(*kinds: str) -> st.SearchStrategy[list[Act]]:
    days, hours = st.sampled_from((1, 2, 9, 30)), st.sampled_from((10, 11, 14, 23))
    act = st.builds(Act, st.sampled_from(kinds), st.integers(0, 11), days, hours, st.integers(1, 3))
    return st.lists(act, min_size=3, max_size=7)


HISTORIES = st.lists(
    st.builds(
        Round,
        st.builds(
            list.__add__,
            _acts("book", "book", "series", "guest"),
            _acts("cancel", "move", "note", "checkin", "cancel series"),
        ),
        st.sampled_from((10, 7, 8, 1, 40)),
        st.integers(0, 3),
        st.sampled_from(("store", "restart", "nothing")),
        st.sampled_from((2, 1, 3, 50)),
    ),
    min_size=2,
    max_size=3,
)


class Pair:
    """An archiving node and its non-archiving model. Writes go to `node`, and each log entry is also applied to `model`."""

    def __init__(self, node: Node, model: Node) -> None:
        self.node, self.model = node, model
        self.tokens: dict[str, str] = {}
        self.feeds: dict[str, str] = {}
        self.people = list(PEOPLE)
        self.codes: list[tuple[str, str]] = []  # Each command's result code on the node and on the model.
        self._loaded_at = 0  # Index of the last restored snapshot; `as_of` reads cannot go further back.
        self._mirror()

    def _mirror(self) -> None:
        state, model = self.node.replica.state, self.model.replica
        original = state.apply

        def apply(index: int, payload: bytes) -> Any:
            applied = original(index, payload)
            with patch.object(gates, "ARCHIVE", 99):
                expected = model.state.apply(index, payload)
            model.receipts.note(index, state.digest)
            self.codes += [
                (one[3].code, other[3].code)
                for one, other in zip(applied.results, expected.results, strict=True)
            ]
            return applied

        state.apply = apply  # type: ignore[method-assign]  # Intercept every log entry.

    async def begin(self) -> None:
        await bootstrap_cluster(self.node.replica)
        for login in PEOPLE:
            token = await self.node.user(login)
            assert (await self.node.put("/api/v1/me/visibility", {"shown_to": "everybody"}, token)).ok
            self.feeds[login] = (await (await self.node.post("/api/v1/me/calendars", {}, token)).json())[
                "path"
            ]
        await self.wait(0)

    async def wait(self, seconds: float) -> None:
        """Advance both clocks and log in again. Archiving is disabled during the logins, so that later reads can see a partial sweep."""
        for each in (self.node, self.model):
            each.replica.advance(seconds)
        with patch.object(gates, "ARCHIVE", 99):
            self.tokens = {login: (await self.node.tokens(login))["access_token"] for login in self.people}
            self.tokens["admin"] = await self.node.admin()

    def owner(self, user_id: str) -> str:
        user = self.model.replica.state.accounts.users.get(user_id)
        return user.login if user else "admin"

    async def _request(self, act: Act) -> tuple[str, dict[str, Any], str] | None:
        known, now_ms = self.model.replica.state.bookings, self.node.replica.now_ms()
        start = datetime.fromtimestamp(now_ms / 1000, UTC).replace(hour=act.hour) + timedelta(days=act.days)
        space, seat = PLACES[act.pick % len(PLACES)]
        place = {"space_id": space, "seat_id": seat, "starts_at": start.isoformat(), "slots": act.slots}
        who = PEOPLE[act.pick % len(PEOPLE)]
        if new := {
            "book": (BOOKINGS, place | {"note": f"by {who}"}, who),
            "guest": (BOOKINGS, place | {"guest": {"name": "Vera"}}, "admin"),
            "series": ("/api/v1/series", place | {"rrule": "FREQ=WEEKLY;COUNT=2"}, who),
        }.get(act.kind):
            return new
        if act.kind == "cancel series" and self.model.replica.state.series.by_id:
            series = list(self.model.replica.state.series.by_id.values())[
                act.pick % len(self.model.replica.state.series.by_id)
            ]
            return f"/api/v1/series/{series.id}/cancel", {}, self.owner(series.user_id)
        if act.kind == "cancel series" or not known.by_id:
            return None
        booking = list(known.by_id.values())[-1 - act.pick % len(known.by_id)]
        if act.kind == "note" and (booking.cancelled_at_ms or booking.end_cell * CELL_MS) < now_ms:
            # Skip editing the note: an archived booking rejects the edit, while the model may accept it.
            return None
        if act.kind == "checkin":
            await self.wait(max(0, booking.start_cell * CELL_MS - now_ms) / 1000)
        bodies = {
            "move": {"starts_at": start.isoformat()},
            "note": {"note": "later"},
            "cancel": {"reason": "ill"},
        }
        return f"{BOOKINGS}/{booking.id}/{act.kind}", bodies.get(act.kind, {}), self.owner(booking.user_id)

    async def play(self, turn: Round) -> None:
        for act in turn.acts:
            if request := await self._request(act):
                path, body, who = request
                self.codes.clear()
                answer = await self.node.post(path, body, self.tokens[who])
                payload = "ok" if answer.ok else (await answer.json())["type"].rpartition(":")[2]
                assert answer.status < 500 and payload != "invalid-body", await answer.text()
                for code, expected in self.codes:
                    assert (payload if code == "not-live" else code) == expected, act
        await self.wait(turn.days * 24 * HOUR_SECONDS)
        replica = self.node.replica
        for _ in range(1 + turn.steps):
            replica.state.apply(replica.state.index + 1, encode_batch(replica.now_ms(), []))
            replica.receipts.note(replica.state.index, replica.state.digest)
            with patch("deskraft.node.archive.reader.NEWEST_ROWS", 3):
                # Each `read_ahead` call caches the archived bookings of only one user, so other users' cached rows become stale.
                await replica.archive.read_ahead(replica.state)
        if turn.then != "nothing":
            replica.store_archive()
        if turn.then == "restart":
            replica.state = restore(replica.state.freeze().chunks())
            self._loaded_at = replica.state.index
            self._mirror()

    async def erase(self) -> None:
        headers = {"Authorization": f"Bearer {self.tokens[self.people.pop()]}"}
        assert (await self.node.client.delete("/api/v1/me", json={"password": PASSWORD}, headers=headers)).ok

    def _reads(self, limit: int) -> dict[str, list[str]]:
        """Return the paths to compare, keyed by the login that requests them."""
        state = self.model.replica.state
        every = list(state.bookings.by_id.values())
        days = sorted(
            {
                (
                    datetime.fromtimestamp(each.start_cell * CELL_MS / 1000, UTC).date(),
                    each.space_id,
                    each.seat_id,
                )
                for each in every
            }
        )
        today = datetime.fromtimestamp(state.now_ms / 1000, UTC).date()
        span = f"from=2026-11-24&to={min(today, date(2027, 1, 15)) + timedelta(days=1)}"
        filters = [
            "",
            "&when=past",
            "&when=upcoming",
            "&space_id=york",
            f"&{span}",
            *(f"&status={each}" for each in STATUSES),
        ]
        own = [f"{BOOKINGS}?limit={limit}{each}" for each in filters]
        own += [f"/api/v1/series?limit={limit}{each}" for each in filters[:3]]
        own += [
            f"/history?limit={limit}",
            "/api/v1/me/export",
            f"/api/v1/suggestions?date={today + timedelta(days=1)}&time=13:00",
        ]
        reads = {login: [*own, self.feeds[login]] for login in self.people}
        staff = reads["admin"] = ["/api/v1/admin/export?what=bookings"]
        for space in ("hq", "york"):
            staff += [f"/api/v1/admin/export?what=people&space_id={space}&{span}"]
            for report, ways in {
                "bookings": ("day", "seat", "lead"),
                "occupancy": ("day", "seat", "hour", "group"),
            }.items():
                staff += [f"/api/v1/admin/reports/{report}?space_id={space}&{span}&by={by}" for by in ways]
        for day, space, seat in days:
            staff.append(f"/api/v1/spaces/{space}/day?date={day}")
            reads["alice"] += [
                f"/api/v1/spaces/{space}/{what}?date={day}" for what in ("people", "availability")
            ]
            reads["alice"].append(
                f"/api/v1/spaces/{space}/seats/{seat}/day?date={day}&as_of={max(self._loaded_at, state.index * 2 // 3)}"
            )
        for booking in every:
            parts = ("",) if booking.user_id == ERASED else ("", "/history", "/calendar")
            reads[self.owner(booking.user_id)] += [f"{BOOKINGS}/{booking.id}{part}" for part in parts]
        staff += [f"/api/v1/series/{each}" for each in state.series.by_id]
        return reads

    async def _read(self, node: Node, path: str, who: str) -> Any:
        """GET the path and normalize the expected differences: page boundaries, order of rows from one millisecond, and
        revisions after erasure.
        """
        answer = await node.get(path, self.tokens[who])
        text = await answer.text()
        assert answer.status == 200, (path, text)
        if answer.content_type != "application/json":
            return sorted(text.splitlines()) if answer.content_type == "text/csv" else text
        if who == "admin" and len(self.people) < len(PEOPLE):
            text = re.sub(r'"revision":"[\d.]+"', '"revision":""', text)
        body = json.loads(text)
        if "limit=" not in path:
            return body
        following = f"{path.partition('&cursor=')[0]}&cursor={body['next']}"
        return body["items"] + (await self._read(node, following, who) if body["next"] else [])

    async def compare(self, limit: int) -> None:
        assert not self.model.replica.state.archive.mark.rows
        for who, paths in self._reads(limit).items():
            for path in dict.fromkeys(paths):
                assert await self._read(self.node, path, who) == await self._read(self.model, path, who), path
        mail, expected = [
            await report_of(
                each.state, each.archive, each.state.accounts.users_by_login["admin"], "en", 2026 * 12 + 10
            )
            for each in (self.node.replica, self.model.replica)
        ]
        assert mail == expected


async def _live(history: list[Round], erases: bool) -> int:
    """Run the history on both nodes, compare their reads after each round, and return the number of archived rows."""
    async with serving(FakeReplica(), 30.0) as node, serving(FakeReplica(), 30.0) as model:
        pair = Pair(node, model)
        await pair.begin()
        for turn in history:
            await pair.play(turn)
            await pair.compare(turn.limit)
        if erases:
            await pair.erase()
            await pair.compare(50)
        return node.replica.state.archive.mark.rows


@pytest.mark.system
@pytest.mark.parametrize(
    "examples", [6, pytest.param(60, marks=[pytest.mark.nightly, pytest.mark.timeout(900)])]
)
def test_node_that_archives_returns_same_reads_as_node_that_does_not(examples: int) -> None:
    archived = []

    @settings(max_examples=examples, phases=[Phase.generate])  # shrinking would take many minutes
    @given(HISTORIES, st.booleans())
    def check(history: list[Round], erases: bool) -> None:
        archived.append(asyncio.run(_live(history, erases)))

    check()
    assert any(archived)


async def test_comparison_with_non_archiving_node_detects_row_missing_from_archive_index(
    monkeypatch: pytest.MonkeyPatch,
) -> None:
    original = Index.owned
    monkeypatch.setattr(Index, "owned", lambda *terms: original(*terms)[1:])
    with pytest.raises(AssertionError, match=r"bookings\?limit"):
        await _live([Round([Act("book")], 10, 1, "store", 2)], False)
