"""The rules for changing many seats at once, and for deleting seats and spaces.

A seat or space can be deleted only if it was never booked and has no waitlist entries; otherwise it can only be retired.
Deletion frees the id, and also removes the dependent kiosks, pictures, staff roles, mail texts, check-in rule and personal
limits. Favourites, calendar feeds, tokens and webhooks keep the id, which then matches nothing: removing the id would widen a
token or a webhook to all spaces.
"""

from msgspec.structs import replace

from deskraft.statemachine import gates
from deskraft.statemachine.accounts.audit import rules as audit
from deskraft.statemachine.accounts.users import rules as users
from deskraft.statemachine.booking.assignments import ending as assignments
from deskraft.statemachine.booking.bookings.model import Booking
from deskraft.statemachine.booking.lost_time import record_losses
from deskraft.statemachine.booking.past.recording import keep_zone
from deskraft.statemachine.booking.rooms import limits as rooms
from deskraft.statemachine.booking.waitlist.refit import offer_seats, rebase_waiters
from deskraft.statemachine.limits import MAX_CELL, MAX_SEATS_PER_SPACE
from deskraft.statemachine.outcomes import Code, Outcome
from deskraft.statemachine.protocol import Envelope
from deskraft.statemachine.registry import rule
from deskraft.statemachine.spaces.inventory.model import ChangeSeats, DeleteSpace, SeatDeleted, SpaceDeleted
from deskraft.statemachine.spaces.spaces import pending
from deskraft.statemachine.spaces.spaces import rules as spaces
from deskraft.statemachine.spaces.spaces.model import Seat, SeatDetails, SeatRevised, Space, SpaceChange
from deskraft.statemachine.spaces.spaces.seat_fields import are_values_valid
from deskraft.statemachine.spaces.spaces.zones import is_renaming_valid, renamed
from deskraft.statemachine.store.tables import ApplyContext, Tables


@rule(ChangeSeats, admin=True, bulk=True)
def change_seats(tables: Tables, context: ApplyContext, envelope: Envelope, command: ChangeSeats) -> Outcome:
    """Add, change, retire and delete seats atomically."""
    actor = tables.accounts.sessions[envelope.session_id].user_id
    before = tables.spaces.by_id.get(command.space_id)
    refusal = spaces.refusal_of_maker(tables, context, actor, before, command.base_revision, command.consent)
    if refusal is not None:
        return refusal
    assert before is not None
    if (code := check_seat_changes(tables, command)) is not None:
        return context.refuse(code)
    touched = [] if command.consent.review else affected_by_seats(tables, command, context.now_ms)
    context.work += len(touched)
    ended = spaces.desks_to_confirm(tables, before.id, command.changed)
    refusal = spaces.refusal_of_consent(context, touched, command.consent, ended)
    if refusal is not None:
        return refusal
    position = len(context.events)
    listed = tables.spaces.labels_of(before)
    upserts = (*command.changed, *command.added)
    freed = [
        (details, spaces.freed_by(tables, details, listed=details.seat_id in listed)) for details in upserts
    ]
    retired = tuple(
        details.seat_id for details in command.changed if details.retired and details.seat_id in listed
    )
    shrunk = tuple(details.seat_id for details in command.changed if rooms.shrinks(tables, details))
    if retired or shrunk:
        closing = [(0, MAX_CELL)] if retired else []
        pending.begin(
            tables, context, actor, command.consent, (before.id, ""), closing, seat_ids=retired, shrunk=shrunk
        )
    _store(tables, context, actor, before, command)
    opens_more = any(ranges for _, ranges in freed)
    affected, cancelled = spaces.resolve_affected(
        tables, context, actor, touched, command.consent, opens_more=opens_more
    )
    offer_seats(tables, context, before.id, freed)
    assignments.follow_space(tables, context, before.id, actor)
    counts = {"added": command.added, "changed": command.changed, "deleted": command.deleted}
    parts = [f"{len(seats)} {action}" for action, seats in counts.items() if seats]
    detail = ", ".join(filter(None, (*parts, spaces.describe(affected, cancelled, command.consent.reason))))
    audit.record(tables, context.index, position, actor, "seats-changed", before.id, detail)
    is_stored_revision = tables.version >= gates.SEAT_CHANGES_RETURN_REVISION
    revision = tables.spaces.by_id[before.id].revision if is_stored_revision else context.revision
    change = SpaceChange(before.id, "", revision, affected, cancelled)
    return Outcome("ok", context.index, position, change)


def check_seat_changes(tables: Tables, command: ChangeSeats) -> Code | None:
    """Return the refusal code if the seat changes are invalid, or None. The space must exist."""
    space_id = command.space_id
    if not _is_valid(tables, command):
        return "malformed"
    seat_ids = set(tables.occupancy.seat_ids(space_id))
    if any(details.seat_id in seat_ids for details in command.added):
        return "seat-exists"
    if not seat_ids.issuperset((*command.deleted, *(details.seat_id for details in command.changed))):
        return "unknown-seat"
    if command.added and len(seat_ids) + len(command.added) - len(command.deleted) > MAX_SEATS_PER_SPACE:
        return "too-many-seats"
    if command.deleted and not deletable_seats(tables, space_id).issuperset(command.deleted):
        return "in-use"
    return None


def affected_by_seats(tables: Tables, command: ChangeSeats, now_ms: int) -> list[Booking]:
    """Return the bookings of the seats that the change retires or makes too small, grouped by seat."""
    seats = (details for details in command.changed if details.retired or rooms.shrinks(tables, details))
    return [booking for details in seats for booking in spaces.affected_by_seat(tables, details, now_ms)]


def deletable_seats(tables: Tables, space_id: str) -> set[str]:
    """Return the ids of a space's seats, active or retired, that were never booked and have no waitlist entries."""
    seats = tables.never_booked.seats_of(space_id)
    queues = tables.waitlist.queues.get(space_id, {}) if seats else {}
    return seats - {waiter.seat_id for queue in queues.values() for waiter in queue}


def is_space_deletable(tables: Tables, space_id: str) -> bool:
    """Return whether the space was never booked and has no waitlist entries or pending rechecks."""
    waitlist = tables.waitlist
    waited_for = space_id in waitlist.queues or space_id in waitlist.rechecks
    return tables.never_booked.has_space(space_id) and not waited_for


@rule(DeleteSpace, admin=True, bulk=True, grows=False)
def delete_space(tables: Tables, context: ApplyContext, envelope: Envelope, command: DeleteSpace) -> Outcome:
    """Delete a space that was never booked."""
    actor = tables.accounts.sessions[envelope.session_id].user_id
    space = tables.spaces.by_id.get(command.space_id)
    if space is None:
        return context.refuse("unknown-space")
    if command.base_revision != space.revision:
        return context.refuse("rules-changed")
    if not is_space_deletable(tables, space.id):
        return context.refuse("in-use")
    position = context.record(SpaceDeleted(space.id, actor, context.now_ms))
    audit.record(tables, context.index, position, actor, "space-deleted", space.id, space.name)
    context.work += len(space.seats) + len(tables.accounts.own_limits) + len(tables.accounts.statuses)
    users.dismiss_staff(tables, context, actor, space.id)
    for limits in list(tables.accounts.own_limits.values()):
        policies = tuple(personal for personal in limits.policies if personal.space_id != space.id)
        if len(policies) < len(limits.policies):
            tables.accounts.put_own_limits(replace(limits, policies=policies))
    for text in [
        mail_text for mail_text in tables.notifications.texts.values() if mail_text.space_id == space.id
    ]:
        tables.notifications.put_text(replace(text, subject="", opening=""))
    keep_zone(tables, space)
    tables.drop_space(space.id)
    return Outcome(
        "ok",
        context.index,
        position,
        SpaceChange(space.id, seat_id="", revision=context.revision, affected=0, cancelled=0),
    )


def _store(tables: Tables, context: ApplyContext, actor: str, before: Space, command: ChangeSeats) -> None:
    """Store the seat changes in a single revision of the space, and emit an event for each seat."""
    upserts = (*command.changed, *command.added)
    labels = tables.spaces.labels_of(before) | {details.seat_id: details.label for details in upserts}
    gone = {*command.deleted, *(details.seat_id for details in upserts if details.retired)}
    seats = tuple(Seat(seat_id, label) for seat_id, label in labels.items() if seat_id not in gone)
    record_losses(tables, context.now_ms, before.id, {details.seat_id for details in command.changed})
    tables.note_new_seats(before.id, (details.seat_id for details in command.added))
    for details in upserts:
        tables.put_seat_details(details)
    tables.put_space(replace(before, seats=seats, revision=context.revision))
    tables.spaces.put_rules(renamed(spaces.rules_of(tables, before.id), command.renaming))
    for seat_id in command.deleted:
        deleted_details = tables.spaces.details_of(before.id, seat_id)
        tables.drop_seat(before.id, seat_id)
        zone = deleted_details.zone if deleted_details else ""
        context.record(SeatDeleted(before.id, seat_id, zone, context.revision, actor, context.now_ms))
    rebase_waiters(tables, context, before)
    pending.announce_names(tables, context, before)
    for details in upserts:
        context.record(SeatRevised(details, context.revision, actor, context.now_ms))


def _is_valid(tables: Tables, command: ChangeSeats) -> bool:
    """Return whether the command is well formed: it changes at least one seat, lists each seat once, and has valid details."""
    upserts = (*command.added, *command.changed)
    count = len(upserts) + len(command.deleted)
    rules = spaces.rules_of(tables, command.space_id)
    return (
        0 < count <= 2 * MAX_SEATS_PER_SPACE
        and len({*command.deleted, *(details.seat_id for details in upserts)}) == count
        and is_renaming_valid(tables, rules, command.renaming)
        and all(
            details.space_id == command.space_id
            and spaces.are_details_valid(details)
            and are_values_valid(rules.seat_fields, details.values)
            and _adds_no_outage(tables, details)
            for details in upserts
        )
    )


def _adds_no_outage(tables: Tables, details: SeatDetails) -> bool:
    existing = tables.spaces.details_of(details.space_id, details.seat_id)
    return set(details.outages) <= set(existing.outages if existing else ())
