"""Two copies of one office, which get the same requests, and whose staff lists differ in Alice's date."""

import json
import re
from contextlib import asynccontextmanager
from datetime import date, datetime, timedelta
from typing import Any, NamedTuple

from deskraft.node.delivery.transports import Delivery
from deskraft.node.delivery.transports.mail import MailTransport
from deskraft.node.raft.digest_history import DigestHistory
from deskraft.statemachine.protocol import encode_batch
from deskraft.statemachine.state import restore
from scripts.tools.servers.mail_server import mail_server
from tests.api.conftest import SECRET, serving
from tests.api.fake_replica import FakeReplica
from tests.api.support.imports import import_table
from tests.api.support.leavers import OTHERS
from tests.node.transports.support.mail import smtp_settings

FIRST_DAY = date(2026, 11, 23)

# Ids, positions in the log and secrets differ between any two offices. `previous_at` is a part of a security
# record's link to the preceding record, which may be about anybody.
_ID = re.compile(r"[0-9a-f]{8}(-[0-9a-f]{4}){3}-[0-9a-f]{12}|[\w-]{40,}|127\.0\.0\.1:\d+|\b\w{5}-\w{5}\b")
_QR_CODE = re.compile(r'"size":\d+,"path":"M[^"]*"')
_OPAQUE_FIELD = re.compile(
    r'"(id|index|revision|number|next|last|read|salt|secret|uri|\w*ticket|\w*token|challenge|as_of|digest'
    r'|previous_at)":\s*'
    r'("(?!\d{4}-\d\d-\d\d")[^"]*"|\d+)'
)


class Call(NamedTuple):
    """A request, written as "METHOD PATH". The id in its response is known as `{name}` afterwards."""

    request: str
    body: Any = None
    name: str = ""


def day(days):
    return str(FIRST_DAY + timedelta(days))


def without_ids(text):
    return _ID.sub("ID", _OPAQUE_FIELD.sub(r'"\1":"ID"', _QR_CODE.sub("QR", text)))


class Twin:
    """One of the offices. `seen` has each request with its response, in order."""

    def __init__(self, node, ids, server, transport):
        self.node = node
        self.state = node.replica.state
        self.ids = dict(ids)
        self.seen = []
        self.succeeded = set()
        self._server = server
        self._transport = transport
        self._mailed = self.state.feed.last

    async def send_list(self, leaves):
        self.node.importer = await self.node.admin()
        cell = "" if leaves is None else day(leaves)
        view = await import_table(self.node, "people", f"login,status,leaving date\n{OTHERS}alice,,{cell}\n")
        assert view["lines"] == []

    async def administer(self, path, body):
        """Post as an administrator, whose response may differ."""
        body = json.loads(self._with_ids(json.dumps(body)))
        assert (await self.node.post(self._with_ids(path), body, await self.node.admin())).ok

    async def send(self, token, call):
        method, path = self._with_ids(call.request).split()
        body = json.loads(self._with_ids(json.dumps(call.body)))
        self.node.replica.advance(1)  # Records of different requests then never sort by their random ids.
        headers = {"Authorization": f"Bearer {token}"}
        response = await self.node.client.request(method, path, json=body, headers=headers)
        text = (await response.read()).decode(errors="replace")
        self.seen.append((call.request, response.status, without_ids(text)))
        if response.ok:
            self.succeeded.add(call.request)
        if response.ok and call.name:
            view = json.loads(text)
            self.ids[call.name] = view.get("path") or view["id"]
        await self._deliver_mail()

    async def go_to(self, days, time):
        """Move the clock through every timer on the way, as a running cluster does."""
        replica = self.node.replica
        until_ms = int(datetime.fromisoformat(f"{day(days)}T{time}+03:00").timestamp() * 1000)
        while (due_ms := self.state.due_ms) is not None and due_ms <= until_ms:
            replica.clock_ms = max(due_ms, self.state.now_ms)
            self.state.apply(self.state.index + 1, encode_batch(replica.clock_ms, []))
            replica.receipts.note(self.state.index, self.state.digest)
            await self._deliver_mail()
        replica.clock_ms = until_ms

    def emails(self):
        return [
            (mail.recipient, mail.message["Subject"], without_ids(mail.body("plain")))
            for mail in self._server.received
        ]

    async def _deliver_mail(self):
        state, sink = self.state, self.state.outbox.sinks["mail"]
        for index, position, event in list(state.feed.after(self._mailed, 10_000)):
            self._mailed = index, position
            if self._transport.wants(sink, self._mailed, event, state):
                await self._transport.deliver(Delivery(sink, self._mailed, event, {}, 1, state.now_ms, state))

    def _with_ids(self, text):
        return re.sub(r"\{(\w+)\}", lambda name: self.ids.get(name[1], "unknown"), text)


@asynccontextmanager
async def twin_of(node, ids):
    """Serve a copy of the node's state from a node of its own, so that the offices share no cache."""
    replica = FakeReplica()
    replica.state = restore(node.replica.state.freeze().chunks())
    replica.receipts = DigestHistory(replica.state.index, replica.state.digest)
    replica.clock_ms = node.replica.clock_ms
    async with serving(replica, 30.0) as twin_node, mail_server() as server:
        transport = MailTransport("demo", smtp_settings(server), SECRET)
        try:
            yield Twin(twin_node, ids, server, transport)
        finally:
            await transport.close()
