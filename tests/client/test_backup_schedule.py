"""What `deskraft cluster backups` stores, and how it and `cluster status` show lasting failures."""

import json

import pytest

from tests.client.fake import ok

SETTINGS = "/api/v1/admin/settings"
SCHEDULE = {"every_minutes": 360, "keep": 100, "folder": "/mnt/backups"}
FAILURE = {"since": "2028-02-05T06:40:00Z", "why": "no room", "remedy": "Repair it"}


@pytest.mark.parametrize(("option", "kept"), [((), None), (("--keep", "5"), 5)])
def test_schedule_without_keep_leaves_the_number_to_the_cluster(shell, node, option, kept):
    node.on(f"PATCH {SETTINGS}", ok({"backups": SCHEDULE}))
    shell("login", "admin")
    assert shell("cluster", "backups", "--every", "1h", "--to", "/mnt/backups", *option).exit_code == 0
    (request,) = node.asked(f"PATCH {SETTINGS}")
    assert request.body["backups"].get("keep") == kept


@pytest.mark.slow
def test_failures_are_named_once_and_do_not_fail_the_check(shell, trio):
    for number, fake in enumerate(trio, start=1):
        failures = [FAILURE | {"kind": "sink-failing", "node_id": f"n{number}", "subject": "mail"}]
        if number == 2:
            failures.append(FAILURE | {"kind": "backup", "node_id": "n2", "subject": "/mnt/backups"})
        own = {"state": "healthy", "may_fail": 1, "summary": "", "failures": failures}
        fake.on("GET /api/v1/cluster/verdict", ok(own))
        fake.on(f"GET {SETTINGS}", ok({"backups": SCHEDULE}))
    shell("login", "admin")
    backups = "backups to /mnt/backups have failed on n2 since 2028-02-05 06:40 UTC, and no backup is known: no room"
    result = shell("cluster", "status", "--check", COLUMNS="200")
    assert result.exit_code == 0
    assert "Healthy: 3 of 3 nodes; one may fail; backups fail; delivery to mail fails" in result.stdout
    assert backups in result.stdout and result.stdout.count("Repair it") == 2
    body = json.loads(shell("cluster", "status", "--json").stdout)
    assert (len(body["failures"]), body["warnings"]) == (2, [])
    result = shell("cluster", "backups", COLUMNS="200")
    assert result.exit_code == 0 and backups in result.stdout and "mail" not in result.stdout
    body = json.loads(shell("cluster", "backups", "--json").stdout)
    assert (body["backups"], len(body["failures"])) == (SCHEDULE, 1)
