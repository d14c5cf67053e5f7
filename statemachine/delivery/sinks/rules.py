"""The rules of the outbox: each sink's cursor, pending retries and dead letters.

**Replicated.** The leader delivers events. After a failover, the new leader resumes from the replicated cursors, so no event is
lost. It may redeliver the last few events (at-least-once delivery); an event's position serves as its stable id.

**Invariants.**
- Every event after a sink's cursor is still to be processed. Every event at or before the cursor was delivered, was filtered
  out, awaits a retry, is a dead letter, is counted in `missed` or `dropped`, or was dropped by an administrator. So one command
  updates both the cursor and the rows.
- A `Settle` command carries the turn that it was computed from. If two nodes both consider themselves leader, only one can
  settle a turn, and a late command from a deposed leader changes nothing (`outbox-moved`).
- No cursor is before `feed.lost_through`. An event that is evicted from the feed before a sink has processed it is counted as
  missed, in the entry that evicts it.
- All tables are bounded. A full retry queue stops the cursor of its own sink: the runner stops advancing it, and this module
  refuses an overflow with `outbox-moved`.

The runner schedules deliveries and retries (`node/delivery/outbox.py`); the command carries the backoff and its jitter.
"""

from collections.abc import Iterable
from hashlib import sha256

from msgspec import structs

from deskraft.statemachine import gates
from deskraft.statemachine.accounts.audit import rules as audit
from deskraft.statemachine.booking import policies
from deskraft.statemachine.delivery.sinks import eviction_replay
from deskraft.statemachine.delivery.sinks.eviction import evict_fairly
from deskraft.statemachine.delivery.sinks.model import (
    CreateWebhook,
    DropLetters,
    EventPosition,
    Letters,
    OpenSink,
    RemoveSink,
    ReplayLetters,
    ReviseWebhook,
    RotateWebhook,
    SealChatUrl,
    SetSink,
    Settle,
    Sink,
    SinkAct,
    SinkChanged,
    Webhook,
    WebhookKey,
)
from deskraft.statemachine.delivery.sinks.undelivered import DeadLetter, PendingRetry
from deskraft.statemachine.limits import (
    FEED_EVENTS_KEPT,
    MAX_HELD_EVENTS,
    MAX_ID_CHARS,
    MAX_OVERLAP_MS,
    MAX_SETTLED_ROWS,
    MAX_SINKS,
    MAX_STAMP_MS,
    MAX_TEXT_CHARS,
    MAX_URL_CHARS,
    MAX_WEBHOOK_TYPES,
    MAX_WHY_CHARS,
)
from deskraft.statemachine.outcomes import Outcome
from deskraft.statemachine.protocol import Envelope, Event
from deskraft.statemachine.registry import rule
from deskraft.statemachine.store.tables import ApplyContext, Tables

MAX_COUNTED_ATTEMPTS = 1_000
MAX_KEYS = 2  # Signing keys of one webhook: the newest key and, during the overlap, the previous key.


def make_room(tables: Tables, events: list[tuple[int, Event]], index: int) -> None:
    """Advance each sink's cursor past the events that the feed is about to evict, and count the unprocessed events as missed."""
    excess = len(tables.feed) + len(events) - FEED_EVENTS_KEPT
    if excess <= 0 or not tables.outbox.sinks:
        return
    evicted: list[EventPosition] = [row[:2] for row in tables.feed.after(tables.feed.lost_through, excess)]
    evicted += [(index, position) for position, _ in events][: excess - len(evicted)]
    for sink in list(tables.outbox.sinks.values()):
        if sink.cursor < evicted[-1]:
            missed = sum(event_position > sink.cursor for event_position in evicted)
            tables.outbox.put_sink(structs.replace(sink, cursor=evicted[-1], missed=sink.missed + missed))


@rule(OpenSink, session=False)
def open_sink(tables: Tables, context: ApplyContext, _envelope: Envelope, command: OpenSink) -> Outcome:
    """Open a sink that is configured in cluster.yml, such as the mail server or the broker."""
    sink = tables.outbox.sinks.get(command.sink_id)
    if sink is not None and sink.kind == command.kind:
        return Outcome("ok", context.index, len(context.events), sink)
    if sink is not None or command.kind == "webhook" or not 0 < len(command.sink_id) <= MAX_ID_CHARS:
        return context.refuse("malformed")
    if len(tables.outbox.sinks) >= MAX_SINKS:
        return context.refuse("too-many-sinks")
    feed = tables.feed
    cursor = feed.lost_through if command.from_beginning else feed.last or feed.lost_through
    return _add(
        tables,
        context,
        Sink(
            command.sink_id,
            command.kind,
            state="active",
            webhook=None,
            cursor=cursor,
            turn=0,
            created_at_ms=context.now_ms,
            revision="",
        ),
    )


# Allowed when disks are full, because settling frees the retries that were delivered or abandoned.
@rule(Settle, session=False, grows=False)
def settle(tables: Tables, context: ApplyContext, _envelope: Envelope, command: Settle) -> Outcome:
    """Atomically record a sink's delivery results, as reported by the delivery runner."""
    sink = tables.outbox.sinks.get(command.sink_id)
    if sink is None:
        return context.refuse("sink-not-found")
    if command.turn != sink.turn:
        return context.refuse("outbox-moved")
    if not _is_valid(tables, sink, command):
        return context.refuse("malformed")
    retries = tables.outbox.held[sink.id]
    events_by_position = {place: _event_of(tables, sink, place) for place in _places(command)}
    leaving = {*command.taken, *(bury.place for bury in command.buried)}
    coming = {hold.place for hold in command.held if events_by_position[hold.place] is not None}
    if len(retries.keys() - leaving | coming) > MAX_HELD_EVENTS:
        # An administrator's replay of dead letters has filled the retry queue in the meantime.
        return context.refuse("outbox-moved")
    for place in command.taken:
        tables.outbox.drop_held(sink.id, place)
    for hold in command.held:
        event = events_by_position[hold.place]
        if event is not None:
            tables.outbox.put_held(
                PendingRetry(sink.id, hold.place, event, hold.attempts, hold.due_ms, hold.why)
            )
    dropped = 0
    for bury in command.buried:
        event = events_by_position[bury.place]
        if event is not None:
            tables.outbox.drop_held(sink.id, bury.place)
            letter = DeadLetter(sink.id, bury.place, event, bury.attempts, context.now_ms, bury.why)
            tables.outbox.put_dead_letter(letter)
            if tables.version < gates.OUTBOX_SHARES:
                dropped += eviction_replay.evict_oldest(tables, sink.id)
    # Both sides are equal before version 4, because `evict_oldest` has then left no letter beyond the limit.
    if tables.version >= gates.OUTBOX_SHARES:
        dropped += evict_fairly(tables, context, sink.id)
    troubled_ms = (sink.troubled_ms or context.now_ms) if command.trouble else 0
    changed = structs.replace(
        sink,
        cursor=max(sink.cursor, command.cursor),
        turn=sink.turn + 1,
        troubled_ms=troubled_ms,
        why=command.trouble or sink.why * (sink.state == "disabled"),
        delivered=sink.delivered + command.delivered + len(command.taken),
        dropped=sink.dropped + dropped,
    )
    position = len(context.events)
    if command.gone and sink.state == "active":
        changed = structs.replace(changed, state="disabled", why=command.gone, revision=context.revision)
        position = context.record(SinkChanged(sink.id, "disabled", "", context.now_ms))
    tables.outbox.put_sink(changed)
    return Outcome("ok", context.index, position)


def _is_valid(tables: Tables, sink: Sink, command: Settle) -> bool:
    places = _places(command)
    tries = [(retry.attempts, retry.why) for retry in command.held]
    tries += [(letter.attempts, letter.why) for letter in command.buried]
    whys = [command.trouble, command.gone, *(why for _, why in tries)]
    last = tables.feed.last or tables.feed.lost_through
    return (
        command.cursor <= max(last, sink.cursor)
        and 0 <= command.delivered <= FEED_EVENTS_KEPT
        and len(places) <= MAX_SETTLED_ROWS
        and len(set(places)) == len(places)
        and all(place <= max(command.cursor, sink.cursor) for place in places)
        and all(len(why) <= MAX_WHY_CHARS for why in whys)
        and all(0 <= attempts <= MAX_COUNTED_ATTEMPTS for attempts, _ in tries)
        and all(0 <= retry.due_ms <= MAX_STAMP_MS for retry in command.held)
    )


def _places(command: Settle) -> list[EventPosition]:
    return [*command.taken, *(item.place for item in command.held), *(item.place for item in command.buried)]


def _event_of(tables: Tables, sink: Sink, place: EventPosition) -> Event | None:
    """Return the event at `place`, to queue for retry or to store as a dead letter; None if it has been evicted from the feed."""
    retry = tables.outbox.held[sink.id].get(place)
    if retry is not None:
        return retry.event
    if place <= sink.cursor:
        return None
    index, position = place
    for row in tables.feed.after((index, position - 1), 1):
        if row[:2] == place:
            return row[2]
    return None


# --- Administrators' commands -------------------------------------------------------------------------------


@rule(CreateWebhook, admin=True)
def create_webhook(
    tables: Tables, context: ApplyContext, envelope: Envelope, command: CreateWebhook
) -> Outcome:
    """Create a webhook that receives events from now on."""
    actor_id = tables.accounts.sessions[envelope.session_id].user_id
    if (
        not 0 < len(command.sink_id) <= MAX_ID_CHARS
        or not _is_webhook(command)
        or not _is_key(command.key_name)
    ):
        return context.refuse("malformed")
    if command.sink_id in tables.outbox.sinks:
        return context.refuse("duplicate-id")
    if len(tables.outbox.sinks) >= MAX_SINKS:
        return context.refuse("too-many-sinks")
    webhook = Webhook(
        command.url,
        command.description,
        command.types,
        (WebhookKey(command.key_name),),
        command.space_ids,
        command.chat,
        command.language,
        command.sealed_url,
    )
    cursor = tables.feed.last or tables.feed.lost_through
    sink = Sink(
        command.sink_id,
        kind="webhook",
        state="active",
        webhook=webhook,
        cursor=cursor,
        turn=0,
        created_at_ms=context.now_ms,
        revision="",
    )
    return _add(tables, context, sink, actor_id)


@rule(ReviseWebhook)
def revise_webhook(
    tables: Tables, context: ApplyContext, envelope: Envelope, command: ReviseWebhook
) -> Outcome:
    """Change a webhook's URL, description or event filters."""
    if not _is_webhook(command):
        return context.refuse("malformed")
    sink = _sink_of(tables, context, envelope, command.sink_id)
    if isinstance(sink, Outcome):
        return sink
    if sink.webhook is None:
        return context.refuse("not-a-webhook")
    webhook = structs.replace(
        sink.webhook,
        url=command.url,
        sealed_url=command.sealed_url,
        description=command.description,
        types=command.types,
        space_ids=command.space_ids,
    )
    return _change(tables, context, envelope, structs.replace(sink, webhook=webhook), "revised")


@rule(SealChatUrl, session=False, grows=False)
def seal_chat_url(tables: Tables, context: ApplyContext, _: Envelope, command: SealChatUrl) -> Outcome:
    """Store a chat's URL encrypted. Emits no event: the URL is the same."""
    if not _is_url(command) or not command.sealed_url:
        return context.refuse("malformed")
    sink = tables.outbox.sinks.get(command.sink_id)
    webhook = None if sink is None else sink.webhook
    if (
        sink
        and webhook
        and not webhook.sealed_url
        and sha256(webhook.url.encode()).digest() == command.url_hash
    ):
        webhook = structs.replace(webhook, url=command.url, sealed_url=command.sealed_url)
        tables.outbox.put_sink(structs.replace(sink, webhook=webhook))
    return Outcome("ok", context.index, len(context.events))


@rule(RotateWebhook, step_up=True)
def rotate_webhook(
    tables: Tables, context: ApplyContext, envelope: Envelope, command: RotateWebhook
) -> Outcome:
    """Rotate a webhook's signing key. The old key also signs during the overlap, so that receivers have time to switch."""
    if not _is_key(command.key_name) or not 0 <= command.overlap_ms <= MAX_OVERLAP_MS:
        return context.refuse("malformed")
    sink = _sink_of(tables, context, envelope, command.sink_id)
    if isinstance(sink, Outcome):
        return sink
    if sink.webhook is None:
        return context.refuse("not-a-webhook")
    before = structs.replace(sink.webhook.keys[0], until_ms=context.now_ms + command.overlap_ms)
    keys = (WebhookKey(command.key_name), before)[: MAX_KEYS if command.overlap_ms else 1]
    webhook = structs.replace(sink.webhook, keys=keys)
    return _change(tables, context, envelope, structs.replace(sink, webhook=webhook), "rotated")


@rule(SetSink, grows=False)
def set_sink(tables: Tables, context: ApplyContext, envelope: Envelope, command: SetSink) -> Outcome:
    """Pause or resume a sink. Without a change nothing is recorded."""
    sink = _sink_of(tables, context, envelope, command.sink_id)
    if isinstance(sink, Outcome):
        return sink
    if command.state == "disabled":
        return context.refuse("malformed")  # Only the receiver's own response can disable a sink.
    if sink.state == command.state:
        return Outcome("ok", context.index, len(context.events), sink)
    changed = structs.replace(sink, state=command.state, troubled_ms=0, why="")
    return _change(tables, context, envelope, changed, "resumed" if command.state == "active" else "paused")


@rule(RemoveSink, grows=False)
def remove_sink(tables: Tables, context: ApplyContext, envelope: Envelope, command: RemoveSink) -> Outcome:
    """Remove a sink."""
    sink = _sink_of(tables, context, envelope, command.sink_id)
    if isinstance(sink, Outcome):
        return sink
    tables.outbox.drop_sink(sink.id)
    return Outcome("ok", context.index, _emit(tables, context, envelope, sink.id, "removed"), sink)


@rule(ReplayLetters, grows=False)
def replay_letters(
    tables: Tables, context: ApplyContext, envelope: Envelope, command: ReplayLetters
) -> Outcome:
    """Move dead letters back to the retry queue, due immediately and with their attempt count reset."""
    sink = _sink_of(tables, context, envelope, command.sink_id)
    if isinstance(sink, Outcome):
        return sink
    room = MAX_HELD_EVENTS - len(tables.outbox.held[sink.id])
    chosen = _chosen(tables, sink.id, command.places)[:room]
    for letter in chosen:
        tables.outbox.drop_dead_letter(sink.id, letter.place)
        tables.outbox.put_held(
            PendingRetry(sink.id, letter.place, letter.event, 0, context.now_ms, letter.why)
        )
    return _record_dead_letter_action(tables, context, envelope, Letters(sink.id, len(chosen)), "replayed")


@rule(DropLetters, grows=False)
def drop_letters(tables: Tables, context: ApplyContext, envelope: Envelope, command: DropLetters) -> Outcome:
    """Delete the selected dead letters of a sink."""
    sink = _sink_of(tables, context, envelope, command.sink_id)
    if isinstance(sink, Outcome):
        return sink
    chosen = _chosen(tables, sink.id, command.places)
    for letter in chosen:
        tables.outbox.drop_dead_letter(sink.id, letter.place)
    return _record_dead_letter_action(tables, context, envelope, Letters(sink.id, len(chosen)), "dropped")


def _chosen(tables: Tables, sink_id: str, places: Iterable[EventPosition]) -> list[DeadLetter]:
    letters = tables.outbox.dead_letters[sink_id]
    positions = dict.fromkeys(places)
    return (
        [letters[place] for place in positions if place in letters] if positions else list(letters.values())
    )


def _record_dead_letter_action(
    tables: Tables, context: ApplyContext, envelope: Envelope, letters: Letters, what: SinkAct
) -> Outcome:
    if not letters.count:
        return Outcome("ok", context.index, len(context.events), letters)
    position = _emit(tables, context, envelope, letters.sink_id, what, f"{letters.count} letters")
    return Outcome("ok", context.index, position, letters)


def _sink_of(tables: Tables, context: ApplyContext, envelope: Envelope, sink_id: str) -> Sink | Outcome:
    """Return the sink, or a refusal if the caller is not an administrator or the sink does not exist."""
    if not policies.is_administrator(tables, tables.accounts.sessions[envelope.session_id].user_id):
        return context.refuse("forbidden")
    return tables.outbox.sinks.get(sink_id) or context.refuse("sink-not-found")


def _add(tables: Tables, context: ApplyContext, sink: Sink, actor_id: str = "") -> Outcome:
    sink = structs.replace(sink, revision=context.revision)
    tables.outbox.put_sink(sink)
    position = context.record(
        SinkChanged(sink.id, "created" if actor_id else "opened", actor_id, context.now_ms)
    )
    if actor_id:
        audit.record(tables, context.index, position, actor_id, "sink-created", sink.id)
    return Outcome("ok", context.index, position, sink)


def _change(tables: Tables, context: ApplyContext, envelope: Envelope, sink: Sink, what: SinkAct) -> Outcome:
    sink = structs.replace(sink, revision=context.revision)
    tables.outbox.put_sink(sink)
    return Outcome("ok", context.index, _emit(tables, context, envelope, sink.id, what), sink)


def _emit(
    tables: Tables, context: ApplyContext, envelope: Envelope, sink_id: str, what: SinkAct, detail: str = ""
) -> int:
    actor_id = tables.accounts.sessions[envelope.session_id].user_id
    position = context.record(SinkChanged(sink_id, what, actor_id, context.now_ms))
    audit.record(tables, context.index, position, actor_id, f"sink-{what}", sink_id, detail)
    return position


def _is_webhook(command: CreateWebhook | ReviseWebhook) -> bool:
    return (
        _is_url(command)
        and len(command.description) <= MAX_TEXT_CHARS
        and len(command.types) <= MAX_WEBHOOK_TYPES
        and len(command.space_ids) <= MAX_WEBHOOK_TYPES
        and all(0 < len(text) <= MAX_ID_CHARS for text in (*command.types, *command.space_ids))
    )


def _is_url(command: CreateWebhook | ReviseWebhook | SealChatUrl) -> bool:
    return 0 < len(command.url) <= MAX_URL_CHARS and len(command.sealed_url) <= 5 * MAX_URL_CHARS


def _is_key(name: str) -> bool:
    return 0 < len(name) <= MAX_ID_CHARS
