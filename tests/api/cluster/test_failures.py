"""Lasting failures of backups, sinks and the archive, as the verdict and the doctor report them."""

import msgspec
import pytest
from msgspec.structs import replace

from deskraft.api.app import SERVICES
from deskraft.client.doctor import Examined, Node, findings
from deskraft.client.models import Diagnosis
from deskraft.node.storage.restored_access import access_in
from deskraft.statemachine.accounts.revocation.model import Cause
from deskraft.statemachine.accounts.revocation.rules import revoke_all
from deskraft.statemachine.cluster.backups.model import BackupSchedule
from deskraft.statemachine.delivery.notifications.model import Notifications
from deskraft.statemachine.delivery.sinks.model import HoldBack
from tests.api.conftest import HOOK_HOST, HOOK_URL
from tests.api.delivery.conftest import webhook_node
from tests.api.support.accounts import id_of
from tests.api.support.bookings import book_two_hours
from tests.api.support.delivery import (
    last_event_position,
    open_mail_sink,
    settle_sink,
    with_mail_server,
)
from tests.node.support.fakes import FakeBackupHost, backup_schedule
from tests.node.transports.support.mail import ALL

__all__ = ["webhook_node"]

HOUR = 3600


async def verdict(node, token=None):
    return await (await node.get("/api/v1/cluster/verdict", token)).json()


async def failures(node):
    """Return the kind and the subject of each failure that an administrator sees."""
    body = await verdict(node, await node.admin())
    assert (body["state"], body["may_fail"]) == ("healthy", 1)
    return [(failure["kind"], failure["subject"]) for failure in body["failures"]]


async def sink_findings(node):
    answer = await node.get("/api/v1/cluster/diagnosis")
    diagnosis = msgspec.json.decode(await answer.read(), type=Diagnosis)
    examined = Examined({node_id: Node("http://node", None, diagnosis) for node_id in ("n1", "n2")})
    return [finding.found for finding in findings(examined) if finding.about == "sink"]


async def add_webhook_sink(node):
    answer = await node.post("/api/v1/admin/webhooks", {"url": HOOK_URL}, await node.admin())
    return (await answer.json())["id"]


async def act(node, sink_id, verb):
    assert (await node.post(f"/api/v1/admin/sinks/{sink_id}/{verb}", None, await node.admin())).status == 200


async def fail_once(node, sink_id, *places):
    held = tuple(HoldBack(place, 1, node.replica.now_ms(), "answered 401") for place in places)
    assert (await settle_sink(node, sink_id, cursor=last_event_position(node), held=held)).ok


async def queue_email(node, number=0):
    token = await node.user(f"user{number}")
    user_id = await id_of(node, token)
    settings = Notifications(user_id, f"user{number}@example.org", "en", ALL, 0, True, 0, 0, "1.0")
    node.replica.state.notifications.put_settings(settings)
    await book_two_hours(node, token, "A1", number + 1)


async def test_only_administrators_learn_of_failing_backups(node, tmp_path):
    host = FakeBackupHost()
    host.state.backup_schedule = [BackupSchedule(60, 2, str(tmp_path / "missing"))]
    backups = node.client.app[SERVICES].backups = backup_schedule(host)
    await backups.turn()
    body = await verdict(node, await node.admin())
    (failure,) = body["failures"]
    assert body["summary"] == "Healthy: 3 of 3 nodes; one may fail; backups fail"
    assert "No such file" in failure["why"] and "backup-old.md" in failure["remedy"] and failure["since"]
    for token in (None, await node.user("bob")):
        public = await verdict(node, token)
        assert (public["failures"], public["summary"]) == ([], "Healthy: 3 of 3 nodes; one may fail")
    assert (await node.get("/readyz")).status == 200


async def test_outage_is_reported_after_an_hour_and_until_the_repair(webhook_node):
    node = webhook_node
    sink_id = await add_webhook_sink(node)
    await settle_sink(node, sink_id, trouble="no connection")
    node.replica.advance(HOUR - 60)
    assert (await failures(node), await sink_findings(node)) == ([], [])
    node.replica.advance(60)
    assert await failures(node) == [("sink-failing", sink_id)]
    (finding,) = await sink_findings(node)
    assert f"at {HOOK_HOST} has failed since" in finding and finding.endswith("no connection")
    await settle_sink(node, sink_id)
    assert (await failures(node), await sink_findings(node)) == ([], [])


async def test_disabled_sink_is_reported_at_once_and_a_paused_one_never(webhook_node):
    node = webhook_node
    sink_id = await add_webhook_sink(node)
    await settle_sink(node, sink_id, gone="answered 410 Gone")
    assert await failures(node) == [("sink-disabled", sink_id)]
    (finding,) = await sink_findings(node)
    assert "disabled since 2026-11-22" in finding
    await act(node, sink_id, "resume")
    assert await failures(node) == []
    await fail_once(node, sink_id, last_event_position(node))
    await act(node, sink_id, "pause")
    node.replica.advance(2 * HOUR)
    assert await failures(node) == []


@pytest.mark.parametrize("paused_hours", [0, 2])
async def test_webhooks_retry_counts_after_an_hour_outside_a_pause(webhook_node, paused_hours):
    node = webhook_node
    sink_id = await add_webhook_sink(node)
    await act(node, sink_id, "pause")
    await book_two_hours(node, await node.admin(), "A1")
    place = last_event_position(node)
    node.replica.advance(paused_hours * HOUR)
    await act(node, sink_id, "resume")
    await fail_once(node, sink_id, place)
    assert await failures(node) == []
    node.replica.advance(HOUR)
    assert await failures(node) == [("sink-failing", sink_id)]
    await settle_sink(node, sink_id, taken=(place,))
    assert await failures(node) == []


@pytest.mark.parametrize(("refused", "accepted", "is_reported"), [(1, 0, False), (3, 1, False), (3, 0, True)])
async def test_retried_emails_count_only_if_the_server_refuses_everybody(
    node, refused, accepted, is_reported
):
    await open_mail_sink(node)
    places = []
    for number in range(refused + accepted):
        await queue_email(node, number)
        places.append(last_event_position(node))
    await fail_once(node, "mail", *places[:refused])
    node.replica.advance(HOUR)
    assert await failures(node) == [("sink-failing", "mail")] * is_reported


async def test_past_outage_raises_no_warning_while_nothing_waits(node):
    await open_mail_sink(node)
    await book_two_hours(node, await node.admin(), "A2")  # This event needs no email.
    await settle_sink(node, "mail", trouble="no connection")
    node.replica.advance(HOUR)
    async with with_mail_server(node):
        assert await failures(node) == []
        await queue_email(node)
        assert await failures(node) == [("sink-failing", "mail")]


async def test_stale_node_and_unconfigured_sink_raise_no_warning(node):
    await open_mail_sink(node)
    await queue_email(node)
    await settle_sink(node, "mail", trouble="no connection")
    node.replica.advance(HOUR)
    admin = await node.admin()
    async with with_mail_server(node):
        assert await failures(node) == [("sink-failing", "mail")]
        node.replica.not_ready = "there is no leader"
        assert (await verdict(node, admin))["failures"] == []
        node.replica.not_ready = None
        node.client.app[SERVICES].outbox._transports = {}
        assert await failures(node) == []


@pytest.mark.parametrize(("seconds", "count"), [(1.0, 0), (60.0, 1)])
async def test_damage_that_blocks_snapshots_is_reported_unless_a_peer_mends_it(
    node, monkeypatch, seconds, count
):
    statistics = replace(
        node.replica.statistics(), archive_damaged=(1, 4), archive_blocking_damage_seconds=seconds
    )
    monkeypatch.setattr(node.replica, "statistics", lambda: statistics)
    reported = (await verdict(node, await node.admin()))["failures"]
    assert [("give-up-segment 4" in failure["remedy"], failure["kind"]) for failure in reported] == [
        (True, "archive")
    ] * count


async def test_restored_webhook_is_reported_until_it_is_resumed(webhook_node):
    node, state = webhook_node, webhook_node.replica.state
    sink_id = await add_webhook_sink(node)
    await open_mail_sink(node)
    assert access_in(state).webhooks == [f"{sink_id}: {HOOK_HOST}"]
    revoke_all(state, Cause.REVOKE_ACCESS)
    assert {sink.id: sink.state for sink in state.outbox.sinks.values()} == {
        sink_id: "paused",
        "mail": "active",
    }
    assert await failures(node) == [("sink-restored", sink_id)]
    (finding,) = await sink_findings(node)
    assert f"at {HOOK_HOST} waits after a restore" in finding
    await act(node, sink_id, "resume")
    assert await failures(node) == []
