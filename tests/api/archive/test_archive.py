"""Reads return the same results before and after archiving, whether it is partial, the rows are still in memory, or they are in files."""

import asyncio
from typing import Any

import pytest

from deskraft.api.booking.bookings import routes as bookings
from deskraft.client._async_client import Client
from deskraft.node.archive import prefetch_cache, reader, segments
from deskraft.node.delivery.mail.monthly_report import report_of
from deskraft.statemachine.archive.sweep import erase_archived
from scripts.tools.small_limits import limited
from tests.api.conftest import PASSWORD, Node, expect_problem, serving
from tests.api.fake_replica import FakeReplica
from tests.api.support.archive import DECEMBER, NO_ARCHIVE, Past
from tests.api.support.bookings import create_booking
from tests.api.support.paths import BOOKINGS


async def everything(past: Past, feed: str, index: int) -> dict[str, Any]:
    filters = (
        "",
        "&when=past",
        "&when=upcoming",
        "&status=cancelled",
        "&status=completed",
        "&status=confirmed",
        "&space_id=york",
        "&from=2026-12-02&to=2026-12-03",
    )
    lists = [f"{BOOKINGS}?limit={limit}{each}" for each in filters for limit in (2, 50)]
    lists += [f"/api/v1/series?limit=1{each}" for each in filters[:3]]
    own = [f"{BOOKINGS}/{each}{more}" for each in past.ids[:5] for more in ("", "/history", "/calendar")]
    own += [f"/api/v1/series/{each}" for each in past.series]
    own += [feed, "/history?limit=3", "/api/v1/me/export", "/api/v1/suggestions?date=2026-12-23&time=10:00"]
    own += [f"/api/v1/spaces/hq/seats/A1/day?date=2026-12-01&as_of={each}" for each in (3, 6, index)]
    own += ["/api/v1/spaces/hq/availability?date=2026-12-01"]
    staff = [f"/api/v1/spaces/{space}/day?date=2026-12-0{day}" for space in ("hq", "york") for day in (1, 2)]
    staff += [
        f"/api/v1/admin/reports/bookings?space_id=hq&{DECEMBER}&by={by}"
        for by in ("day", "seat", "lead", "zone", "group", "space")
    ]
    staff += [
        f"/api/v1/admin/reports/occupancy?space_id={space}&{DECEMBER}&by={by}"
        for space in ("hq", "york")
        for by in ("day", "seat", "hour", "group")
    ]
    staff += [f"/api/v1/admin/reports/people?{DECEMBER}"]
    replica = past.node.replica
    return {
        **{path: await past.pages(path) for path in lists},
        **{path: await past.read(path, past.alice) for path in own},
        **{path: await past.read(path, past.admin) for path in staff},
        "table": sorted((await past.read("/api/v1/admin/export?what=bookings", past.admin)).splitlines()),
        "mail": await report_of(
            replica.state,
            replica.archive,
            replica.state.accounts.users_by_login["admin"],
            "en",
            2026 * 12 + 11,
        ),
    }


@pytest.mark.system
async def test_reads_are_identical_at_every_archiving_stage(past: Past) -> None:
    replica = past.node.replica
    with limited(NO_ARCHIVE):
        feed = (await (await past.node.post("/api/v1/me/calendars", {}, past.alice)).json())["path"]
    index = replica.applied_index
    before = await everything(past, feed, index)
    for entries, rows, pending in ((1, 6, 6), (0, 6, 0), (5, 14, 8), (0, 14, 0)):
        past.settle(entries)
        if not pending:
            replica.store_archive()
        assert (replica.state.archive.mark.rows, replica.state.archive.pending_rows) == (rows, pending)
        for path, answer in (await everything(past, feed, index)).items():
            assert answer == before[path], path


async def test_pagination_cursor_survives_archiving_and_short_pages_skip_no_booking(
    past: Past, monkeypatch: pytest.MonkeyPatch
) -> None:
    whole, cancelled = await past.pages("/history?limit=50"), await past.pages("/history?status=cancelled")
    cursors = {
        limit: (await past.read(f"/history?limit={limit}", past.alice))["next"]
        for limit in range(1, len(whole))
    }
    past.settle()
    for limit, cursor in cursors.items():
        assert await past.read(f"/history?cursor={cursor}", past.alice) == {
            "items": whole[limit:],
            "next": None,
        }
    monkeypatch.setattr(bookings, "MAX_SCANNED_BOOKINGS", 1)
    assert await past.pages("/history?status=cancelled") == cancelled
    await expect_problem(await past.node.get("/history?cursor=999.x", past.alice), 422, "invalid-parameter")


async def test_booking_commands_get_same_responses_before_and_after_archiving(past: Past) -> None:
    acts = {"cancel": {}, "checkin": {}, "approve": {}, "decline": {}, "move": {"seat_id": "A3"}}
    calls = [
        (f"{BOOKINGS}/{each}/{act}", body)
        for each in (past.ids[0], past.ids[2], past.ids[4], "none")
        for act, body in acts.items()
    ]
    calls += [(f"/api/v1/series/{each}/cancel", {}) for each in (past.series[1], "none")]
    asked = [(*call, token) for call in calls for token in (past.alice, past.bob, past.admin)]
    asked += [(f"/api/v1/series/{past.series[1]}/move", acts["move"], past.alice)]
    note = (f"{BOOKINGS}/{past.ids[0]}/note", {"note": "later"}, past.alice)

    async def responses() -> list[Any]:
        replies = [await past.node.post(*note, Idempotency_Key="k")] + [
            await past.node.post(*each) for each in asked
        ]
        return [
            (each.url.path, each.status, await each.json() if each.ok else (await each.json())["type"])
            for each in replies
        ]

    with limited(NO_ARCHIVE):
        before = await responses()
    past.settle()
    assert past.ids[0] not in past.node.replica.state.bookings.by_id
    assert await responses() == before
    assert (await (await past.node.post(*note)).json())["type"].endswith("booking-completed")
    await expect_problem(await past.node.get(f"{BOOKINGS}/{past.ids[0]}", past.bob), 404, "booking-not-found")


@pytest.mark.slow
async def test_scan_of_all_bookings_yields_each_once_while_archiving_runs(
    past: Past, monkeypatch: pytest.MonkeyPatch
) -> None:
    monkeypatch.setattr(reader, "SCANNED_A_TURN", 3)
    replica, met = past.node.replica, []
    every = sorted(replica.state.bookings.by_id)
    async for some in reader.scan(
        replica.state, replica.archive, dict.fromkeys(("hq", "york"), reader.ANY_TIME)
    ):
        met += [each.id for each in some]
        past.settle(1)
    assert sorted(met) == every


@pytest.mark.slow
@pytest.mark.parametrize("how", ["erasure", "retention"])
async def test_user_erasure_and_data_expiry_anonymize_archive_but_keep_statistics(
    past: Past, how: str
) -> None:
    node, report = past.node, "/api/v1/admin/reports/occupancy?space_id=hq&from=2026-12-01&to=2026-12-10"
    past.settle()
    node.replica.store_archive()
    before = await past.read(report, past.admin)
    figures = "/api/v1/admin/reports/bookings?space_id=hq&from=2026-12-01&to=2026-12-10"
    counted = (await past.read(figures, past.admin))["total"]
    assert not counted["people_incomplete"]
    if how == "erasure":
        headers = {"Authorization": f"Bearer {past.alice}"}
        assert (
            await node.client.delete("/api/v1/me", json={"password": PASSWORD}, headers=headers)
        ).status == 204
    else:
        assert (
            await node.patch("/api/v1/admin/spaces/hq", {"keep_history_months": 1}, past.admin)
        ).status == 200
        assert (await past.read("/api/v1/spaces/hq", past.admin))["keep_history_months"] == 1
        node.replica.set_clock("2027-01-29T12:00:00+03:00")
        past.settle()
        past.alice, past.admin = (await node.tokens("alice"))["access_token"], await node.admin()
        left = await past.pages("/history?limit=2")
        assert [(each["space_id"], each["starts_at"][8:10]) for each in left] == [
            ("hq", "29"),
            ("york", "01"),
            ("hq", "30"),
            ("hq", "29"),
        ]
    booking = await past.read(f"{BOOKINGS}/{past.ids[0]}", past.admin)
    assert (booking["user_id"], booking.get("note")) == ("erased", None)
    assert "alice" not in str(await past.read("/api/v1/spaces/hq/day?date=2026-12-01", past.admin))
    assert await past.read(report, past.admin) == before
    total = (await past.read(figures, past.admin))["total"]
    assert total["people"] < counted["people"]
    assert total == counted | {"people": total["people"], "people_incomplete": True}


async def test_erased_user_is_not_named_in_change_history_of_archived_booking(node: Node) -> None:
    alice, bob = await node.user(), await node.user("bob")
    bob_path = f"/api/v1/admin/users/{node.replica.state.accounts.users_by_login['bob']}"
    booking = await create_booking(node, alice)
    deputies = {"logins": ["bob"]}
    headers = {"Authorization": f"Bearer {alice}"}
    assert (await node.client.put("/api/v1/me/deputies", json=deputies, headers=headers)).status == 204
    assert (
        await node.post(f"{BOOKINGS}/{booking['id']}/cancel", {"reason": "Bob's words"}, bob)
    ).status == 200
    node.replica.set_clock("2026-12-21T12:00:00+03:00")
    admin = await node.admin()
    past = Past(node, "", "", admin, [], [])
    past.settle()
    assert booking["id"] not in node.replica.state.bookings.by_id
    path = f"{BOOKINGS}/{booking['id']}/history"
    assert (await past.read(path, admin))["items"][-1]["reason"] == "Bob's words"
    assert (await node.client.delete(bob_path, headers={"Authorization": f"Bearer {admin}"})).status == 204
    last = (await past.read(path, admin))["items"][-1]
    assert (last["by_user_id"], last["reason"]) == ("erased", None)


@pytest.mark.slow
async def test_bookings_report_is_unchanged_after_archive_segment_files_are_deleted(past: Past) -> None:
    replica, path = past.node.replica, f"/api/v1/admin/reports/bookings?{DECEMBER}"
    before = await past.read(path, past.admin)
    past.settle()
    replica.store_archive()
    assert await past.read(path, past.admin) == before
    for segment in (0, 1):
        await asyncio.to_thread(replica.disk.remove, segments.name_of(segment))
    assert await past.read(path, past.admin) == before


@pytest.mark.slow
async def test_missing_archive_file_makes_reads_return_503_but_new_bookings_succeed(past: Past) -> None:
    node = past.node
    past.settle()
    node.replica.store_archive()
    await asyncio.to_thread(node.replica.disk.remove, segments.name_of(0))
    problem = await expect_problem(await node.get("/history", past.alice), 503, "unavailable")
    assert "archive-00000000.arc is missing" in problem["detail"]
    assert node.replica.damage[0].segment == 0
    await past.read("/api/v1/suggestions?date=2026-12-23&time=10:00", past.alice)
    await past.read("/api/v1/spaces/hq/day?date=2026-12-21", past.admin)
    await create_booking(node, past.alice, starts_at="2026-12-23T10:00:00+03:00")


async def test_space_scoped_token_reads_only_its_archived_bookings(past: Past) -> None:
    terms = {"name": "panel", "scopes": ["bookings:read"], "expires_in_days": 1, "space_ids": ["hq"]}
    token = (await (await past.node.post("/api/v1/me/tokens", terms, past.alice)).json())["token"]
    past.settle()
    await past.read(f"{BOOKINGS}/{past.ids[0]}", token)
    await past.read(f"/api/v1/series/{past.series[1]}", token)
    await expect_problem(await past.node.get(f"{BOOKINGS}/{past.ids[10]}", token), 403, "not-in-scope")


async def read_ahead(past: Past) -> None:
    past.settle()
    replica = past.node.replica
    while await replica.archive.read_ahead(replica.state):
        pass


@pytest.mark.slow
async def test_prefetched_history_is_served_without_archive_lookup(
    past: Past, monkeypatch: pytest.MonkeyPatch
) -> None:
    before = await past.pages("/history?limit=4")
    await read_ahead(past)
    monkeypatch.delattr(reader.ArchiveReader, "owned")
    assert await past.pages("/history?limit=4") == before


@pytest.mark.slow
async def test_archive_prefetch_cache_is_bounded_and_evicted_on_erasure(
    past: Past, monkeypatch: pytest.MonkeyPatch
) -> None:
    monkeypatch.setattr(prefetch_cache, "MAX_USER_BYTES", 1_000)
    await read_ahead(past)
    state, kept = past.node.replica.state, past.node.replica.archive.newest
    alice, bob = (state.accounts.users_by_login[each] for each in ("alice", "bob"))
    assert 0 < len(kept.of(state, alice)) < state.booking_positions.archived(alice)
    erase_archived(state, alice)
    assert not kept.of(state, alice) and kept.of(state, bob)
    monkeypatch.setattr(prefetch_cache, "MAX_READ_AHEAD_SESSIONS", 1)
    await past.node.user("carol")
    await read_ahead(past)
    assert not kept.of(state, bob)


@pytest.mark.slow
async def test_client_fails_over_from_node_still_indexing_archive(
    past: Past, monkeypatch: pytest.MonkeyPatch
) -> None:
    past.settle()
    ids = [each["id"] for each in await past.pages("/history?limit=50")]
    monkeypatch.setattr(reader, "WAIT_ROWS", 0)
    async with (
        serving(FakeReplica(), 30.0) as new,
        Client([str(past.node.client.make_url(""))]) as first,
    ):
        await first.login("alice", PASSWORD)
        new.replica.state = past.node.replica.state
        new.replica.set_clock("2026-12-21T12:00:00+03:00")
        monkeypatch.setattr(new.replica.archive._indexer, "step", lambda *_: None)
        answer = await new.get("/history", past.alice)
        assert "has indexed 0 of the 14" in (await expect_problem(answer, 503, "unavailable"))["detail"]
        assert answer.headers["Connection"] == "close"
        urls = [str(each.client.make_url("")) for each in (new, past.node)]
        async with Client(urls, session=first.session) as client:
            assert [each.id async for each in client.history()] == ids
