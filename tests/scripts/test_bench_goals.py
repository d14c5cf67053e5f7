"""Tests that the performance page matches the stored benchmark results, and that the benchmarks measure what they claim."""

import asyncio
import shutil
import zlib
from contextlib import closing, suppress
from itertools import count
from pathlib import Path
from types import SimpleNamespace
from unittest.mock import AsyncMock, Mock
from xml.etree import ElementTree

import pytest

from scripts import benchmark
from scripts.tools.benchmarks import over_http, paired
from scripts.tools.benchmarks.goals import published, recorded, table
from scripts.tools.benchmarks.load import Load, Request, Tally
from scripts.tools.benchmarks.office import heavy, pages, plain, scaling
from scripts.tools.benchmarks.paired import CONSTANT, OURS, Series
from scripts.tools.benchmarks.report import Machine, Report, targets_of
from scripts.tools.cluster.cluster import ProcessCluster
from scripts.tools.release import fixtures


def test_performance_page_and_chart_match_stored_results() -> None:
    for path, text in recorded.drawn().items():
        assert path.read_text(encoding="utf-8") == text, "run ./scripts/bench --draw"


def test_saving_results_of_partial_benchmark_run_is_refused(capsys: pytest.CaptureFixture[str]) -> None:
    with pytest.raises(SystemExit):
        benchmark.parse(["--case", "book", "--peers", "etcd", "--record"])
    assert "--record replaces the whole comparison" in capsys.readouterr().err


def test_every_performance_goal_has_benchmark_case() -> None:
    assert set(benchmark.GOAL_CASES) <= set(map(table.case_of, table.GOALS)) <= set(benchmark.CASES)


def test_every_published_figure_is_one_that_the_benchmark_measures() -> None:
    assert {key for titles in published.TABLES.values() for key in titles} <= set(table.GOALS)


@pytest.mark.parametrize(
    ("cpu_ms", "is_met"),
    [([1, 2, 1], True), ([1.1, 2.2, 1.1], False), ([1, 2, 1.4], False)],
    ids=["equal", "a tenth dearer", "one dear snapshot"],
)
def test_saturated_case_is_judged_by_its_cpu_against_the_release(cpu_ms: list[float], is_met: bool) -> None:
    costs = {OURS: cpu_ms, "1.0.0": [1, 2, 1], CONSTANT: [0.1] * 3}
    series = [Series("book", system, [500] * 3, [900] * 3, [1] * 3, cost) for system, cost in costs.items()]
    assert [target.met for target in targets_of(table.figures_of(series, "1.0.0"))] == [is_met]


async def test_clusters_are_loaded_at_once_for_cpu_time_and_in_turn_for_rates(
    monkeypatch: pytest.MonkeyPatch,
) -> None:
    running = set()

    async def loaded(servers, *_):
        running.add(servers)
        await asyncio.sleep(0)
        together = len(running)
        await asyncio.sleep(0)
        running.remove(servers)
        return over_http.Slice(Tally(seconds=together, answered=1_000), cpu_seconds=together)

    monkeypatch.setattr(over_http, "loaded_until_rest", loaded)
    monkeypatch.setattr(paired, "renew", AsyncMock())
    systems = [
        paired.System(name, Mock(spec=kind, addresses=[("127.0.0.1", 1)]), Mock())
        for name, kind in ((OURS, ProcessCluster), ("HEAD", ProcessCluster), ("etcd", paired.Servers))
    ]
    measured = await paired.in_turns("book", systems, 2, 1.0, [])
    assert [(series.per_second, series.cpu_ms) for series in measured] == [([1_000] * 2, [1] * 2)] * 3
    assert [series.side_by_side_cpu_ms for series in measured] == [[2, 2], [2, 2], []]


async def test_offices_of_one_size_are_loaded_at_once(monkeypatch: pytest.MonkeyPatch) -> None:
    running = []

    async def one_round(_system, seats, _seconds):
        running.append(seats)
        await asyncio.sleep(0)
        load = sum(running)
        await asyncio.sleep(0)
        running.remove(seats)
        return {"cpu": load}

    monkeypatch.setattr(plain, "one_round", one_round)
    monkeypatch.setattr(paired, "renew", AsyncMock())
    systems = [paired.System(name, Mock(), Mock()) for name in (OURS, "HEAD")]
    offices = [(system, seats, seats) for system in systems for seats in table.OFFICE_SEATS]
    cpu_ms = await plain._cpu_side_by_side(offices, SimpleNamespace(rounds=2, seconds=1))
    assert cpu_ms == {(system.name, seats): [2 * seats] * 2 for system, seats, _ in offices}


def test_latency_is_judged_only_at_a_fixed_rate() -> None:
    assert not targets_of({"office.1000.book": 900, "heavy.p99": 900})
    targets = targets_of({"office.steady.p99": 200, "heavy.steady.p99": 201})
    assert [target.met for target in targets] == [True, False]


@pytest.mark.slow
def test_last_release_is_compared_from_its_wheel_unless_a_commit_is_given(tmp_path: Path) -> None:
    assert paired.names_of_nodes(benchmark.parse(["--against", "HEAD"])) == [OURS, "HEAD"]
    _, release = paired.names_of_nodes(benchmark.parse(["--case", "office"]))
    assert release == fixtures.facts_of(fixtures.releases()[-1]).version
    assert (paired.export(release, tmp_path / "source") / f"deskraft-{release}.dist-info").is_dir()


async def test_snapshot_after_a_burst_counts_against_cpu_and_rate(monkeypatch: pytest.MonkeyPatch) -> None:
    clock = [0.0]
    cpu_of_polls = iter([0.01, 0.01, 0.6, 0.4, 0.01])
    sleep = AsyncMock(side_effect=lambda _: clock.append(next(cpu_of_polls)))
    monkeypatch.setattr(over_http, "asyncio", SimpleNamespace(sleep=sleep))
    monkeypatch.setattr(over_http, "loaded", AsyncMock(return_value=(Tally(seconds=2), 4.0)))
    world = Mock()
    world.ledger.total.side_effect = [0, 3_000]
    nodes = Mock(ProcessCluster, cpu_seconds=lambda: sum(clock))
    tally, cpu_seconds = await over_http.loaded_until_rest(nodes, Mock(), world, seconds=2)
    # A fifth of the snapshot belongs to the warm-up.
    assert (cpu_seconds, tally.seconds) == pytest.approx((4.8, 2.4))


def test_lead_over_the_best_peer_is_the_ratio_of_the_published_medians() -> None:
    rates = {
        OURS: [1000, 1500, 2000],
        "postgres": [1250, 1000, 1300],
        "etcd": [700] * 3,
        CONSTANT: [9000] * 3,
    }
    series = [Series("book", system, each, [1] * 3, [1] * 3) for system, each in rates.items()]
    assert table.figures_of(series)["book.lead"] == 1500 / 1250


def test_saving_benchmark_run_replaces_previous_results_of_its_cases_only(tmp_path: Path) -> None:
    for name in (recorded.PAGE, recorded.RESULTS):
        (tmp_path / name).parent.mkdir()
        shutil.copy(recorded.DOCS / name, tmp_path / name)
    machine = Machine(2, "3.11", "Linux", "3", 1, 1, 0, 0, 1, 1)
    for version, rate in (("older", 7000), ("newer", 6000)):
        series = [
            Series("book", OURS, [rate], [20], [0.4]),
            Series("book", "postgres", [2000], [90], [1]),
            Series("book", "etcd", [1000], [90], [2]),
            Series("book", "v1", [3000], [40], [0.8]),
            Series("book", CONSTANT, [20_000], [5], [0.1]),
        ]
        figures = table.figures_of(series)
        assert (figures["book.cpu"], figures["book.lead"]) == (4, rate / 2000)
        figures |= {key: rate for key in table.GOALS if table.case_of(key) in ("office", "rush")}
        report = Report(machine, 1, [], [], series, figures=figures)
        recorded.record(report, version, "--case book", tmp_path)
    page = (tmp_path / recorded.PAGE).read_text(encoding="utf-8")
    for row in (
        "| Without pauses: requests a second | 6,000 | `office` | newer |",
        "last answer, s | 6,000 | `rush` | newer |",
        "| `heavy` | 0.",
        "| Deskraft newer | **6,000** / 20 / 4.0 |",
        "| Deskraft newer, × the best peer | 3 |",
    ):
        assert row in page
    assert "older" not in (tmp_path / recorded.RESULTS).read_text(encoding="utf-8")
    assert {"Deskraft newer", "6,000"} <= set(
        ElementTree.parse(tmp_path / recorded.CHART).getroot().itertext()
    )


async def test_stream_lag_is_the_age_of_the_oldest_event_on_arrival(monkeypatch: pytest.MonkeyPatch) -> None:
    monkeypatch.setattr(heavy, "time", SimpleNamespace(time=lambda: 10.0))
    monkeypatch.setattr(heavy, "DECODED_EVERY", 1)
    listener, packer = heavy.LagListener(b""), zlib.compressobj(wbits=16 + zlib.MAX_WBITS)
    listener.data_received(b"HTTP/1.1 200 OK\r\n\r\n")
    for seconds in ((b"06.500", b"09.000"), (b"09.900",), ()):
        text = b"".join(b'data: {"time":"1970-01-01T00:00:%sZ"}\n\n' % at for at in seconds)
        packed = packer.compress(text) + packer.flush(zlib.Z_SYNC_FLUSH)
        chunk = b"%x\r\n%s\r\n" % (len(packed), packed)
        listener.data_received(chunk[:9])
        listener.data_received(chunk[9:])
    assert listener.lag_seconds == 3.5


async def test_stall_at_a_fixed_rate_counts_against_every_request_that_it_delays() -> None:
    stall_seconds, done = 0.2, asyncio.Event()

    async def serve(reader: asyncio.StreamReader, writer: asyncio.StreamWriter) -> None:
        with closing(writer), suppress(ConnectionError):
            for number in count():
                if not await reader.read(1):
                    return
                if number == 1:
                    await asyncio.sleep(stall_seconds)
                if number == 6:
                    done.set()
                writer.write(b"HTTP/1.1 200 OK\r\nContent-Length: 0\r\n\r\n")

    request = Request(b"x", frozenset({200}), None)
    script = SimpleNamespace(may_fail=False, next=lambda _: request, done=lambda *_: None)
    async with await asyncio.start_server(serve, "127.0.0.1", 0) as server:
        load = Load([server.sockets[0].getsockname()], 1, script, per_second=100)
        tally = await load.run(0, 0, asyncio.create_task(done.wait()))
    assert not tally.violations
    assert min(tally.latencies[1:6]) > stall_seconds / 2


def test_open_pages_of_a_large_office_read_the_people_under_forty_times_a_second() -> None:
    """The delays come from the page's scripts, so this also fails if the benchmark can no longer find them."""
    delays = pages.Delays()
    assert 20 < sum(len(pages.repeated(delays.people, 10)) for _ in range(pages.PAGES)) / 10 < 40


def test_scaling_benchmark_is_skipped_without_cpu_quotas(
    tmp_path: Path, monkeypatch: pytest.MonkeyPatch, capsys: pytest.CaptureFixture[str]
) -> None:
    (tmp_path / "memberships").write_text("0::/\n")
    monkeypatch.setattr(scaling, "MEMBERSHIPS", tmp_path / "memberships")
    monkeypatch.setattr(scaling, "CGROUPS", tmp_path)
    assert asyncio.run(scaling.run(tmp_path, benchmark.parse([]))) == {}
    assert "skipped, because no CPU quota can be set" in "".join(capsys.readouterr())
    assert [each.name for each in tmp_path.iterdir()] == ["memberships"]


@pytest.mark.parametrize("case", ["availability", "history", "mix"])
async def test_paired_rounds_send_the_newest_tokens(case, monkeypatch):
    """A renewal ends the earlier access tokens, which the reading scripts have built into their requests."""

    async def renew(system):
        header = b"Authorization: Bearer %d\r\n" % next(generations)
        system.world.users[:] = [SimpleNamespace(header=header)] * paired.USERS

    async def loaded_until_rest(_servers, script, world, _seconds):
        is_newest.append(world.users[0].header in script.next(0)[0])
        return ()

    generations, is_newest = iter(range(9)), []
    figures = SimpleNamespace(violations=(), per_second=1, p99_ms=1, cpu_s_per_1000=1)
    monkeypatch.setattr(paired, "renew", renew)
    monkeypatch.setattr(paired, "Load", lambda _addresses, _users, script: script)
    monkeypatch.setattr(paired.over_http, "loaded_until_rest", loaded_until_rest)
    monkeypatch.setattr(paired.over_http, "figures_of", lambda: figures)
    nodes = Mock(ProcessCluster, addresses=[])
    await paired.in_turns(case, [paired.System(OURS, nodes, paired.cases.World([]))], 2, 1.0, [])
    assert is_newest == [True] * 4
