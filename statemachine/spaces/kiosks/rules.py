"""The rules of kiosks: a space's staff adds and removes them, and each action is audited."""

from deskraft.statemachine.accounts.audit import rules as audit
from deskraft.statemachine.booking.bookings.placement import missing_place
from deskraft.statemachine.booking.policies import is_administrator, is_staff
from deskraft.statemachine.limits import MAX_ID_CHARS, MAX_KIOSK_NAME_CHARS, MAX_KIOSKS_PER_SPACE
from deskraft.statemachine.outcomes import Outcome
from deskraft.statemachine.protocol import Envelope
from deskraft.statemachine.registry import rule
from deskraft.statemachine.spaces.kiosks.model import AddKiosk, Kiosk, KioskAdded, KioskRemoved, RemoveKiosk
from deskraft.statemachine.store.tables import ApplyContext, Tables

SECRET_HASH_BYTES = 32


@rule(AddKiosk)
def add_kiosk(tables: Tables, context: ApplyContext, envelope: Envelope, command: AddKiosk) -> Outcome:
    """Add a kiosk that shows a space or one of its seats."""
    actor_id = tables.accounts.sessions[envelope.session_id].user_id
    space_id, seat_id = command.space_id, command.seat_id
    if not is_staff(tables, actor_id, space_id) or (
        command.initials and not is_administrator(tables, actor_id)
    ):
        return context.refuse("forbidden")
    if (
        not 0 < len(command.kiosk_id) <= MAX_ID_CHARS
        or len(command.secret_hash) != SECRET_HASH_BYTES
        or len(command.name) > MAX_KIOSK_NAME_CHARS
    ):
        return context.refuse("malformed")
    if (missing := missing_place(tables, space_id, seat_id)) is not None:
        return context.refuse(missing)
    others = tables.spaces.kiosks.get(space_id, {})
    if command.kiosk_id in others or command.secret_hash in tables.spaces.kiosks_by_hash:
        return context.refuse("duplicate-id")
    if len(others) >= MAX_KIOSKS_PER_SPACE:
        return context.refuse("too-many-kiosks")
    kiosk = Kiosk(
        command.kiosk_id,
        space_id,
        seat_id,
        command.name,
        command.initials,
        command.secret_hash,
        context.now_ms,
        context.revision,
    )
    tables.spaces.add_kiosk(kiosk)
    position = context.record(KioskAdded(kiosk.id, space_id, seat_id, actor_id, context.now_ms))
    detail = f"{kiosk.name}, with initials" if kiosk.initials else kiosk.name
    audit.record(tables, context.index, position, actor_id, "kiosk-added", _subject(kiosk), detail)
    return Outcome("ok", context.index, position, kiosk)


@rule(RemoveKiosk, grows=False)
def remove_kiosk(tables: Tables, context: ApplyContext, envelope: Envelope, command: RemoveKiosk) -> Outcome:
    """Remove a kiosk, which revokes its key."""
    actor_id = tables.accounts.sessions[envelope.session_id].user_id
    if not is_staff(tables, actor_id, command.space_id):
        return context.refuse("forbidden")
    kiosk = tables.spaces.drop_kiosk(command.space_id, command.kiosk_id)
    if kiosk is None:
        return Outcome("ok", context.index, len(context.events))
    event = KioskRemoved(kiosk.id, kiosk.space_id, kiosk.seat_id, actor_id, context.now_ms)
    position = context.record(event)
    audit.record(tables, context.index, position, actor_id, "kiosk-removed", _subject(kiosk), kiosk.name)
    return Outcome("ok", context.index, position)


def _subject(kiosk: Kiosk) -> str:
    return f"{kiosk.space_id}/{kiosk.seat_id}" if kiosk.seat_id else kiosk.space_id
