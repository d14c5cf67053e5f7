"""Tests that real nodes load all data from earlier releases' backups and data folders, including log entries after the snapshot."""

import shutil
import time
from datetime import timedelta

import pyotp
import pytest

from deskraft.client._async_client import Client
from deskraft.node.backup import recovery, restore_drill
from deskraft.node.config.cluster_file import load_config
from deskraft.node.raft.time_leap import leap_to_today
from deskraft.node.storage.backup import restore_cluster
from deskraft.node.storage.backup_key import RecoveryKey
from deskraft.statemachine.versions import VERSION
from scripts.tools.cluster.cluster import ADMIN_LOGIN
from scripts.tools.release import cluster_fixture, fixtures
from scripts.tools.release.cluster_fixture import PASSWORD, Caller, differences

BUSY_STATUS = ("TRANSP:", "X-MICROSOFT-CDO-")
# Releases 0.12.0 and 0.13.0 computed this field of a booking for each response, and never stored it.
REMOVED_FIELD = "/left_waitlists: '<missing>' instead of []"
each_release = pytest.mark.parametrize("release", fixtures.releases(), ids=lambda folder: folder.name)
OLDEST, *BETWEEN, NEWEST = fixtures.releases()


def without_later_sequences(then, now):
    """Put the earlier `SEQUENCE` in place of a higher one. A fixed desk's now follows its space's revision
    too.
    """

    def is_raised(old, new):
        name, _, number = old.partition(":")
        return name == "SEQUENCE" and new.startswith("SEQUENCE:") and int(new.partition(":")[2]) > int(number)

    paired = [old if is_raised(old, new) else new for old, new in zip(then, now, strict=False)]
    return paired + now[len(paired) :]


async def changed(call, reads):
    found = []
    for before in reads:
        now = (await call.read(before.user, before.path)).answer
        # The audit log is newest first, and an upgrade or a restore adds records.
        if before.path.startswith("/admin/audit"):
            now["items"] = now["items"][-len(before.answer["items"]) :]
        then = before.answer
        if before.path.startswith("/admin/spaces/"):  # A space's warnings were computed, and never stored.
            then = {key: value for key, value in then.items() if key != "warnings"}
        if before.path == "/me/inbox":  # The inbox's log index changes with every election.
            now["index"] = then["index"]
        # Calendar feeds of earlier releases wrongly marked desk bookings as busy time, so ignore the busy-status lines.
        if before.path.endswith(".ics"):
            then, now = (
                [line for line in lines if not line.startswith(BUSY_STATUS)] for lines in (then, now)
            )
            now = without_later_sequences(then, now)
        if (
            before.path == "/admin/mail-texts"
        ):  # The default mail texts come from the release, not from the stored data, so ignore them.
            then, now = (
                [
                    {key: text for key, text in item.items() if not key.startswith("usual_")}
                    for item in each["items"]
                ]
                for each in (then, now)
            )
        found += differences(then, now, f"{before.user} {before.path}")
    return [difference for difference in found if not difference.endswith(REMOVED_FIELD)]


async def log_in_with_second_factor(cluster, clock, recording):
    code = pyotp.TOTP(recording.totp_secret).at(clock.now() + timedelta(seconds=30))
    async with Client(cluster.urls, ask_code=[code].pop) as client:
        return (await client.login("cat", PASSWORD)).access_token


@each_release
async def test_data_folders_of_earlier_release_keep_all_data(release, tmp_path):
    recording, clock = cluster_fixture.unpack(release, tmp_path)
    async with cluster_fixture.started(tmp_path, clock) as cluster:
        await cluster.wait_for_version(VERSION)
        call = Caller(cluster, recording.access_tokens)
        assert not await changed(call, recording.reads)

        bookings = await call.read("ada", "/bookings")
        retried = await call.post("ada", "/bookings", recording.last_booking, key="last")
        assert retried in bookings.answer["items"]
        assert await call.read("ada", "/bookings") == bookings
        await call.post("", "/auth/refresh", {"refresh_token": recording.refresh_tokens["bob"]})
        await call.log_in("ada")
        if recording.totp_secret:
            assert await log_in_with_second_factor(cluster, clock, recording)
        await cluster.wait_until_equal()
        cluster.assert_no_traceback()


# The drill below restores every release's backup in each run.
@pytest.mark.parametrize(
    "release",
    [OLDEST, *(pytest.param(folder, marks=pytest.mark.nightly) for folder in BETWEEN), NEWEST],
    ids=lambda folder: folder.name,
)
async def test_backup_of_earlier_release_restores_all_data(release, tmp_path):
    recording, clock = cluster_fixture.unpack(release, tmp_path)
    shutil.rmtree(tmp_path / "data")
    key = RecoveryKey.from_text((tmp_path / cluster_fixture.RECOVERY_KEY).read_text())
    restore_cluster(
        tmp_path / cluster_fixture.BACKUP, load_config(tmp_path / "cluster.yml"), key, revoke_access=False
    )
    async with cluster_fixture.started(tmp_path, clock) as cluster:
        await cluster.wait_for_version(VERSION)
        call = Caller(cluster, {})
        for login in (ADMIN_LOGIN, "ada", "bob"):
            await call.log_in(login)
        if recording.totp_secret:
            call.access_tokens["cat"] = await log_in_with_second_factor(cluster, clock, recording)
        # A restore deliberately revokes sessions, API tokens and invitations.
        reads = [r for r in recording.reads_at_backup if r.user != "token" and r.path != "/admin/invitations"]
        expected = ("/sessions", "/used_at", "/invitation")
        assert not [d for d in await changed(call, reads) if not d.partition(":")[0].endswith(expected)]
        cluster.assert_no_traceback()


def let_years_pass(clock, monkeypatch):
    """Advance the clock of the nodes and of this process. The other tests set it back, so that the recorded answers still hold."""
    clock.jump(timedelta(days=3 * 365))
    monkeypatch.setattr(time, "time_ns", lambda: int(clock.now().timestamp() * 1e9))


@each_release
def test_backup_of_earlier_release_passes_the_drill_years_later(release, tmp_path, monkeypatch):
    _, clock = cluster_fixture.unpack(release, tmp_path)
    let_years_pass(clock, monkeypatch)
    key = RecoveryKey.from_text((tmp_path / cluster_fixture.RECOVERY_KEY).read_text())
    assert restore_drill.drill(tmp_path / cluster_fixture.BACKUP, key).faults == []


async def test_member_books_in_the_oldest_releases_folders_years_later(tmp_path, monkeypatch):
    recording, clock = cluster_fixture.unpack(fixtures.releases()[0], tmp_path)
    let_years_pass(clock, monkeypatch)
    config = load_config(tmp_path / "cluster.yml")
    _, survivor = recovery.best_survivor(recovery.folders_to_examine([], config), may_leap=True)
    recovery.recover(survivor, config, leap_to_today(survivor.state))
    async with cluster_fixture.started(tmp_path, clock) as cluster:
        await cluster.wait_for_version(VERSION)
        call = Caller(cluster, {})
        await call.log_in("ada")
        starts_at = (clock.now() + timedelta(days=1)).replace(hour=12, minute=0, second=0, microsecond=0)
        booking = await call.post(
            "ada", "/bookings", recording.last_booking | {"starts_at": starts_at.isoformat()}
        )
        assert booking["status"] == "confirmed"
        await cluster.wait_until_equal()
        cluster.assert_no_traceback()
