"""A release needs simulation and chaos records that passed on its own code."""

import json

import pytest

from scripts.tools import product
from scripts.tools.chaos import recorded
from scripts.tools.release import __main__ as release
from scripts.tools.release import evidence
from scripts.tools.simulator import record as records
from scripts.tools.simulator.nemesis.failpoints import member_points


def write(root, name, text="x"):
    (root / name).parent.mkdir(parents=True, exist_ok=True)
    (root / name).write_text(text)


def record_simulation(root, **changes):
    fields = {
        "product": product.digest(root),
        "seeds": [records.Seeds(0, 1.0, [(0, 2599)])],
        "simulated_hours": 40.0,
        "failpoints": {str(point): 1 for point in member_points()},
    }
    records.save(root / "docs/results/simulation-campaign.json", records.Record(**fields | changes))


def record_chaos(root, nodes, minutes, violations=()):
    plan = {"seconds": minutes * 60, "members": nodes, "network": "proxies", "seed": 1}
    result = dict.fromkeys(recorded.KEPT, 1) | {
        "plan": plan | {"overlapping": False, "settle_seconds": 120},
        "verdict": "violated" if violations else "ok",
        "violations": list(violations),
        "checked": {"operations": 1},
        "faults": {"kill": 2},
        "memory_mib": {"n1": (90, 120, 100)},
    }
    recorded.keep(result, product.digest(root), "abc", root / "docs/results/storms.jsonl")


@pytest.fixture
def root(tmp_path):
    for name in ("node/core.py", "statemachine/released.py", product.DEPENDENCIES, "docs/results/other"):
        write(tmp_path, name)
    record_simulation(tmp_path)
    record_chaos(tmp_path, 3, 60)
    record_chaos(tmp_path, 5, 20)
    return tmp_path


@pytest.mark.parametrize(
    "name", ["docs/page.md", "tests/test_new.py", "node/__pycache__/core.pyc", "statemachine/released.py"]
)
def test_records_outlive_changes_outside_the_product(root, name):
    write(root, name, "changed")
    assert list(evidence.problems(root)) == []


@pytest.mark.parametrize("name", ["node/core.py", "api/web/new.js", "deskraft/new.py", product.DEPENDENCIES])
def test_a_change_to_the_product_outdates_every_record(root, name):
    write(root, name, "changed")
    assert [evidence.STALE in problem for problem in evidence.problems(root)] == [True] * 3


@pytest.mark.parametrize(
    ("changes", "reason"),
    [
        ({"violations": [records.Violation(7, 3, "lost", "abc", "")]}, "seed 7 failed"),
        ({"simulated_hours": 39.9}, "39.90 of 40"),
        ({"failpoints": {}}, "never struck"),
        ({"seeds": []}, "no record"),
        ({"format": 1}, "has format 1"),
    ],
)
def test_a_simulation_that_falls_short_is_refused(root, changes, reason):
    record_simulation(root, **changes)
    (problem,) = evidence.problems(root)
    assert reason in problem


def test_chaos_that_failed_or_was_short_is_refused(root):
    record_chaos(root, 3, 60, ["n1 lost a booking", "n2 stopped"])
    record_chaos(root, 5, 19)
    assert list(evidence.problems(root)) == [
        "chaos with 3 nodes: it failed",
        "chaos with 5 nodes: it ran for 19 of 20 minutes",
    ]
    table = recorded.chaos_table(recorded.storms(root / "docs/results/storms.jsonl"))
    assert "| **Violations** | **2** | **0** |" in table
    assert table.endswith("- With 3 nodes: n1 lost a booking\n- With 3 nodes: n2 stopped")


def test_both_cluster_sizes_are_needed(root):
    path = root / "docs/results/storms.jsonl"
    path.write_text(json.dumps(recorded.storms(path)[0]) + "\n")
    assert list(evidence.problems(root)) == ["chaos with 5 nodes: there is no record"]


def test_the_release_script_refuses_before_it_writes(root, monkeypatch, capsys):
    record_chaos(root, 3, 60, ["n1 lost a booking"])
    problems = evidence.problems
    monkeypatch.setattr(evidence, "problems", lambda: problems(root))
    monkeypatch.setattr(release, "write_version", lambda *_: pytest.fail("the version was written"))
    assert release.main(["99.0.0"]) == 1
    assert "chaos with 3 nodes: it failed" in capsys.readouterr().err
