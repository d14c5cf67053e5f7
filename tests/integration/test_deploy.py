"""Tests of the files in `deploy`, using real nodes and the programs that read those files (Prometheus and systemd)."""

import asyncio
import json
import random
import re
import subprocess
from collections.abc import AsyncIterator, Iterator
from contextlib import asynccontextmanager
from pathlib import Path
from typing import Any

import aiohttp
import pytest
import yaml

from scripts.tools.cluster.cluster import ROOT, ProcessCluster, die_with_parent, running_cluster
from scripts.tools.cluster.raw import Raw
from scripts.tools.ports import free_ports
from scripts.tools.servers.installed import program

PROMETHEUS = ROOT / "deploy" / "prometheus"
DASHBOARD = ROOT / "deploy" / "grafana" / "deskraft.json"
UNIT = ROOT / "deploy" / "systemd" / "deskraft@.service"
MANUAL = ROOT / "docs" / "operating"
MAX_EXPOSURE = 25  # Highest allowed exposure score of `systemd-analyze security`, in tenths.
STOP_SECONDS = 20.0


def ran(*command: str, folder: Path = ROOT) -> str:
    """Run the command, assert exit status 0, and return its standard output."""
    outcome = subprocess.run(command, cwd=folder, capture_output=True, text=True, check=False)
    assert outcome.returncode == 0, outcome.stdout + outcome.stderr
    return outcome.stdout


def test_alert_rules_pass_promtool_tests(monkeypatch: pytest.MonkeyPatch) -> None:
    monkeypatch.setenv("GOGC", "800")  # Otherwise promtool spends much of its time collecting garbage.
    files = [file.name for file in PROMETHEUS.glob("*_test.yml")]
    ran(program("promtool", "prometheus"), "test", "rules", *files, folder=PROMETHEUS)


def test_each_alert_has_test_cases_and_valid_runbook_link() -> None:
    (group,) = yaml.safe_load((PROMETHEUS / "alerts.yml").read_text(encoding="utf-8"))["groups"]
    cases = "".join(file.read_text(encoding="utf-8") for file in PROMETHEUS.glob("*_test.yml"))
    for rule in group["rules"]:
        assert rule["alert"] in cases
        page, _, anchor = rule["annotations"]["runbook"].partition("#")
        headings = re.findall(r"^#+ (.+)$", (MANUAL / page).read_text(encoding="utf-8"), re.MULTILINE)
        anchors = {re.sub(r"[^\w -]", "", heading).lower().replace(" ", "-") for heading in headings}
        assert not anchor or anchor in anchors, rule["alert"]


def test_systemd_unit_has_low_security_exposure() -> None:
    analyze = program("systemd-analyze", "systemd")
    ran(analyze, "security", "--offline=true", f"--threshold={MAX_EXPOSURE}", str(UNIT))


def test_systemd_unit_has_no_restart_limit() -> None:
    """`StartLimitIntervalSec` takes effect only in the [Unit] section."""
    assert (
        "StartLimitIntervalSec=0" in UNIT.read_text(encoding="utf-8").partition("[Service]")[0].splitlines()
    )


async def test_dashboard_alerts_and_syscall_filter_match_real_nodes(tmp_path: Path) -> None:
    """With Prometheus scraping a healthy cluster, every dashboard query returns data and no alert fires.

    A traced node also makes no system call that its systemd unit forbids.
    """
    calls = tmp_path / "calls"
    counted = (program("strace"), "-D", "-f", "-c", "-o", str(calls))
    async with running_cluster(
        tmp_path, under_of=lambda node_id: counted if node_id == "n3" else ()
    ) as cluster:
        await Raw(cluster.session).sign_in(list(cluster), "ada", rng=random.Random(1))
        async with prometheus(tmp_path, cluster) as request:
            await cluster.wait_until(
                lambda: seen_by(request, len(list(cluster))), STOP_SECONDS, "Prometheus sees not all nodes"
            )
            for query in queries_of_the_dashboard():
                assert await request(query) or "outbox" in query, query
            assert not await request('ALERTS{alertstate="firing"}')
        assert await cluster["n3"].terminate() == 0
        await cluster.wait_until(lambda: written(calls), STOP_SECONDS, "strace has not ended")
    made = {line.split()[-1] for line in calls.read_text(encoding="utf-8").splitlines()[2:-2]}
    assert "fdatasync" in made or "pwritev2" in made, made
    assert not made - allowed_calls()


async def written(file: Path) -> bool:
    """Return whether strace has finished writing its summary table to `file`."""
    return (await asyncio.to_thread(file.read_text, encoding="utf-8")).rstrip().endswith("total")


def queries_of_the_dashboard() -> Iterator[str]:
    """Yield every PromQL query of the dashboard, with the job set to "deskraft" and the ranges shortened to 10 s."""
    for panel in json.loads(DASHBOARD.read_text(encoding="utf-8"))["panels"]:
        for target in panel.get("targets", ()):
            yield target["expr"].replace("$job", "deskraft").replace("[5m]", "[10s]").replace("[1m]", "[10s]")


def allowed_calls() -> set[str]:
    """Return the system calls that the systemd unit allows."""
    listed = ran(program("systemd-analyze", "systemd"), "syscall-filter")
    groups: dict[str, list[str]] = {}
    for line in listed.splitlines():
        if line.startswith("@"):
            names = groups.setdefault(line, [])
        elif line.startswith("    ") and not line.strip().startswith("#"):
            names.append(line.strip())

    def calls_of(name: str) -> set[str]:
        return set().union(*map(calls_of, groups[name])) if name.startswith("@") else {name}

    allowed: set[str] = set()
    for value in re.findall(r"^SystemCallFilter=(.+)$", UNIT.read_text(encoding="utf-8"), re.MULTILINE):
        named: set[str] = set().union(*map(calls_of, value.lstrip("~").split()))
        allowed = allowed - named if value.startswith("~") else allowed | named
    return allowed


@asynccontextmanager
async def prometheus(folder: Path, cluster: ProcessCluster) -> AsyncIterator[Any]:
    """Run a Prometheus server that scrapes the nodes every second, and yield a function that runs a query."""
    settings = yaml.safe_load((PROMETHEUS / "prometheus.yml").read_text(encoding="utf-8"))
    settings["global"] = {"scrape_interval": "1s", "evaluation_interval": "1s"}
    settings["rule_files"] = [str(PROMETHEUS / "alerts.yml")]
    settings["scrape_configs"][0]["static_configs"] = [{"targets": [node.api for node in cluster]}]
    file = folder / "prometheus.yml"
    file.write_text(yaml.safe_dump(settings), encoding="utf-8")
    address = f"127.0.0.1:{free_ports(1)[0]}"
    options = (
        f"--config.file={file}",
        f"--storage.tsdb.path={folder / 'tsdb'}",
        f"--web.listen-address={address}",
    )
    with (folder / "prometheus.log").open("wb") as log:
        process = await asyncio.create_subprocess_exec(
            program("prometheus"),
            *options,
            stdout=log,
            stderr=log,
            preexec_fn=die_with_parent,
        )

    async def request(query: str) -> list[dict[str, Any]]:
        async with cluster.session.get(f"http://{address}/api/v1/query", params={"query": query}) as answer:
            body = await answer.json()
            assert body["status"] == "success", body
            found: list[dict[str, Any]] = body["data"]["result"]
            return found

    try:
        yield request
    finally:
        process.terminate()
        await asyncio.wait_for(process.wait(), STOP_SECONDS)


async def seen_by(request: Any, count: int) -> bool:
    """Return whether Prometheus has scraped all `count` nodes often enough to compute rates."""
    try:
        found = await request('count_over_time(up{job="deskraft"}[1m]) > 3')
    except OSError, aiohttp.ClientError:
        return False  # Prometheus is still starting.
    return len(found) == count
