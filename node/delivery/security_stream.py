"""Streams the security log. Security sinks read the event feed like other sinks, but receive each event's security record
instead of the event.

Client addresses therefore never enter the feed, pending retries or dead letters, and never reach other sinks.
"""

from collections.abc import Callable, Mapping
from typing import Any

from deskraft.node.delivery.cloudevents import instant
from deskraft.statemachine.accounts.security_log.model import Origin, SecurityRecord
from deskraft.statemachine.delivery.sinks.model import EventPosition, Sink, SinkKind
from deskraft.statemachine.protocol import Event
from deskraft.statemachine.state import State

SECURITY_TYPE = "deskraft.security"
SECURITY_KINDS: tuple[SinkKind, ...] = ("syslog", "security-broker")


def is_security_sink(sink: Sink) -> bool:
    """Return whether the sink receives the security log instead of ordinary events."""
    return sink.kind in SECURITY_KINDS or (
        sink.webhook is not None and sink.webhook.types == (SECURITY_TYPE,)
    )


def has_record(_sink: Sink, place: EventPosition, _event: Event, state: State) -> bool:
    """Return whether the event has a security record. This is the event filter of security sinks."""
    return place in state.security.by_place


def security_event(cloud: Mapping[str, Any], place: EventPosition, state: State) -> dict[str, Any]:
    """Build a security record's CloudEvent from the CloudEvent of its event. The id is the same, so the source must differ."""
    record = state.security.records.get(state.security.by_place.get(place, 0))
    action, data = ("expired", {}) if record is None else (record.what, fields_of(record, state, instant))
    return {
        **cloud,
        "source": f"{cloud['source']}/security",
        "type": f"{SECURITY_TYPE}.{action}",
        "data": data,
    }


def fields_of(record: SecurityRecord, state: State, time: Callable[[int], object]) -> dict[str, Any]:
    """Return a security record as the fields of `SecurityRecordView`, with timestamps formatted by `time`."""
    origin = record.origin or Origin(address="", device="", salt="")
    users = state.accounts.users
    return {
        "number": record.number,
        "chain": record.chain,
        "id": f"{record.index}.{record.position}",
        "at": time(record.at_ms),
        "what": record.what,
        "actor": record.actor,
        "actor_login": users[record.actor].login if record.actor in users else "",
        "subject": record.subject,
        "subject_login": users[record.subject].login if record.subject in users else "",
        "detail": record.detail,
        "provider": record.provider,
        "token": record.token,
        "count": record.count,
        "address": origin.address,
        "device": origin.device,
        "salt": origin.salt,
        "origin_hash": record.origin_hash.hex(),
        "previous_hash": record.previous_hash.hex(),
        "previous_at": time(record.previous_at_ms) if record.previous_hash else None,
        "hash": record.hash.hex(),
    }
