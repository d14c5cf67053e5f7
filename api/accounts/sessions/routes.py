"""Endpoints for registering, logging in and logging out.

For unauthenticated requests, idempotency keys are scoped to the login (`login:<key of the login>`) or to the
session (`session:<id>`). Tokens are derived from the session in the stored outcome, so a retry gets the same
tokens and no token is stored.
"""

import logging
from contextlib import suppress

from aiohttp import web

from deskraft.api.accounts.sessions.schemas import LoginBody, RefreshBody, RegisterBody, SignInBody
from deskraft.api.auth.handlers import submit_no_content
from deskraft.api.auth.login_names import canonical_login, login_key_of
from deskraft.api.auth.login_throttle import Attempt
from deskraft.api.auth.password_hashing import source_of
from deskraft.api.auth.pending_login import factor_needed
from deskraft.api.auth.proof_of_work import require_proof
from deskraft.api.auth.request_context import RequestContext
from deskraft.api.auth.tokens import ACCESS_SECONDS, idle_ms
from deskraft.api.core.problems import ApiError
from deskraft.api.core.routing.bodies import EmptyBody
from deskraft.api.core.routing.openapi_examples import EXAMPLE_ID
from deskraft.api.core.routing.routes import Routes
from deskraft.api.core.transport.responses import json_response
from deskraft.api.core.uuid7 import uuid7
from deskraft.api.core.views.people import display_name_of
from deskraft.api.core.views.serializers import me_view, user_view
from deskraft.node.config.derived_secrets import hash_of
from deskraft.node.delivery.mail.address_confirmation import is_address
from deskraft.statemachine.accounts.registration.model import RegisterUser
from deskraft.statemachine.accounts.registration.rules import (
    check_registration,
    invited_owner,
    is_counted,
    network_wait_ms,
)
from deskraft.statemachine.accounts.sessions.model import CloseSession, OpenSession, RotateSession, Session
from deskraft.statemachine.accounts.users.model import User
from deskraft.statemachine.cluster.flags import REGISTRATION_SEEDED
from deskraft.statemachine.outcomes import Outcome
from deskraft.statemachine.state import State
from deskraft.wire.accounts import MeView, TokensView, UserView

audit = logging.getLogger("deskraft.audit")

# Tries per log-in: a concurrent log-in may rehash the password between verification and commit.
MAX_LOGIN_ATTEMPTS = 3
LOGIN_PROBLEMS = (
    "wrong-credentials",
    "too-many-attempts",
    "user-blocked",
    "factor-needed",
    "passwords-off",
    "sso-not-allowed",
    "one-time-password-ended",
)


ROUTES = Routes()


@ROUTES.post(
    "/api/v1/auth/register",
    "Register",
    {201: UserView},
    access="public",
    body=RegisterBody,
    problems=(
        "login-taken",
        "email-taken",
        "registration-closed",
        "invitation-needed",
        "invitation-ended",
        "proof-needed",
        "too-many-registrations",
        "invalid-login",
        "weak-password",
        "too-many-users",
        "no-room",
    ),
    example={"login": "grace", "password": "a long pass phrase"},
)
async def register(context: RequestContext, body: RegisterBody) -> web.Response:
    """A login has 3 to 64 characters: letters of one script (Latin or Cyrillic), digits and `. _ @ + -`. Case
    and look-alike letters do not distinguish logins. A password has 8 to 128 characters and must take a
    million guesses by zxcvbn's estimate.

    An invitation that was mailed to the address of an unused imported account opens that account, under the
    chosen login.

    Registration rules are checked before `login-taken`. After `proof-needed`, repeat the request with
    `"proof": "<challenge>:<number>"`, where the proof's SHA-256 starts with `bits` zero bits. A challenge is
    valid for 15 minutes on any node.
    """
    services = context.services
    login, login_key = canonical_login(body.login)
    name = display_name_of(body.display_name)
    scope = f"login:{login_key}"
    key = context.idempotency_key()
    invitation = b"" if body.invitation is None else hash_of(body.invitation.strip())
    state = await context.read_state()
    repeated = key is not None and state.outcome_of(scope, key) is not None
    if not repeated and (violation := check_registration(state, invitation)) is not None:
        raise ApiError(violation)
    if not repeated and _awaits_stricter_rule(context, state):
        raise ApiError("registration-closed")
    network = (
        services.throttle.name_of_network(context.client.address) if is_counted(state, invitation) else ""
    )
    if not repeated and network and (wait_ms := network_wait_ms(state, network, services.replica.now_ms())):
        raise ApiError("too-many-registrations", headers={"Retry-After": str(-(-wait_ms // 1000))})
    if not repeated and not invitation:
        require_proof(context, body.proof, scope)
    if not repeated and state.user_by_login_key(login_key) not in (None, invited_owner(state, invitation)):
        # Reject before the Raft log, so that anonymous clients can use up neither the login's idempotency
        # keys nor hashing time.
        raise ApiError("login-taken")
    mailed = state.registration.find(invitation)
    source = source_of(context.client.address)
    local_names = names_here(context, state, address="" if mailed is None else mailed.address)
    password_hash = await services.passwords.hash_if_strong(
        body.password, login, local_names, context.remaining_seconds(), source
    )
    user_id = uuid7(services.replica.now_ms())
    command = RegisterUser(
        user_id, login, login_key, password_hash, invitation=invitation, network=network, display_name=name
    )
    outcome = await context.execute(command, scope=scope, key=key, body=body, session_id="")
    if not outcome.ok:
        raise ApiError(outcome.code)
    assert isinstance(outcome.result, User)
    return json_response(user_view(outcome.result), outcome.index, status=201)


def _awaits_stricter_rule(context: RequestContext, state: State) -> bool:
    """Return whether cluster.yml restricts registration and the leader has not yet committed that rule."""
    bootstrap = context.services.config.bootstrap
    seed = None if bootstrap is None else bootstrap.registration
    if seed is None or seed.registration == "open":
        return False
    return REGISTRATION_SEEDED not in state.cluster_flags and not state.registration.rules


def names_here(context: RequestContext, state: State, user_id: str = "", address: str = "") -> list[str]:
    """Return the words that make a password easy to guess.

    These are the user's addresses, and the names of the cluster and its spaces.
    """
    settings = state.notifications.settings.get(user_id)
    addresses = filter(None, (address,) if settings is None else (settings.address, settings.next_address))
    return [
        *addresses,
        context.services.config.cluster,
        *(space.name for space in state.spaces.by_id.values()),
    ]


@ROUTES.post(
    "/api/v1/auth/login",
    "Log in",
    {200: TokensView},
    access="public",
    body=LoginBody,
    problems=LOGIN_PROBLEMS,
    example={"login": "grace", "password": "a long pass phrase"},
)
async def log_in(context: RequestContext, body: LoginBody) -> web.Response:
    """Opens a session, which is valid on every node. `login` may also be the user's confirmed or imported
    email address.
    """
    return tokens_response(context, await open_session(context, body, body.device_token), new_device=True)


async def open_session(context: RequestContext, body: SignInBody, device_token: str | None) -> Session:
    """Verify the password and open a session. Raises `ApiError`.

    A name with `@` may be one user's login and another user's email address. Both accounts are tried, each
    under its own throttle, so that neither user can reset the other's failure count. A failed log-in always
    tries both, so its timing and response do not reveal whether either account exists.
    """
    context.idempotency_key()  # Reject an invalid idempotency key before checking the password.
    login_key = login_key_of(body.login)
    address = body.login.strip().lower()
    if not login_key and not is_address(address):
        raise ApiError("wrong-credentials")
    state = await context.read_state()
    # Before bootstrap no user exists, so do not report the first administrator's password as wrong.
    if not state.bootstrapped:
        raise ApiError("not-born")
    by_login = state.user_by_login_key(login_key)
    candidates = [(login_key, by_login)] if login_key else []
    if is_address(address):
        by_address = state.user_by_address(address)
        candidates.append((f"address {address}", None if by_address is by_login else by_address))
    errors: list[ApiError] = []
    existing = [(name, user) for name, user in candidates if user is not None]
    missing = [(name, user) for name, user in candidates if user is None]
    for name, user in [*existing, *missing]:
        has_failed = any(error.code == "wrong-credentials" for error in errors)
        # This check cannot succeed. It only hides that the account does not exist.
        is_decoy = has_failed and user is None
        try:
            return await _try_account(context, body, device_token, name, user, counts_address=not is_decoy)
        except ApiError as error:
            if error.code == "overloaded" and is_decoy:
                break  # After "overloaded" the client would repeat its typo, and each repetition would count.
            if error.code not in ("wrong-credentials", "too-many-attempts"):
                raise
            errors.append(error)
    if any(error.code == "wrong-credentials" for error in errors):
        await context.services.throttle.replicate_failures(
            context.client.address, context.remaining_seconds()
        )
    raise next((error for error in errors if error.code == "too-many-attempts"), errors[0])


async def _try_account(
    context: RequestContext,
    body: SignInBody,
    device_token: str | None,
    name: str,
    known: User | None,
    *,
    counts_address: bool,
) -> Session:
    """Log in as the user `known`, throttled under `name`.

    If `known` is None, fail after the same time as for a wrong password.
    """
    services = context.services
    state = services.replica.state
    now_ms = services.replica.now_ms()
    device = None
    other_name = ""
    if known is not None:
        account_status = state.accounts.statuses.get(known.id)
        strange_before_ms = account_status.strange_before_ms if account_status is not None else 0
        device = services.device_tokens.read(device_token, known.id, now_ms, strange_before_ms)
        settings = state.notifications.settings.get(known.id)
        if settings is not None and settings.address and login_key_of(settings.address) != known.login_key:
            other_name = f"address {settings.address.lower()}" if name == known.login_key else known.login_key
    with await services.throttle.log_in(
        known.login_key if known and device else name,
        context.client.address,
        device,
        context.remaining_seconds(),
        other_name,
        counts_address=counts_address,
    ) as attempt:
        try:
            for _ in range(MAX_LOGIN_ATTEMPTS):
                outcome = await _log_in(context, body, known.login_key if known else "", attempt)
                if outcome.code != "credentials-changed":
                    break
            if outcome.ok:
                attempt.succeeded()
            session = _session_of(outcome)
        except ApiError as refusal:
            _note_log_in(context, known, attempt, refusal.code)
            raise
        _note_log_in(context, known, attempt, "ok")
    return session


def _note_log_in(context: RequestContext, known: User | None, attempt: Attempt, outcome: str) -> None:
    """Log one line per attempt that passed the throttle, which bounds the number of lines.

    Unknown logins are omitted, because people sometimes type their password into the login field.
    """
    if outcome not in ("ok", "factor-needed"):
        context.note_failure("log-in-failed", known.id if known is not None else "", outcome)
    audit.info(
        "event=log-in outcome=%s user=%s address=%s device=%s",
        outcome,
        known.login if known is not None else "-",
        context.client.address or "-",
        "known" if attempt.of_known_device else "new",
    )


async def _log_in(context: RequestContext, body: SignInBody, login_key: str, attempt: Attempt) -> Outcome:
    """Verify the password and submit the command that opens a session.

    Raises `ApiError("wrong-credentials")`.
    """
    services = context.services
    source = source_of(context.client.address, known=attempt.of_known_device)
    user = (await context.read_state()).user_by_login_key(login_key)
    stored_hash = user.password_hash if user else None
    is_correct = await services.passwords.verify(
        body.password, stored_hash, context.remaining_seconds(), source
    )
    if user is None or not is_correct or attempt.is_early:
        attempt.failed()
        raise ApiError("wrong-credentials")
    new_hash = ""
    if services.passwords.is_outdated(user.password_hash):
        # A busy node leaves the new hash to a later log-in, and keeps half of the time for the write.
        with suppress(ApiError):
            new_hash = await services.passwords.hash(body.password, context.remaining_seconds() / 2, source)
    session_id = uuid7(services.replica.now_ms())
    lifetime_ms = idle_ms(services.replica.state, user.id)
    command = OpenSession(
        session_id=session_id,
        user_id=user.id,
        verified_hash=user.password_hash,
        new_hash=new_hash,
        lifetime_ms=lifetime_ms,
        forget=attempt.keys_to_clear(),
    )
    outcome = await context.execute(
        command, scope=f"login:{login_key}", key=context.idempotency_key(), body=body, session_id=""
    )
    # A replayed success may predate the user's first factor, and would return the session that added the
    # factor. So require the factor in that case too.
    if outcome.code == "factor-needed" or (outcome.ok and user.id in services.replica.state.accounts.factors):
        attempt.succeeded()
        raise factor_needed(services, user.id, command)
    return outcome


@ROUTES.post(
    "/api/v1/auth/refresh",
    "Exchange a refresh token",
    {200: TokensView},
    access="public",
    body=RefreshBody,
    problems=("refresh-invalid", "refresh-reused", "unauthenticated"),
    example={"refresh_token": f"{EXAMPLE_ID}.0.HxUuNyXo7cWpA1qgTfEd2Kb9RsLmZv5J"},
)
async def refresh(context: RequestContext, body: RefreshBody) -> web.Response:
    """Returns a new access token and a new refresh token."""
    session_id, generation = context.services.refresh_tokens.read(body.refresh_token)
    state = context.services.replica.state
    session = state.accounts.sessions.get(session_id)
    lifetime_ms = idle_ms(state, session.user_id if session is not None else "")
    outcome = await context.execute(
        RotateSession(session_id, generation, lifetime_ms),
        scope=f"session:{session_id}",
        key=context.idempotency_key(),
        body=body,
        session_id="",
    )
    return tokens_response(context, _session_of(outcome))


@ROUTES.post(
    "/api/v1/auth/logout",
    "Log out",
    {204: None},
    body=EmptyBody,
    with_one_time_password=True,
)
async def log_out(context: RequestContext, body: EmptyBody) -> web.Response:
    """Ends the session on every node at once."""
    return await submit_no_content(context, CloseSession(), body)


@ROUTES.get("/api/v1/me", "Get the current user", {200: MeView}, with_one_time_password=True)
async def me(context: RequestContext, _: None) -> web.Response:
    state, user = await context.read_user()
    return json_response(me_view(state, user), context.index)


def _session_of(outcome: Outcome) -> Session:
    if not outcome.ok:
        raise ApiError(outcome.code)
    assert isinstance(outcome.result, Session)
    return outcome.result


def tokens_response(context: RequestContext, session: Session, *, new_device: bool = False) -> web.Response:
    """Return a response with the session's access and refresh tokens.

    With `new_device`, the response also has a device token.
    """
    services = context.services
    view = TokensView(
        access_token=services.access_tokens.issue(session),
        token_type="Bearer",  # noqa: S106 - the name of a scheme (RFC 6750), not a secret
        expires_in=ACCESS_SECONDS,
        refresh_token=services.refresh_tokens.issue(session),
        device_token=services.device_tokens.issue(session.user_id, session.id) if new_device else "",
    )
    return json_response(view, context.index)
