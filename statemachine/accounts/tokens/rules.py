"""The rules of access tokens: users create tokens for API clients, set their scopes and revoke them.

**A token is not a log-in.** It cannot be refreshed, does not count as a session, and cannot run session-only commands
(`by_token=False`). So a leaked token cannot create tokens or change the password or address. The node checks scopes, because
they depend on the API call.

**Revocation is immediate on all nodes**, as for sessions, because tokens are validated against the state. A token ends when it
expires or is revoked, and on every event that logs a user out everywhere: a block, a password change or reset, "log out
everywhere", account erasure.

**Attribution.** The audit log (`AuditRecord.token`) and the event feed (`TokenActed`) both record which token was used for an action.
"""

from msgspec import structs

from deskraft.statemachine import gates
from deskraft.statemachine.accounts.audit import rules as audit
from deskraft.statemachine.accounts.tokens.model import (
    AccessToken,
    MakeToken,
    NoteTokenUse,
    RevokeToken,
    TokenActed,
    TokenMade,
    TokenRevoked,
)
from deskraft.statemachine.limits import (
    MAX_ID_CHARS,
    MAX_TOKEN_MS,
    MAX_TOKEN_SCOPES,
    MAX_TOKEN_SPACES,
    MAX_TOKENS,
    MAX_TOKENS_PER_USER,
    TOKEN_USE_NOTED_MS,
)
from deskraft.statemachine.outcomes import Code, Outcome
from deskraft.statemachine.protocol import Envelope
from deskraft.statemachine.registry import rule
from deskraft.statemachine.store.tables import ApplyContext, Tables
from deskraft.statemachine.validation import is_id, is_text

SECRET_HASH_BYTES = 32


def record_use(context: ApplyContext, envelope: Envelope, first: int) -> None:
    """Emit a `TokenActed` event that attributes the command's events, from position `first` on, to the access token."""
    if (last := len(context.events) - 1) >= first:
        context.record(
            TokenActed(envelope.scope, envelope.session_id, context.index, first, last, context.now_ms)
        )


@rule(MakeToken, by_token=False, step_up=True, waits_for_upgrade=True)
def make_token(tables: Tables, context: ApplyContext, envelope: Envelope, command: MakeToken) -> Outcome:
    """Create an access token for the session's user or for a service account."""
    accounts = tables.accounts
    actor_id = accounts.sessions[envelope.session_id].user_id
    user_id = command.service_id or actor_id
    if (violation := _check_token_access(tables, actor_id, command.service_id)) is not None:
        return context.refuse(violation)
    if (
        not is_id(command.token_id)
        or command.token_id in accounts.tokens
        or not is_text(command.name)
        or len(command.secret_hash) != SECRET_HASH_BYTES
        or command.secret_hash in accounts.tokens_by_hash
        or not 0 < len(command.scopes) <= MAX_TOKEN_SCOPES
        or not all(0 < len(scope) <= MAX_ID_CHARS for scope in command.scopes)
        or not 0 < command.lifetime_ms <= MAX_TOKEN_MS
        or len(command.space_ids) > MAX_TOKEN_SPACES
    ):
        return context.refuse("malformed")
    if any(space_id not in tables.spaces.by_id for space_id in command.space_ids):
        return context.refuse("unknown-space")
    if (account_status := accounts.statuses.get(user_id)) is not None and account_status.blocked_at_ms:
        return context.refuse("person-blocked")
    tables.expire_access_of(user_id)
    if (
        len(accounts.tokens_by_user.get(user_id, ())) >= MAX_TOKENS_PER_USER
        or len(accounts.tokens) >= MAX_TOKENS
    ):
        return context.refuse("too-many-tokens")
    token = AccessToken(
        command.token_id,
        user_id,
        command.name,
        command.secret_hash,
        command.scopes,
        context.now_ms,
        context.now_ms + command.lifetime_ms,
        0,
        context.revision,
        command.space_ids,
        actor_id if command.service_id and tables.version >= gates.SECRETS_HAVE_MAKERS else "",
    )
    accounts.put_token(token)
    position = context.record(TokenMade(user_id, token.id, context.now_ms))
    if command.service_id:
        detail = " ".join((token.id, *token.scopes, *token.space_ids))
        audit.record(tables, context.index, position, actor_id, "service-token-made", user_id, detail)
    return Outcome("ok", context.index, position, token)


@rule(RevokeToken, by_token=False, step_up=False, grows=False, waits_for_upgrade=True)
def revoke_token(tables: Tables, context: ApplyContext, envelope: Envelope, command: RevokeToken) -> Outcome:
    """Revoke one of the caller's access tokens, or a token of a service account."""
    actor_id = tables.accounts.sessions[envelope.session_id].user_id
    if (violation := _check_token_access(tables, actor_id, command.service_id)) is not None:
        return context.refuse(violation)
    token = tables.accounts.tokens.get(command.token_id)
    if (
        token is None
        or token.user_id != (command.service_id or actor_id)
        or tables.is_expired(token.expires_at_ms)
    ):
        return context.refuse("token-not-found")
    position = _revoke(tables, context, token)
    if command.service_id:
        audit.record(
            tables, context.index, position, actor_id, "service-token-revoked", token.user_id, token.id
        )
    return Outcome("ok", context.index, position)


def _check_token_access(tables: Tables, actor_id: str, service_id: str) -> Code | None:
    """Return the error code if the actor may not manage the tokens of `service_id`; otherwise None.

    An empty `service_id` means the actor's own tokens. Only administrators manage a service account's tokens.
    """
    if not service_id:
        return None
    if actor_id not in tables.accounts.administrators:
        return "forbidden"
    return None if service_id in tables.accounts.services else "user-not-found"


def revoke_all(tables: Tables, context: ApplyContext, user_id: str) -> None:
    """Revoke all access tokens of a user."""
    for token_id in tuple(tables.accounts.tokens_by_user.get(user_id, ())):
        _revoke(tables, context, tables.accounts.tokens[token_id])


@rule(NoteTokenUse, session=False, grows=False, waits_for_upgrade=True)
def note_token_use(
    tables: Tables, context: ApplyContext, _envelope: Envelope, command: NoteTokenUse
) -> Outcome:
    """Record that a token was used. Emits no event."""
    token = tables.accounts.tokens.get(command.token_id)
    if token is not None and context.now_ms - token.used_at_ms >= TOKEN_USE_NOTED_MS:
        tables.accounts.put_token(structs.replace(token, used_at_ms=context.now_ms))
    return Outcome("ok", context.index, len(context.events))


def _revoke(tables: Tables, context: ApplyContext, token: AccessToken) -> int:
    tables.accounts.drop_token(token.id)
    return context.record(TokenRevoked(token.user_id, token.id, context.now_ms))
