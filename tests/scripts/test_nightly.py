"""Tests that the paths listed by the nightly run exist, and that it reruns every randomized test with fresh seeds."""

import json
import re
from types import SimpleNamespace

import pytest
import yaml

from scripts.tools.nightly import run


def test_paths_listed_by_nightly_run_exist() -> None:
    named = [*run.COMPUTING, run.SABOTAGE, run.MAY_FAIL]
    assert [path for path in named if not (run.ROOT / path).exists()] == []


@pytest.mark.slow
def test_lighthouse_runs_only_on_demand() -> None:
    assert run._arguments([]).parts == [
        "planted",
        "other-variants",
        "end-to-end",
        "documents",
        "tests",
        "stalls",
        "stock",
        "chaos",
        "api",
        "simulation",
    ]
    assert run._arguments(["--only", "page,storm"]).parts == ["page", "chaos"]


def test_variants_names_both_of_its_halves() -> None:
    assert run._arguments(["--only", "end-to-end"]).parts == ["end-to-end"]
    assert run._arguments(["--only", "variants,end-to-end"]).parts == ["other-variants", "end-to-end"]


def test_steps_of_a_release_name_the_parts_that_no_schedule_runs() -> None:
    steps = (
        (run.ROOT / "docs/internals/releases.md")
        .read_text(encoding="utf-8")
        .partition("## Make a release")[2]
    )
    commands = re.findall(r"\./scripts/nightly (--only [^`\n]*)", steps)
    parts = {part for command in commands for part in run._arguments(command.split()).parts}
    assert parts >= {"tests", "stock", "documents", "end-to-end", "api"}


def test_verdict_names_failed_and_skipped_tests(tmp_path, monkeypatch, capsys) -> None:
    def write_report(*_, **__):
        cases = '<testcase name="broken"><failure/></testcase><testcase><skipped message="no Traefik"/></testcase>'
        (tmp_path / "variants-0.xml").write_text(f"<testsuite>{cases}</testsuite>")
        return 1

    monkeypatch.setattr(run, "_run", write_report)
    part = run.Part("variants", 1)
    run._pytest(part, run.Time(1, 1, tmp_path))
    assert run._verdict([part], 1, "commit", tmp_path, interrupted=False) == 1
    printed = capsys.readouterr().out
    assert "::broken" in printed
    assert "NOT JUDGED, 1 skipped: no Traefik" in printed


def test_summary_of_a_part_has_each_of_its_pytest_runs(tmp_path, monkeypatch) -> None:
    last_lines = iter(["1 failed", "2 passed"])
    monkeypatch.setattr(run, "_run", lambda part, *_, **__: setattr(part, "summary", next(last_lines)))
    part = run.Part("other-variants", 1)
    run._other_variants(part, run.Time(1, 1, tmp_path))
    assert part.summary == "1 failed; 2 passed"


@pytest.mark.slow
def test_interrupted_part_is_not_judged(tmp_path, monkeypatch, capsys) -> None:
    def interrupt(*_, **__):
        raise KeyboardInterrupt

    monkeypatch.setattr(run, "_run", interrupt)
    monkeypatch.setattr(run, "NIGHTS", tmp_path)
    assert run.main(["--only", "api"]) == 1
    assert "api: NOT JUDGED" in capsys.readouterr().out


@pytest.mark.parametrize(("hours", "is_short"), [("1", True), ("3", False)])
def test_report_names_a_search_that_got_only_its_minimum(
    tmp_path, monkeypatch, capsys, hours, is_short
) -> None:
    durations = []
    monkeypatch.setattr(run, "time", SimpleNamespace(monotonic=lambda: sum(durations)))
    monkeypatch.setitem(run.PARTS, "planted", (0, lambda *_: durations.append(2 * 3600)))
    monkeypatch.setattr(run, "_install_programs", lambda: True)
    monkeypatch.setattr(run, "_run", lambda *_: 0)
    monkeypatch.setattr(run, "NIGHTS", tmp_path)
    assert run.main(["--only", "planted,api", "--hours", hours]) == 0
    assert ("only its minimum of 30 seconds" in capsys.readouterr().out) == is_short
    parts = json.loads((tmp_path / "runs.jsonl").read_text())["parts"]
    assert [part["got_only_minimum"] for part in parts] == [False, is_short]


@pytest.mark.slow
def test_no_part_starts_more_workers_than_cores(tmp_path, monkeypatch) -> None:
    commands = []
    monkeypatch.setattr(run, "_pytest", lambda _part, _time, *args: commands.append(args))
    for work in (run._planted, run._other_variants, run._end_to_end, run._documents, run._tests):
        work(run.Part("part", 1), run.Time(1, 1, tmp_path))
    assert {args[args.index("-n") + 1] for args in commands} == {"auto"}


def test_workflow_has_time_for_both_tiers_and_the_searches() -> None:
    def job(name):
        return yaml.safe_load((run.ROOT / f".github/workflows/{name}.yml").read_text())["jobs"][name]

    commands = [step["run"].split() for step in job("nightly")["steps"] if "run" in step]
    (minutes,) = [
        run._arguments(args).length for program, *args in commands if program == "./scripts/nightly"
    ]
    assert minutes >= 180
    assert job("nightly")["timeout-minutes"] >= job("test")["timeout-minutes"] + minutes


def test_nightly_run_selects_test_files_that_use_random_seed() -> None:
    chosen = run.drawing("integration", "statemachine")
    assert "tests/statemachine/test_properties.py" in chosen
    assert "tests/integration/test_kills.py" in chosen
    assert "tests/integration/test_zones.py" in chosen
    assert "tests/integration/test_deploy.py" not in chosen


def test_only_known_helpers_read_test_seed() -> None:
    """The nightly run would miss tests that get their seed through a new helper. Add that helper's name to `run.DRAWS`."""
    files = (file for folder in ("scripts", "tests") for file in (run.ROOT / folder).rglob("*.py"))
    helpers = (file for file in files if not file.name.startswith("test_"))
    reading = {file.name for file in helpers if "seed_of_run(" in file.read_text(encoding="utf-8")}
    assert reading == {"seeds.py", "arena.py"}
