"""Decides from the replicated state whether a sink has a lasting failure."""

from urllib.parse import urlsplit

from deskraft.api.core.local_time import instant_of_ms
from deskraft.node.delivery.mail.mailboxes import MailGroups
from deskraft.node.delivery.transports import SinkTransport
from deskraft.statemachine.delivery.notifications.rules import addressee
from deskraft.statemachine.delivery.sinks.eviction import account_of
from deskraft.statemachine.delivery.sinks.model import Sink
from deskraft.statemachine.delivery.sinks.undelivered import PendingRetry
from deskraft.statemachine.state import State
from deskraft.wire.cluster import FailureView

LASTING_MS = 3_600_000  # The verdict reports a sink that has failed for this long.
FAILING_RECIPIENTS = 3  # Retries of mail or push count as the sink's failure from this many recipients.
MAX_EXAMINED_EVENTS = 2_000  # The verdict examines this many events on each side of a sink's cursor.


def sink_failure(state: State, sink: Sink, now_ms: int, node_id: str) -> FailureView | None:
    """Return the failure of a sink that is disabled, waits after a restore, or has failed for LASTING_MS."""
    if sink.waits_after_restore:
        kind, since_ms, why = "sink-restored", 0, sink.why
        remedy = (
            f"If you still want it: deskraft sink resume {sink.id}; otherwise: deskraft sink remove {sink.id}"
        )
    elif sink.state == "paused":
        return None
    elif sink.state == "disabled":
        kind, since_ms, why = "sink-disabled", _changed_at_ms(state, sink), sink.why
        remedy = f"Repair the receiver, then: deskraft sink resume {sink.id}"
    elif failing := _failing(state, sink, now_ms - LASTING_MS):
        kind, (since_ms, why) = "sink-failing", failing
        remedy = (
            "Repair the receiver or its settings, and the waiting events follow: "
            f"deskraft sink show {sink.id}"
        )
    else:
        return None
    # The rest of a webhook's URL may hold a secret.
    host = (urlsplit(sink.webhook.url).hostname or "") if sink.webhook else ""
    since = instant_of_ms(since_ms) if since_ms else None
    return FailureView(kind, node_id, sink.id, since, why, remedy, host)


def is_idle(state: State, sink: Sink, transport: SinkTransport) -> bool:
    """Return whether certainly no event waits for the sink."""
    events = state.feed.after(sink.cursor, MAX_EXAMINED_EVENTS)
    if state.outbox.held[sink.id] or len(events) == MAX_EXAMINED_EVENTS:
        return False
    return not any(
        transport.wants(sink, (index, position), event, state) for index, position, event in events
    )


def _failing(state: State, sink: Sink, cutoff_ms: int) -> tuple[int, str] | None:
    """Return the start and the reason of a failure that began by `cutoff_ms`."""
    if 0 < sink.troubled_ms <= cutoff_ms:
        return sink.troubled_ms, sink.why
    retries = [
        retry
        for retry in state.outbox.held[sink.id].values()
        if retry.attempts and retry.event.at_ms <= cutoff_ms
    ]
    if not retries:
        return None
    # The time that an event waited in a paused sink is no failure.
    since_ms = max(min(retry.event.at_ms for retry in retries), _changed_at_ms(state, sink))
    if since_ms > cutoff_ms or not _concern_whole_sink(state, sink, retries):
        return None
    return since_ms, retries[-1].why


def _concern_whole_sink(state: State, sink: Sink, retries: list[PendingRetry]) -> bool:
    """Return False if the retries may be the fault of single recipients, such as a full mailbox."""
    if sink.kind == "push":
        return len({account_of(retry.event) for retry in retries}) >= FAILING_RECIPIENTS
    if sink.kind == "mail":
        recipients = (addressee(state, retry.place, retry.event) for retry in retries)
        addresses = {recipient.address for recipient in recipients if recipient}
        return len(addresses) >= FAILING_RECIPIENTS and not _was_latest_email_sent(state, sink)
    return True


def _was_latest_email_sent(state: State, sink: Sink) -> bool:
    groups = MailGroups()
    after_cursor = sink.cursor[0], sink.cursor[1] + 1
    for index, position, event in reversed(state.feed.before(after_cursor, MAX_EXAMINED_EVENTS)):
        place = index, position
        if place in state.outbox.held[sink.id]:
            return False
        is_email = addressee(state, place, event) and groups.of(state, place, event)
        if is_email and place not in state.outbox.dead_letters[sink.id]:
            return True
    return False


def _changed_at_ms(state: State, sink: Sink) -> int:
    """Return when the sink was last resumed, revised or disabled, or 0 if that event has left the feed."""
    index, position = map(int, sink.revision.split("."))
    for row_index, _, event in state.feed.after((index, position - 1), 1):
        if row_index == index:
            return event.at_ms
    return 0
