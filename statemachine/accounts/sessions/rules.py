"""The rules of sessions: log-in, refresh and log-out.

Each rule validates before it mutates, so a refusal leaves the tables unchanged. There are two deliberate
exceptions. Reusing an old refresh token ends its session, because the token must have been stolen. And a
wrong second-factor code is counted.
"""

from deskraft.statemachine import gates
from deskraft.statemachine.accounts.factors import checks as factor_checks
from deskraft.statemachine.accounts.sessions.model import (
    CloseSession,
    OpenSession,
    PasswordRehashed,
    RotateSession,
    Session,
    SessionEnd,
    SessionEnded,
    SessionOpened,
    SessionRotated,
)
from deskraft.statemachine.accounts.users.model import User
from deskraft.statemachine.limits import (
    ADMINISTRATOR_SESSION_MS,
    MAX_SESSION_LIFETIME_MS,
    MAX_SESSIONS_PER_USER,
    MAX_TEXT_CHARS,
    ONE_TIME_PASSWORD_MS,
    REFRESH_GRACE_MS,
    SESSION_MS,
)
from deskraft.statemachine.outcomes import Code, Outcome
from deskraft.statemachine.protocol import Envelope
from deskraft.statemachine.registry import rule
from deskraft.statemachine.store.tables import ApplyContext, Tables
from deskraft.statemachine.validation import is_id

MAX_FORGOTTEN_KEYS = 8  # Throttle keys that one log-in may clear; a node sends at most two per key class.


# Allowed when disks are full, because cancelling a booking needs a session.
# MAX_SESSIONS_PER_USER bounds the growth.
@rule(OpenSession, session=False, grows=False, waits_for_upgrade=False)
def open_session(tables: Tables, context: ApplyContext, _envelope: Envelope, command: OpenSession) -> Outcome:
    """Open a session, if the password hash that the node verified is still the user's current hash."""
    if not is_id(command.session_id) or not 0 < command.lifetime_ms <= MAX_SESSION_LIFETIME_MS:
        return context.refuse("malformed")
    if len(command.new_hash) > MAX_TEXT_CHARS or len(command.forget) > MAX_FORGOTTEN_KEYS:
        return context.refuse("malformed")
    user = tables.accounts.users.get(command.user_id)
    if user is None or not command.verified_hash or user.password_hash != command.verified_hash:
        return context.refuse("credentials-changed")
    account_status = tables.accounts.statuses.get(user.id)
    if account_status is not None and account_status.blocked_at_ms:
        return context.refuse("user-blocked")
    if (violation := check_password_login(tables, user)) is not None:
        return context.refuse(violation)
    if (
        account_status is not None
        and account_status.must_change
        and account_status.reset_at_ms + ONE_TIME_PASSWORD_MS <= context.now_ms
    ):
        return context.refuse("one-time-password-ended")
    if command.session_id in tables.accounts.sessions:
        return context.refuse("duplicate-id")
    if violation := factor_checks.admit(tables, context, user.id, command.session_id, command.proof):
        return context.refuse(violation)
    make_room_for_session(tables, context, user.id)
    if command.new_hash and command.new_hash != user.password_hash:
        tables.accounts.put_user(
            User(
                id=user.id,
                login=user.login,
                login_key=user.login_key,
                password_hash=command.new_hash,
                role=user.role,
                created_at_ms=user.created_at_ms,
                revision=context.revision,
                display_name=user.display_name if tables.version >= gates.REHASH_KEEPS_NAME else "",
                admission=user.admission,
            )
        )
        context.record(PasswordRehashed(user.id, context.now_ms))
    for key in command.forget:
        tables.accounts.drop_login_failures(key)
    return begin_session(tables, context, user, command.session_id, command.lifetime_ms)


def check_password_login(tables: Tables, user: User) -> Code | None:
    """Return the error code if the user may not log in with a password, or None.

    Single sign-on can forbid such a log-in, and a service account never has one.
    """
    break_glass_ids = tables.sso.break_glass
    if user.id in tables.accounts.services or (
        break_glass_ids and (user.id not in break_glass_ids or user.role != "admin")
    ):
        return "passwords-off"
    return "sso-not-allowed" if is_deactivated(tables, user.id) else None


def is_deactivated(tables: Tables, user_id: str) -> bool:
    """Return whether an identity provider has reported that the user lacks its required group.

    A removed provider still counts until the user's link to it is deleted.
    """
    return any(identity.deactivated for identity in tables.sso.by_user.get(user_id, {}).values())


def make_room_for_session(tables: Tables, context: ApplyContext, user_id: str) -> None:
    """End the user's oldest sessions until a new session fits within MAX_SESSIONS_PER_USER."""
    tables.expire_access_of(user_id)
    open_ids = tables.accounts.sessions_by_user.get(user_id, [])
    while len(open_ids) >= MAX_SESSIONS_PER_USER:  # `end_session` removes the id from `open_ids`.
        end_session(tables, context, tables.accounts.sessions[open_ids[0]], "displaced")


def begin_session(
    tables: Tables, context: ApplyContext, user: User, session_id: str, lifetime_ms: int
) -> Outcome:
    """Create a session for an authenticated user and return it as the outcome's result."""
    now_ms = context.now_ms
    expires_at_ms = min(now_ms + lifetime_ms, session_end_ms(user, now_ms))
    session = Session(
        id=session_id,
        user_id=user.id,
        generation=0,
        created_at_ms=now_ms,
        rotated_at_ms=now_ms,
        expires_at_ms=expires_at_ms,
        revision=context.revision,
    )
    tables.accounts.add_session(session)
    tables.registration.note_use(user.id)
    position = context.record(SessionOpened(session, now_ms))
    return Outcome("ok", context.index, position, session)


def session_end_ms(user: User, created_at_ms: int) -> int:
    """Return the time beyond which no refresh can extend a session that was created at `created_at_ms`."""
    return created_at_ms + (ADMINISTRATOR_SESSION_MS if user.role == "admin" else SESSION_MS)


@rule(RotateSession, session=False, grows=False, waits_for_upgrade=False)
def rotate_session(
    tables: Tables, context: ApplyContext, _envelope: Envelope, command: RotateSession
) -> Outcome:
    """Rotate a session's refresh token to the next generation. Reuse of an old token ends the session."""
    if not 0 < command.lifetime_ms <= MAX_SESSION_LIFETIME_MS:
        return context.refuse("malformed")
    before = tables.accounts.login(command.target_session_id)
    if (
        before is None
        or tables.is_expired(before.expires_at_ms)
        or not 0 <= command.generation <= before.generation
    ):
        return context.refuse("unauthenticated")
    if (
        command.generation == before.generation - 1
        and context.now_ms - before.rotated_at_ms <= REFRESH_GRACE_MS
    ):
        # Concurrent requests of one client, or a retry after a lost response: both get the same tokens.
        return Outcome("ok", context.index, len(context.events), before)
    if command.generation < before.generation:
        position = end_session(tables, context, before, "refresh-reused")
        return Outcome("refresh-reused", context.index, position)
    end_ms = session_end_ms(tables.accounts.users[before.user_id], before.created_at_ms)
    if (origin := tables.sso.sessions.get(before.id)) is not None:
        end_ms = min(end_ms, origin.ends_at_ms)
    session = Session(
        id=before.id,
        user_id=before.user_id,
        generation=before.generation + 1,
        created_at_ms=before.created_at_ms,
        rotated_at_ms=context.now_ms,
        expires_at_ms=min(context.now_ms + command.lifetime_ms, end_ms),
        revision=context.revision,
    )
    tables.accounts.replace_session(session)
    position = context.record(SessionRotated(session, context.now_ms))
    return Outcome("ok", context.index, position, session)


@rule(
    CloseSession,
    by_token=False,
    step_up=False,
    with_one_time_password=True,
    before_enrolment=True,
    grows=False,
    waits_for_upgrade=False,
)
def close_session(
    tables: Tables, context: ApplyContext, envelope: Envelope, _command: CloseSession
) -> Outcome:
    """End the caller's session. `State` has already validated the session."""
    session = tables.accounts.sessions[envelope.session_id]
    position = end_session(tables, context, session, "logged-out")
    return Outcome("ok", context.index, position, session)


def end_session(tables: Tables, context: ApplyContext, session: Session, reason: SessionEnd) -> int:
    """End a session before it expires, and return the position of the `SessionEnded` event."""
    tables.accounts.drop_session(session)
    return context.record(SessionEnded(session.id, session.user_id, reason, context.now_ms))
