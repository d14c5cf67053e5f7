"""Password recovery by a mailed link or, for an administrator, by an operator code.

To prevent account enumeration, existing and unknown logins both write a Raft log entry and get the same response.
"""

from typing import Annotated

from aiohttp import web
from msgspec import Meta
from msgspec.structs import replace

from deskraft.api.accounts.factors import operator_codes
from deskraft.api.accounts.sessions.routes import names_here
from deskraft.api.auth.login_names import MAX_RAW_CHARACTERS, login_key_of
from deskraft.api.auth.password_hashing import source_of
from deskraft.api.auth.request_context import RequestContext
from deskraft.api.core.problems import ApiError
from deskraft.api.core.routing.bodies import MAX_SECRET_CHARACTERS, Body
from deskraft.api.core.routing.routes import Routes
from deskraft.api.core.transport.responses import empty_response
from deskraft.api.core.uuid7 import uuid7
from deskraft.node.config.derived_secrets import hash_of
from deskraft.statemachine.accounts.addresses import (
    is_after_last_day,
    is_released,
    listed_address,
    opens_by_address,
    paused_address,
)
from deskraft.statemachine.accounts.password_recovery.model import (
    Advice,
    AskReset,
    FinishReset,
    RecoverAdministrator,
)
from deskraft.statemachine.accounts.password_recovery.rules import gets_link, may_have_password
from deskraft.statemachine.delivery.address_consent.rules import network_limit, spent_until_ms
from deskraft.statemachine.limits import RESET_MS
from deskraft.statemachine.state import State
from deskraft.statemachine.versions import SINCE


class AskResetBody(Body, frozen=True):
    """The login or confirmed email address of the account whose password is to be reset."""

    login: Annotated[str, Meta(max_length=MAX_RAW_CHARACTERS)]


class ResetCodeBody(Body, frozen=True):
    """The code from the email."""

    code: Annotated[str, Meta(max_length=MAX_SECRET_CHARACTERS)]


class ResetBody(ResetCodeBody, frozen=True):
    """The code from the email, and the new password."""

    new_password: Annotated[str, Meta(description="8 to 128 characters, not a common one.")]


_EXAMPLE_CODE = "NgOBUy2AbRAPosHxUuNyXo7cWpA1qgTfEd2Kb9RsLmZ"

ROUTES = Routes()


@ROUTES.post(
    "/api/v1/auth/reset",
    "Request a password reset link",
    {202: None},
    access="public",
    body=AskResetBody,
    example={"login": "ada"},
)
async def request_reset(context: RequestContext, body: AskResetBody) -> web.Response:
    """Returns 202 for any login. If the account has a confirmed email address, or was imported with an address and never used,
    a reset link is mailed there, at most five times a day. The link works once, within 30 minutes.

    An address that is paused or in doubt, or that a staff list has only just given, gets an email that says
    what to do, and no link.
    """
    services = context.services
    state = await context.read_state()
    now_ms = services.replica.now_ms()
    network = services.throttle.name_of_client(context.client.address)
    if spent_until_ms(state, network, network_limit(state), now_ms):
        # The network is over its limit. Skip the Raft log, so that a flood of requests writes no entries.
        return empty_response(context.index, status=202)
    reset_id = uuid7(now_ms)
    user_id, advice = _addressee(state, body.login, now_ms)
    command = AskReset(reset_id, hash_of(services.reset_secrets.new(reset_id)), user_id, network, advice)
    outcome = await context.execute(
        command, scope=f"reset:{network}", key=context.idempotency_key(), body=body, session_id=""
    )
    return empty_response(outcome.index, status=202)


def _addressee(state: State, name: str, now_ms: int) -> tuple[str, Advice | None]:
    """Return the id of the user with this address or login, or an empty string, and the advice that replaces the link, if any."""
    address = name.strip().lower()
    has_advice = state.version >= SINCE["Advice"]
    # Look up the email address first, because anyone can register a login that looks like another user's address.
    user = state.user_by_address(address)
    if user is None or not (
        state.notifications.settings[user.id].confirmed or opens_by_address(state, user.id)
    ):
        user = state.user_by_login_key(login_key_of(name))
    # Rules before version 6 would mail the link to a released address.
    user_id = "" if user is None or is_released(state, user.id) else user.id
    if not has_advice or gets_link(state, user_id, now_ms):
        return user_id, None
    if row := state.held_rows.by_address.get(address):
        return user_id, Advice(held_row=row.key)
    notifications = state.notifications
    holder_ids = (*notifications.by_address.get(address, ()), *notifications.by_next_address.get(address, ()))
    for holder_id in holder_ids:
        if paused_address(state, holder_id).lower() == address and may_have_password(state, holder_id):
            return holder_id, Advice(is_for_paused=True)
    advised_ids = [
        holder_id for holder_id in holder_ids if listed_address(state, holder_id).lower() == address
    ]
    if user is not None:
        advised_ids.append(user.id)
    for advised_id in advised_ids:
        if not may_have_password(state, advised_id):
            continue
        if listed_address(state, advised_id):
            return advised_id, Advice()
        if paused_address(state, advised_id):
            return advised_id, Advice(is_for_paused=True)
    return user_id, None


@ROUTES.post(
    "/api/v1/auth/reset/check",
    "Check a reset link",
    {204: None},
    access="public",
    body=ResetCodeBody,
    keyed=False,
    problems=("reset-ended",),
    example={"code": _EXAMPLE_CODE},
)
async def check(context: RequestContext, body: ResetCodeBody) -> web.Response:
    """Refuses a link that is unknown, used or expired, so that nobody chooses a password in vain.

    It changes nothing.
    """
    state = await context.read_state()
    code = body.code.strip()
    pending = state.accounts.resets_by_hash.get(hash_of(code))
    if pending is None:
        _by_operator_code(context, state, code)
    elif pending.asked_at_ms + RESET_MS <= context.services.replica.now_ms() or is_after_last_day(
        state, pending.user_id
    ):
        raise ApiError("reset-ended")
    return empty_response(context.index)


@ROUTES.post(
    "/api/v1/auth/reset/confirm",
    "Set a new password with a reset link",
    {204: None},
    access="public",
    body=ResetBody,
    problems=("reset-ended", "weak-password", "passwords-off", "sso-not-allowed"),
    example={"code": _EXAMPLE_CODE, "new_password": "a longer pass phrase"},
)
async def confirm(context: RequestContext, body: ResetBody) -> web.Response:
    """Sets the password, and revokes the user's sessions, access tokens, calendar feeds, invitations, deputies and push
    subscriptions. Second factors are kept. For an administrator, `code` may also come from `deskraft cluster recovery-code --password`.
    """
    services = context.services
    key = context.idempotency_key()
    secret_hash = hash_of(body.code.strip())
    scope = f"reset:{secret_hash.hex()}"
    # A repeated request gets its stored outcome, whatever the command is.
    command: FinishReset | RecoverAdministrator = FinishReset(secret_hash, "")
    state = await context.read_state()
    if key is None or state.outcome_of(scope, key) is None:
        if (pending := state.accounts.resets_by_hash.get(secret_hash)) is not None:
            user_id = pending.user_id
        else:
            command = _by_operator_code(context, state, body.code.strip())
            user_id = command.user_id
        new_hash = await services.passwords.hash_if_strong(
            body.new_password,
            login=state.accounts.users[user_id].login,
            known_words=names_here(context, state, user_id),
            timeout_seconds=context.remaining_seconds(),
            source=source_of(context.client.address),
            pointer="/new_password",
        )
        command = replace(command, new_hash=new_hash)
    outcome = await context.execute(command, scope=scope, key=key, body=body, session_id="")
    if not outcome.ok:
        raise ApiError(outcome.code)
    return empty_response(outcome.index)


def _by_operator_code(context: RequestContext, state: State, code: str) -> RecoverAdministrator:
    """Return the command that an operator code authorises, without its hash. Raises `ApiError("reset-ended")`."""
    if not code.startswith(operator_codes.PREFIX):
        raise ApiError("reset-ended")
    now_ms = context.services.replica.now_ms()
    for user_id in state.accounts.administrators:
        made_at_ms = operator_codes.made_at_ms(
            context.services.secret,
            login_key=state.accounts.users[user_id].login_key,
            code=code.replace("-", ""),
            now_ms=now_ms,
            purpose=operator_codes.FOR_PASSWORD,
        )
        if made_at_ms is None:
            continue
        if made_at_ms > now_ms:
            raise ApiError(
                "reset-ended",
                "The code was made on a machine whose clock is ahead. Correct that clock, and make a new code.",
            )
        return RecoverAdministrator(user_id, made_at_ms, new_hash="")
    raise ApiError(
        "reset-ended",
        "The code is too old, or was not made with --password, this cluster's secret and an administrator's login.",
    )
