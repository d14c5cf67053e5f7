"""Tests of `scripts/bench`, mostly without a cluster: argument parsing, response handling in the load generator, and the audit."""

import argparse
import asyncio
from collections.abc import AsyncIterator, Callable
from contextlib import asynccontextmanager
from typing import Any
from unittest.mock import AsyncMock

import pytest
from aiohttp import web
from aiohttp.test_utils import TestClient, TestServer

from scripts.benchmark import CASES, MIN_BOOKINGS, PEERS, list_of, parse
from scripts.tools.benchmarks import cases, over_http, paired, people
from scripts.tools.benchmarks.load import Load, Request
from scripts.tools.benchmarks.office.workload import Office
from scripts.tools.benchmarks.peers import server, tokens
from scripts.tools.benchmarks.people import Ledger, Slot, User

# The load generator tests are sensitive to CPU contention, like the tests that start nodes.
pytestmark = pytest.mark.system

SLOT: Slot = ("hq", "S01", "2030-01-02T10:00:00Z")
Answer = Callable[[asyncio.StreamWriter], None]


def test_benchmark_case_names_are_validated_and_put_in_standard_order() -> None:
    """Names are returned in the order of `CASES`, not of the input. The error for an unknown name lists the valid names."""
    assert list_of(CASES, "mix, book") == ["book", "mix"]
    for known, text, words in (
        (CASES, "bok", "unknown: bok; there is: availability, history"),
        (CASES, ",", "names expected"),
        (PEERS, "mysql", "unknown: mysql; there is: aiohttp"),
    ):
        with pytest.raises(argparse.ArgumentTypeError, match=words):
            list_of(known, text)


def test_benchmark_rejects_invalid_number_of_bookings() -> None:
    assert parse(["--case", "growth", "--bookings", str(MIN_BOOKINGS)]).bookings == MIN_BOOKINGS
    for text in ("0", "-5", "1e6", "9" * 30, ""):
        with pytest.raises(SystemExit):
            parse(["--bookings", text])


def test_default_run_has_every_peer_and_a_chosen_case_only_the_baseline() -> None:
    assert parse([]).peers == list(PEERS)
    assert {"office", "worst", "growth", "mix"} < set(parse([]).case) < set(CASES)
    assert parse(["--case", "book"]).peers == ["aiohttp"]


def test_benchmark_ratios_are_computed_per_round() -> None:
    """A round in which the machine was ten times slower does not widen the reported range of ratios."""
    ours = paired.Series("book", paired.OURS, [1000, 100, 1000], [1, 10, 1], [1, 10, 1])
    theirs = paired.Series("book", "etcd", [500, 50, 400], [2, 20, 2], [2, 20, 2.5])
    assert [row[-2:] for row in paired.rows([ours, theirs])[1:]] == [
        ("-", "-"),
        ("0.50 (0.40 to 0.50)", "2.00 (2.00 to 2.50)"),
    ]


class _Script:
    """A load script that repeats one GET request and expects the body `yes`."""

    def __init__(self, may_fail: bool) -> None:
        self.may_fail = may_fail

    def next(self, user: int) -> Request:
        return Request(people.compose("GET", f"/{user}", b"", b""), frozenset({200}), None)

    def done(self, user: int, request: Request, status: int, body: bytes) -> str | None:
        return None if body == b"yes" else f"said {body!r}"


@asynccontextmanager
async def _server(answer: Answer) -> AsyncIterator[tuple[str, int]]:
    async def serve(reader: asyncio.StreamReader, writer: asyncio.StreamWriter) -> None:
        try:
            while not writer.is_closing():
                await reader.readuntil(b"\r\n\r\n")
                answer(writer)
                await asyncio.sleep(0.001)
        except asyncio.IncompleteReadError, ConnectionError:
            pass  # The load generator has disconnected.
        finally:
            writer.close()

    server = await asyncio.start_server(serve, "127.0.0.1")
    yield server.sockets[0].getsockname()[:2]
    server.close()


def _log_progress(status: int, body: bytes) -> Answer:
    head = f"HTTP/1.1 {status} X\r\nContent-Length: {len(body)}\r\n\r\n".encode()
    return lambda writer: writer.write(head + body)


async def test_load_generator_counts_and_validates_responses() -> None:
    """The latency of expected responses is recorded. A wrong body or an unexpected status is a violation."""
    async with _server(_log_progress(200, b"yes")) as good:
        tally = await Load([good], 3, _Script(may_fail=False)).run(0.05, 0.2)
    assert tally.answered > 10
    assert tally.answered <= tally.statuses[200] == len(tally.latencies)
    assert (tally.violations, tally.failed, dict(tally.errors)) == ([], 0, {})
    for answer, words in (
        (_log_progress(200, b"no"), "said b'no'"),
        (_log_progress(500, b"oh"), "status 500"),
    ):
        async with _server(answer) as bad:
            tally = await Load([bad], 1, _Script(may_fail=True)).run(0.05, 0.1)
        assert words in tally.violations[0]


@pytest.mark.parametrize("bad", [lambda writer: writer.transport.abort(), _log_progress(503, b"{}")])
async def test_failed_request_is_retried_on_another_server(bad: Answer) -> None:
    """With `may_fail`, a failure is only counted as an error. Without it, a failure is a violation."""
    async with _server(_log_progress(200, b"yes")) as good, _server(bad) as other:
        tally = await Load([other, good], 1, _Script(may_fail=True)).run(0.05, 0.2)
        assert sum(tally.errors.values()) > 0
        assert (tally.violations, tally.failed) == ([], 0)
        assert tally.statuses[200] > 0
        tally = await Load([other, good], 2, _Script(may_fail=False)).run(0.05, 0.1)
    assert tally.violations


def _item(booking_id: str, **changed: str) -> dict[str, Any]:
    item = {"id": booking_id, "space_id": "hq", "seat_id": "S01", "status": "confirmed"}
    return item | {"starts_at": "2030-01-02T13:00:00+03:00"} | changed


def test_benchmark_consistency_checks_detect_lost_changed_or_duplicate_bookings() -> None:
    """The checks detect bookings that are sold twice, lost, changed, duplicated or never confirmed."""
    ledger = Ledger()
    assert ledger.booked(0, SLOT, "a") is None
    assert "sold twice" in (ledger.booked(1, SLOT, "b") or "")
    check = people.check
    assert check(ledger, 0, {"a": _item("a")}, {}) == []
    assert "lost" in check(ledger, 0, {}, {})[0]
    assert "changed" in check(ledger, 0, {"a": _item("a", seat_id="S02")}, {})[0]
    assert "changed" in check(ledger, 0, {"a": _item("a", status="cancelled")}, {})[0]
    assert "doubled" in check(ledger, 1, {"b": _item("b")}, {SLOT: "a"})[0]
    assert "never confirmed" in check(ledger, 0, {"a": _item("a"), "c": _item("c")}, {})[0]
    ledger.cancelled.add("a")
    assert check(ledger, 0, {"a": _item("a", status="cancelled")}, {}) == []


@pytest.mark.parametrize("route", server.routes, ids=lambda route: f"{route.method} {route.path}")
async def test_peer_serves_a_call_only_with_a_signed_token(route: web.RouteDef) -> None:
    app = web.Application()
    app[server.STORE] = AsyncMock(
        **{f"{call}.return_value": [] for call in ("book", "cancel", "day", "history")}
    )
    app.add_routes([route])
    first, second, *_ = (user.header.split()[-1].decode() for user in tokens.signed_in_users())
    forged = f"{first.rpartition('.')[0]}.{second.rpartition('.')[2]}"
    path = f"{route.path.format(id='hq')}?date=2030-01-02"
    body = dict(zip(("space_id", "seat_id", "starts_at"), SLOT, strict=True))
    async with TestClient(TestServer(app)) as client:
        for token, statuses in ((first, {200, 201}), (forged, {401}), ("u1", {401})):
            headers = {"Authorization": f"Bearer {token}", "Idempotency-Key": "key"}
            response = await client.request(route.method, path, json=body, headers=headers)
            assert response.status in statuses


def test_quantile_handles_zero_one_and_many_samples() -> None:
    assert over_http.quantile([], 0.5) == 0.0
    assert over_http.quantile([3.0], 0.99) == 3.0
    assert over_http.quantile([float(n) for n in range(100)], 0.99) == 99.0


def test_office_looks_for_a_booking_in_the_history_only_in_the_round_that_made_it():
    booking = "b" * 36

    def office_after_booking():
        office = Office(cases.World([User("ann", "", b"")]), 100)
        office._people[0].call = "book"
        assert office.done(0, office.next(0), 201, f'{{"id":"{booking}"}}'.encode()) is None
        return office

    office = office_after_booking()
    assert (
        office.done(0, office.next(0), 200, b'{"items":[]}')
        == f"booking {booking} is missing from the history"
    )
    office = office_after_booking()
    office.resume()
    assert office.next(0).data.startswith(f"POST /api/v1/bookings/{booking}/cancel ".encode())
