"""The rules of data keys and of the ring of signing keys. Nodes make and encrypt the keys; the log decides which of them count."""

from __future__ import annotations

from collections.abc import Sequence
from itertools import pairwise

from msgspec.structs import replace

from deskraft.statemachine.accounts.sso.rules import noted
from deskraft.statemachine.cluster.keys.model import (
    AddDataKey,
    DataKey,
    RenewSigningKey,
    RewrapDataKey,
    RotateSigningKey,
    SigningKey,
)
from deskraft.statemachine.limits import (
    MAX_DATA_KEYS,
    MAX_SIGNING_AGE_MS,
    MAX_SIGNING_KEYS,
    MAX_TEXT_CHARS,
    SIGNING_NOTICE_MS,
    SIGNING_OVERLAP_MS,
)
from deskraft.statemachine.outcomes import Outcome
from deskraft.statemachine.protocol import Envelope
from deskraft.statemachine.registry import rule
from deskraft.statemachine.store.tables import ApplyContext, Tables
from deskraft.statemachine.validation import is_id


def signing_at(ring: Sequence[SigningKey], at_ms: int) -> SigningKey | None:
    """The key that signs at that time; None: the secret file does."""
    return next((key for key in reversed(ring) if key.signs_from_ms <= at_ms), None)


def verifying_at(ring: Sequence[SigningKey], at_ms: int) -> list[SigningKey]:
    """The keys whose tokens may be in use at that time or later, oldest first."""
    earlier = (
        key for key, successor in pairwise(ring) if at_ms < successor.signs_from_ms + SIGNING_OVERLAP_MS
    )
    return [*earlier, *ring[-1:]]


# Allowed on full disks, like all commands of keys: a leaked key cannot wait, and their number is bounded.
@rule(AddDataKey, session=False, grows=False)
def add_data_key(tables: Tables, context: ApplyContext, _: Envelope, command: AddDataKey) -> Outcome:
    """Add a data key; of two concurrent ones the first wins. None is ever dropped: something may be encrypted with it."""
    if command.key.id not in tables.data_keys:
        if not is_id(command.key.id) or len(tables.data_keys) >= MAX_DATA_KEYS:
            return context.refuse("malformed")
        tables.data_keys[command.key.id] = command.key
    return Outcome("ok", context.index, len(context.events))


@rule(RewrapDataKey, session=False, grows=False)
def rewrap_data_key(tables: Tables, context: ApplyContext, _: Envelope, command: RewrapDataKey) -> Outcome:
    """Store a rewrapped data key. Emits no event: the key is the same."""
    key_id = command.before.id
    if tables.data_keys.get(key_id) == command.before:
        tables.data_keys[key_id] = DataKey(key_id, command.wrapped)
    return Outcome("ok", context.index, len(context.events))


@rule(RotateSigningKey, admin=True, step_up=True, grows=False)
def rotate_signing_key(
    tables: Tables, context: ApplyContext, envelope: Envelope, command: RotateSigningKey
) -> Outcome:
    """An administrator's rotation holds at once."""
    actor_id = tables.accounts.sessions[envelope.session_id].user_id
    return _append(tables, context, actor_id, command.key, 0, revoke=command.revoke)


@rule(RenewSigningKey, session=False, grows=False)
def renew_signing_key(
    tables: Tables, context: ApplyContext, _: Envelope, command: RenewSigningKey
) -> Outcome:
    """The successor of an old key is published before it signs, so that those who cache the key set know it in time."""
    if not tables.signing_keys or tables.signing_keys[-1].id != command.after_id:
        return Outcome("ok", context.index, len(context.events))
    return _append(
        tables, context, "", command.key, 0 if command.lost else SIGNING_NOTICE_MS, revoke=command.lost
    )


def _append(
    tables: Tables, context: ApplyContext, actor_id: str, key: SigningKey, notice_ms: int, *, revoke: bool
) -> Outcome:
    if (
        not is_id(key.id)
        or any(each.id == key.id for each in tables.signing_keys)
        or len(key.secret) > MAX_TEXT_CHARS
        or not 0 <= key.max_age_ms <= MAX_SIGNING_AGE_MS
    ):
        return context.refuse("malformed")
    now_ms = context.now_ms
    # A key that has not begun to sign never will.
    kept = [each for each in verifying_at(tables.signing_keys, now_ms) if each.signs_from_ms <= now_ms]
    ring = [*([] if revoke else kept), replace(key, signs_from_ms=now_ms + notice_ms)]
    tables.signing_keys = ring[-MAX_SIGNING_KEYS:]
    detail = f"{key.algorithm}, earlier keys revoked" if revoke else key.algorithm
    return noted(tables, context, actor_id, "signing-key-rotated", key.id, detail)
