"""Tests of the requests, output and exit codes of `deskraft cluster backup | receipt | verify` and `deskraft taken | report | calendar`."""

import csv
import io
import json
import os
import shutil
import subprocess
import sys
from hashlib import blake2b
from pathlib import Path

import pytest
from aiohttp import web

from deskraft.node.config.keyring import Keyring
from deskraft.node.storage.backup_key import RecoveryKey
from tests.client.fake import FakeNode, ok, problem
from tests.client.support.shell import Shell

ROOT = Path(__file__).resolve().parents[2]

RECEIPT = {"node_id": "n1", "index": 9, "digest": "00ff", "oldest": 1, "newest": 9}


def sealed(content: bytes) -> bytes:
    data = content + b"DKRBEND1"
    return data + blake2b(data, digest_size=32).digest()


def test_backup_is_verified_and_overwrites_only_with_force(
    deskraft: Shell, node: FakeNode, tmp_path: Path
) -> None:
    path = tmp_path / "monday.backup"
    data = sealed(b"DKRBACK1" + bytes(100_000))
    node.on("GET /api/v1/cluster/backup", lambda: web.Response(body=data, headers={"Deskraft-Index": "41"}))
    result = deskraft("cluster", "backup", str(path), "--json")
    assert result.exit_code == 0, result.output
    assert json.loads(result.stdout) == {
        "path": str(path), "server": node.url, "index": 41, "size_bytes": len(data),
    }  # fmt: skip
    assert path.read_bytes() == data and path.stat().st_mode & 0o777 == 0o600
    result = deskraft("cluster", "backup", str(path))
    assert result.exit_code == 2 and "--force" in result.stderr
    assert deskraft("cluster", "backup", str(path), "--force").exit_code == 0
    node.on("GET /api/v1/cluster/backup", lambda: web.Response(body=data[:-1]))
    result = deskraft("cluster", "backup", str(tmp_path / "cut"))
    assert result.exit_code == 3 and "interrupted" in result.stderr
    assert not (tmp_path / "cut").exists() and not (tmp_path / "cut.part").exists()
    node.on("GET /api/v1/cluster/backup", problem(403, "forbidden"))
    assert deskraft("cluster", "backup", str(tmp_path / "no")).exit_code == 1
    assert deskraft("cluster", "backup", str(tmp_path / "nowhere" / "no")).exit_code == 2


def test_backup_does_not_follow_symlinks_or_inherit_file_mode(
    deskraft: Shell, node: FakeNode, tmp_path: Path
) -> None:
    """A symlink at the target path is replaced, not written through. An overwritten backup always gets mode 0600."""
    data = sealed(b"DKRBACK1")
    node.on("GET /api/v1/cluster/backup", lambda: web.Response(body=data, headers={"Deskraft-Index": "41"}))
    victim, path = tmp_path / "victim", tmp_path / "monday.backup"
    victim.write_text("mine")
    for trap in (path, tmp_path / "monday.backup.part"):
        trap.symlink_to(victim)
    assert deskraft("cluster", "backup", str(path), "--force").exit_code == 0
    assert victim.read_text() == "mine"
    assert path.read_bytes() == data and not path.is_symlink()
    path.chmod(0o644)
    assert deskraft("cluster", "backup", str(path), "--force").exit_code == 0
    assert path.stat().st_mode & 0o777 == 0o600


def test_backup_is_written_to_stdout(deskraft: Shell, node: FakeNode, tmp_path: Path) -> None:
    data = sealed(b"DKRBACK1")
    node.on("GET /api/v1/cluster/backup", lambda: web.Response(body=data, headers={"Deskraft-Index": "41"}))
    result = deskraft("cluster", "backup", "-")
    assert (result.exit_code, result.stdout_bytes) == (0, data)
    assert "entry 41" in result.stderr


@pytest.mark.system
@pytest.mark.linux
def test_backup_onto_full_disk_gives_one_line_error(node: FakeNode) -> None:
    node.on("GET /api/v1/cluster/backup", lambda: web.Response(body=sealed(b"DKRBACK1")))
    command = [sys.executable, "-m", "deskraft.console", "cluster", "backup", "-", "--server", node.url]
    with Path("/dev/full").open("wb") as full:
        environment = os.environ | {"DESKRAFT_TOKEN": "dk_1"}
        done = subprocess.run(command, stdout=full, stderr=subprocess.PIPE, env=environment, text=True)
    assert (done.returncode, done.stderr.count("\n")) == (1, 1)
    assert "No space left on device" in done.stderr


def test_backup_does_not_replace_pipe(deskraft: Shell, tmp_path: Path) -> None:
    os.mkfifo(tmp_path / "pipe")
    result = deskraft("cluster", "backup", str(tmp_path / "pipe"), "--force")
    assert (result.exit_code, "give -" in result.stderr, (tmp_path / "pipe").is_fifo()) == (2, True, True)


def test_cluster_verify_and_receipt_compare_digests(deskraft: Shell, node: FakeNode) -> None:
    node.on("GET /api/v1/cluster/receipts/9", ok(RECEIPT))
    result = deskraft("cluster", "verify")
    assert result.exit_code == 0 and "PROVED: all 1 nodes" in result.stdout
    assert deskraft("cluster", "receipt", "9", "00ff").exit_code == 0
    result = deskraft("cluster", "receipt", "9", "00fe", "--json")
    assert result.exit_code == 1
    body = json.loads(result.stdout)
    assert body["proved"] is False and "not 00fe" in body["faults"][0]
    node.on("GET /api/v1/cluster/receipts/9", problem(410, "forgotten"))
    assert deskraft("cluster", "verify").exit_code == 1


def test_cluster_sightings_command_lists_leader_changes(deskraft: Shell, node: FakeNode) -> None:
    seen = [
        {"at": "2026-11-22T16:20:03+00:00", "kind": "leads", "member_id": "n2", "term": 2},
        {"at": "2026-11-22T16:20:03+00:00", "kind": "no-leader", "member_id": None, "term": 2},
        {"at": "2026-11-22T16:20:02+00:00", "kind": "snapshot", "member_id": "n2", "term": 1},
        {"at": "2026-11-22T16:20:01+00:00", "kind": "added", "member_id": "n4", "term": 1},
    ]
    node.on("GET /api/v1/cluster/sightings", ok({"node_id": "n2", "items": seen}))
    output = deskraft("cluster", "sightings").stdout.splitlines()
    assert output == [
        "as seen by n2:",
        "2026-11-22 16:20:03 UTC  n2 leads term 2",
        "2026-11-22 16:20:03 UTC  no leader",
        "2026-11-22 16:20:02 UTC  n2 installed a snapshot",
        "2026-11-22 16:20:01 UTC  n4 added",
    ]
    assert json.loads(deskraft("cluster", "sightings", "--json").stdout)["items"][1]["member_id"] is None
    assert all("authorization" in each.headers for each in node.asked("GET /api/v1/cluster/sightings"))


def test_verify_and_restore_reject_invalid_local_files(deskraft: Shell, tmp_path: Path) -> None:
    path = tmp_path / "b"
    path.write_bytes(sealed(b"DKRBACK1" + bytes(100)))
    result = deskraft("cluster", "verify", str(path), "--json")
    assert result.exit_code == 1 and json.loads(result.stdout)["proved"] is False
    result = deskraft("cluster", "verify", "--data-dir", str(tmp_path / "none"))
    assert result.exit_code == 1 and "is not a folder" in result.stderr
    assert deskraft("cluster", "verify", str(path), "--data-dir", str(tmp_path)).exit_code == 2
    result = deskraft("cluster", "restore", str(path), "--config", str(tmp_path / "none.yml"))
    assert result.exit_code == 2


def test_init_prints_recovery_key_once_and_does_not_store_it(shell: Shell, tmp_path: Path) -> None:
    """The standard output of `deskraft init` is a valid key file for `--identity`."""
    shutil.copy(ROOT / "cluster.yml", tmp_path)
    words = ("init", "--config", str(tmp_path / "cluster.yml"))
    made = shell(*words)
    assert made.exit_code == 0, made.output
    secret = tmp_path / "data" / "secret"
    (key,) = Keyring.load(secret).backup_keys
    assert RecoveryKey.from_text(made.stdout).backup_key.line == key.line
    assert "shown only once" in made.stderr and "AGE-SECRET-KEY" not in made.stderr
    assert [file.name for file in tmp_path.rglob("*") if file.is_file()] == ["cluster.yml", "secret"]
    before = secret.read_text()
    assert "AGE-SECRET-KEY" not in before
    again = shell(*words)
    assert again.exit_code == 2 and "--another" in again.stderr and "AGE-SECRET-KEY" not in again.stdout
    assert secret.read_text() == before

    second = json.loads(shell(*words, "--another", "--json").stdout)
    assert [str(key.recipient) for key in Keyring.load(secret).backup_keys][1] == second["recipient"]

    secret.unlink()  # Simulate the loss of every host.
    kept = tmp_path / "recovery.key"
    kept.write_text(made.stdout)
    taken = shell(*words, "--identity", str(kept))
    assert taken.exit_code == 0 and taken.stdout == ""
    assert Keyring.load(secret).backup_keys[0].line == key.line
    assert "already" in shell(*words, "--another", "--identity", str(kept)).stderr


def test_verify_and_restore_report_missing_or_invalid_recovery_key(shell: Shell, tmp_path: Path) -> None:
    path, key = tmp_path / "b", tmp_path / "recovery.key"
    path.write_bytes(sealed(b"DKRBACK1" + bytes(4)))
    result = shell("cluster", "verify", str(path))
    assert result.exit_code == 1 and "undamaged" in result.stdout
    assert "its origin and contents" in result.stderr and "--identity KEYFILE" in result.stderr
    result = shell("cluster", "restore", str(path))
    assert result.exit_code == 2 and "--identity KEYFILE" in result.stderr
    key.write_text("my notes\n")
    for words in (("verify", str(path)), ("restore", str(path), "--config", str(ROOT / "cluster.yml"))):
        result = shell("cluster", *words, "--identity", str(key))
        assert result.exit_code == 2 and "no recovery keys in it" in result.stderr
    result = shell("cluster", "verify", str(path), "--identity", str(tmp_path / "none"))
    assert result.exit_code == 2 and "No such file" in result.stderr
    assert shell("cluster", "verify", "--identity", str(key)).exit_code == 2


def test_taken_command_shows_booked_times_of_seat_as_of_given_log_index(
    deskraft: Shell, node: FakeNode
) -> None:
    taken = [{"starts_at": "2026-12-01T10:00:00+03:00", "ends_at": "2026-12-01T12:00:00+03:00"}]
    view = {
        "space_id": "hq", "seat_id": "A1", "date": "2026-12-01", "timezone": "Europe/Moscow",
        "as_of": 25, "digest": "00ff", "taken": taken,
    }  # fmt: skip
    node.on("GET /api/v1/spaces/hq/seats/A1/day", ok(view))
    result = deskraft("taken", "hq", "A1", "2026-12-01", "--as-of", "25")
    assert result.exit_code == 0
    assert "10:00–12:00" in result.stdout and "as of entry 25, digest 00ff" in result.stdout
    assert node.asked("GET /api/v1/spaces/hq/seats/A1/day")[0].query == {"date": "2026-12-01", "as_of": "25"}


def row(
    key: str, taken: int, opened: int, weekday: int | None = None, hour: int | None = None
) -> dict[str, object]:
    used = {"taken_minutes": taken, "open_minutes": opened, "share": taken / opened if opened else None}
    return {"key": key, "label": key, "weekday": weekday, "hour": hour, **used}


def report(by: str, rows: list[dict[str, object]]) -> dict[str, object]:
    return {
        "space_id": "hq", "timezone": "Europe/Moscow", "first_date": "2026-11-01", "last_date": "2026-11-30",
        "by": by, "taken_minutes": 60, "open_minutes": 120, "rows": rows,
    }  # fmt: skip


def test_report_prints_occupancy_table_heat_map_and_csv(
    deskraft: Shell, node: FakeNode, tmp_path: Path
) -> None:
    call = "GET /api/v1/admin/reports/occupancy"
    node.on(call, ok(report("seat", [row("A1", 60, 120), row("A2", 0, 0)])))
    result = deskraft("report", "hq", "--to", "2026-11-30", "--by", "seat")
    assert result.exit_code == 0, result.output
    assert "50.0%" in result.stdout and "–" in result.stdout and "of 2.0 h taken" in result.stdout
    query = node.asked(call)[0].query
    assert query == {"from": "2026-11-01", "to": "2026-11-30", "by": "seat", "space_id": "hq"}
    heat = [
        row(f"{day}-{hour}", hour, 24 * (hour > 7), weekday=day, hour=hour)
        for day in range(1, 8)
        for hour in range(24)
    ]
    node.on(call, ok(report("weekday-hour", heat)))
    result = deskraft("report", "hq", "--by", "weekday-hour")
    assert result.exit_code == 0, result.output
    assert len([line for line in result.stdout.splitlines() if line[:3] in ("Mon", "Sun")]) == 2
    text = io.StringIO()
    csv.writer(text).writerow(["key"])
    node.on(call, lambda: web.Response(text=text.getvalue(), content_type="text/csv"))
    result = deskraft("report", "hq", "--csv", str(tmp_path / "r.csv"))
    assert result.exit_code == 0 and (tmp_path / "r.csv").read_text() == text.getvalue().replace("\r\n", "\n")
    assert node.asked(call)[-1].query["format"] == "csv"
    assert deskraft("report", "--from", "soon").exit_code == 2


@pytest.mark.slow
def test_calendar_links_are_listed_created_and_deleted(deskraft: Shell, node: FakeNode) -> None:
    call = "/api/v1/me/calendars"
    feed = {
        "id": "c1",
        "space_id": None,
        "seat_id": None,
        "names": False,
        "path": "/calendar/x.ics",
        "url": "http://n1/calendar/x.ics",
        "created_at": "2026-11-22T12:00:00+00:00",
    }
    of_seat = feed | {"id": "c2", "space_id": "hq", "seat_id": "A1", "url": None, "path": None}
    node.on(f"GET {call}", ok({"items": []}))
    result = deskraft("calendar")
    assert result.exit_code == 0 and "deskraft calendar --new" in result.stdout
    node.on(f"POST {call}", ok(feed, 201))
    assert deskraft("calendar", "--new").stdout == "http://n1/calendar/x.ics\n"
    assert deskraft("calendar", "--new", "--space", "hq", "--names").exit_code == 0
    assert [asked.body for asked in node.asked(f"POST {call}")] == [
        {"space_id": None, "seat_id": None, "names": False},
        {"space_id": "hq", "seat_id": None, "names": True},
    ]
    node.on(f"GET {call}", ok({"items": [feed, of_seat]}))
    output = deskraft("calendar").stdout
    assert "http://n1/calendar/x.ics" in output and "hq/A1" in output and "--new" in output
    for feed_id, place in (("c1", ()), ("c2", ("--space", "hq", "--seat", "A1"))):
        node.on(f"DELETE {call}/{feed_id}", lambda: web.Response(status=204))
        assert deskraft("calendar", "--off", *place).exit_code == 0
        assert len(node.asked(f"DELETE {call}/{feed_id}")) == 1
    for wrong in (("--off", "--new"), ("--seat", "A1"), ("--off", "--booking", "b1")):
        assert deskraft("calendar", *wrong).exit_code == 2


def test_calendar_command_writes_single_booking_to_stdout(deskraft: Shell, node: FakeNode) -> None:
    content = b"BEGIN:VCALENDAR\r\nEND:VCALENDAR\r\n"
    node.on(
        "GET /api/v1/bookings/b1/calendar", lambda: web.Response(body=content, content_type="text/calendar")
    )
    assert deskraft("calendar", "--booking", "b1").stdout_bytes == content
