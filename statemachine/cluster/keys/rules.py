"""The rules of data keys and of the signing key ring. Nodes generate and encrypt the keys; log order decides which keys take effect."""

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
    """Return the key that signs tokens at `at_ms`, or None if tokens are signed with the secret file's key."""
    return next((key for key in reversed(ring) if key.signs_from_ms <= at_ms), None)


def verifying_at(ring: Sequence[SigningKey], at_ms: int) -> list[SigningKey]:
    """Return the keys needed to verify tokens at `at_ms` or later, oldest first."""
    earlier = (
        key for key, successor in pairwise(ring) if at_ms < successor.signs_from_ms + SIGNING_OVERLAP_MS
    )
    return [*earlier, *ring[-1:]]


# Allowed when disks are full, like all key commands: replacing a leaked key is urgent, and the number of keys is bounded.
@rule(AddDataKey, session=False, grows=False)
def add_data_key(tables: Tables, context: ApplyContext, _: Envelope, command: AddDataKey) -> Outcome:
    """Add a data key; if two commands have the same id, the first wins. Keys are never deleted, since stored data may depend on them."""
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
    """Rotate the signing key at an administrator's request. The new key signs immediately."""
    actor_id = tables.accounts.sessions[envelope.session_id].user_id
    return _append(tables, context, actor_id, command.key, 0, revoke=command.revoke)


@rule(RenewSigningKey, session=False, grows=False)
def renew_signing_key(
    tables: Tables, context: ApplyContext, _: Envelope, command: RenewSigningKey
) -> Outcome:
    """Rotate an old or lost signing key.

    An old key's successor is published SIGNING_NOTICE_MS before it signs, so that clients which cache the key set fetch it in time.
    """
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
        or any(existing.id == key.id for existing in tables.signing_keys)
        or len(key.secret) > MAX_TEXT_CHARS
        or not 0 <= key.max_age_ms <= MAX_SIGNING_AGE_MS
    ):
        return context.refuse("malformed")
    now_ms = context.now_ms
    # Discard any key that was published but has not started signing yet.
    retained = [
        existing for existing in verifying_at(tables.signing_keys, now_ms) if existing.signs_from_ms <= now_ms
    ]
    ring = [*([] if revoke else retained), replace(key, signs_from_ms=now_ms + notice_ms)]
    tables.signing_keys = ring[-MAX_SIGNING_KEYS:]
    detail = f"{key.algorithm}, earlier keys revoked" if revoke else key.algorithm
    return noted(tables, context, actor_id, "signing-key-rotated", key.id, detail)
