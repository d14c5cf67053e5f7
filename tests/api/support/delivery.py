"""Sets up the ways in which news leaves a node: mail, the outbox's sinks, webhooks and calendar feeds."""

import random
from contextlib import asynccontextmanager
from dataclasses import replace
from typing import Any

import icalendar

from deskraft.api.app import SERVICES
from deskraft.node.config.delivery import OutboxConfig
from deskraft.node.delivery.runner import OutboxRunner
from deskraft.node.delivery.transports.mail import MailTransport
from deskraft.statemachine.delivery.sinks.model import OpenSink, Settle
from deskraft.statemachine.event_log import EventPosition
from deskraft.statemachine.outcomes import Outcome
from scripts.tools.servers.mail_server import mail_server
from tests.api.conftest import CONFIG, HOOK_HOST, SECRET, Node
from tests.api.support.paths import CALENDARS
from tests.node.transports.support.mail import smtp_settings

LOOPBACK_WEBHOOKS_CONFIG = replace(CONFIG, outbox=OutboxConfig(webhook_allow=("127.0.0.1", HOOK_HOST)))


async def open_mail_sink(node: Node) -> None:
    """Open the mail sink, as the leader does when the cluster has a mail server configured."""
    terms: dict[str, Any] = {
        "scope": "x",
        "key": None,
        "fingerprint": b"",
        "session_id": "",
        "timeout_seconds": 1.0,
    }
    assert (await node.replica.execute(OpenSink("mail", "mail", from_beginning=False), **terms)).ok


@asynccontextmanager
async def with_mail_server(node):
    async with mail_server() as server:
        transports = {"mail": MailTransport("demo", smtp_settings(server), SECRET)}
        node.client.app[SERVICES].outbox = OutboxRunner(node.replica, transports, "demo", random.Random(1))
        yield server


def last_event_position(node: Node) -> EventPosition:
    """Return the position of the last event in the feed."""
    place = node.replica.state.feed.last
    assert place is not None
    return place


async def settle_sink(node: Node, sink_id: str, **fields: Any) -> Outcome:
    sink = node.replica.state.outbox.sinks[sink_id]
    values: dict[str, Any] = {
        "cursor": sink.cursor,
        "delivered": 0,
        "taken": (),
        "held": (),
        "buried": (),
        "trouble": "",
        "gone": "",
    }
    command = Settle(sink_id, sink.turn, **(values | fields))
    terms: dict[str, Any] = {"key": None, "fingerprint": b"", "session_id": "", "timeout_seconds": 2}
    return await node.replica.execute(command, scope="outbox:", **terms)


async def create_calendar(node: Node, token: str, body: Any = None, **headers: str) -> dict[str, Any]:
    answer = await node.post(CALENDARS, body, token, **headers)
    assert answer.status == 201, await answer.text()
    view: dict[str, Any] = await answer.json()
    assert view["url"].endswith(view["path"]) and view["url"].startswith("http://")
    return view


async def calendar_path(node: Node, token: str, **headers: str) -> str:
    return str((await create_calendar(node, token, **headers))["path"])


async def calendar_events(node: Node, path: str) -> dict[str, Any]:
    answer = await node.get(path)
    assert (answer.status, answer.content_type) == (200, "text/calendar")
    calendar = icalendar.Calendar.from_ical(await answer.read())
    assert not calendar.errors
    found = {str(event["UID"]): event for event in calendar.walk("VEVENT")}
    assert all(not event.errors for event in found.values())
    return found
