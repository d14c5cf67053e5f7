"""The work that a log entry does besides its commands: expiry, unfinished erasures, timers and the archive sweep.

Time comes only from the log: timers fire on an entry's timestamp, never on a local clock. The leader proposes an empty entry
when work is due and no other entry arrives (`node/raft/proposer.py`). `fire_timers` fires the timers that are due at the timestamp
of *any* entry, before its commands. So each timer fires once, at the same index on every member, under any leader.

One entry fires at most MAX_DUE_PER_ENTRY timers, and from version 3 on no more than its work budget allows (`budget.py`). The
rest stay due, and the leader proposes another entry.
"""

from deskraft.statemachine import deferred, gates
from deskraft.statemachine.accounts.login_throttle import rules as login_throttle
from deskraft.statemachine.accounts.sso_settings import rules as sso_settings
from deskraft.statemachine.accounts.users import authorship, erasure
from deskraft.statemachine.archive import sweep
from deskraft.statemachine.booking.past import recording as past
from deskraft.statemachine.booking.repricing import reviews, rounds
from deskraft.statemachine.budget import allow_upkeep
from deskraft.statemachine.delivery.address_consent import rules as address_consent
from deskraft.statemachine.delivery.sinks import rules as sinks
from deskraft.statemachine.limits import (
    MAX_DUE_PER_ENTRY,
)
from deskraft.statemachine.protocol import (
    Batch,
)
from deskraft.statemachine.registry import TIMER_HANDLERS
from deskraft.statemachine.steps import ERASURE, EXPIRY, FEED_OVERFLOW, PAST, SWEEP, UNLINKING
from deskraft.statemachine.store.tables import ApplyContext, Tables
from deskraft.statemachine.store.timers import PREFIX_LENGTH


def before_commands(tables: Tables, context: ApplyContext, batch: Batch, payload: bytes) -> None:
    """Advance the clock to the entry's timestamp, and run the due deletions, timers and archive sweep."""
    steps = tables.steps
    tables.past.replaced.is_open = tables.version >= gates.PAST_KEPT
    _clean_up(tables, context)
    allow_upkeep(context, tables.version)
    fire_timers(tables, context)
    if tables.now_ms >= tables.archive.mark.sweep_at_ms and steps.upkeep(SWEEP):
        sweep.sweep(tables, payload, len(batch.envelopes))


def _clean_up(tables: Tables, context: ApplyContext) -> None:
    """Advance the clock, and run the next step of expiry, of unfinished erasures and of unlinking a removed provider."""
    steps, advanced = tables.steps, context.now_ms > tables.now_ms
    tables.now_ms = context.now_ms
    tables.discarded.free_some()
    if (advanced or _has_expired_rows(tables)) and steps.upkeep(EXPIRY):
        tables.expire()
        login_throttle.expire(tables)
        address_consent.expire(tables)
        context.expiring = (
            # Both sides are equal before version 3, because `expire` has just deleted all expired sessions and tokens.
            tables.version >= gates.BOUNDED_EXPIRY
            and tables.version < gates.LAZY_EXPIRY
            and tables.accounts.has_expired_access(tables.now_ms)
        )
    if tables.is_erasing and steps.upkeep(ERASURE):
        allow_upkeep(context, tables.version)
        erasure.erase_bookings(tables, context)
        authorship.anonymise_next(tables)
    if (provider_id := tables.sso.removed) is not None and steps.upkeep(UNLINKING):
        allow_upkeep(context, tables.version)
        sso_settings.delete_links(tables, context, provider_id)


def _has_expired_rows(tables: Tables) -> bool:
    return tables.has_expired_rows() or (
        # Both sides are equal before version 4, because these rows are created with a future end, and expiry then deletes all that are due.
        tables.version >= gates.LAZY_EXPIRY
        and (login_throttle.has_expired(tables) or address_consent.has_expired(tables))
    )


def after_commands(tables: Tables, context: ApplyContext) -> None:
    """Store earlier settings, settle new prices, and advance the sinks' cursors past events to evict."""
    replaced = tables.past.replaced
    replaced.is_open = False
    if replaced.has_records:
        if tables.steps.upkeep(PAST):
            past.record(tables, context)
            if tables.version >= gates.REPRICED_AT_START:
                reviews.start(tables, context)
        replaced.clear()
    if tables.rounds.started:
        rounds.fire_started(tables, context)
    if context.events and tables.steps.upkeep(FEED_OVERFLOW):
        sinks.make_room(tables, context.events, context.index)


def due_ms(tables: Tables) -> int | None:
    """Return the earliest timestamp at which an entry would have upkeep to do; None if no upkeep is pending."""
    suspended = tables.timers.suspended
    if (
        (tables.is_erasing and ERASURE not in suspended)
        or (tables.sso.removed is not None and UNLINKING not in suspended)
        or (EXPIRY not in suspended and _has_expired_rows(tables))
    ):
        return tables.now_ms  # A deletion is unfinished, so the next entry is due immediately.
    first = tables.timers.first()
    mark = tables.archive.mark
    if mark.timed and SWEEP not in suspended and (first is None or mark.sweep_at_ms < first[0]):
        return mark.sweep_at_ms
    return None if first is None else first[0]


def fire_timers(tables: Tables, context: ApplyContext) -> None:
    """Run the handlers of the timers that are due, the earliest first. Features register them with `@timer_handler`."""
    for _ in range(MAX_DUE_PER_ENTRY):
        first = tables.timers.first()
        if first is None or first[0] > context.now_ms or context.exhausted:
            return
        subject = first[1]
        handler, subject_id = TIMER_HANDLERS[subject[:PREFIX_LENGTH]], subject[PREFIX_LENGTH:]
        if not tables.steps.upkeep(subject):
            if handler.on_skip is not None:
                handler.on_skip(tables, subject_id)
        elif deferred.before_timer(tables, context, subject, subject_id):
            handler.fire(tables, context, subject_id)
