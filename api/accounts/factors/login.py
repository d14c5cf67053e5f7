"""Verification of second factors: as the second step of a log-in, as a passkey-only log-in, or as a step-up within a session."""

import logging
import math
from typing import Annotated, Any

from aiohttp import web
from msgspec import Meta
from msgspec.structs import replace

from deskraft.api.accounts.factors import codes, passkeys
from deskraft.api.accounts.sessions.browser import session_cookie, signed_in
from deskraft.api.accounts.sessions.routes import tokens_response
from deskraft.api.auth import tickets
from deskraft.api.auth.handlers import submit_no_content
from deskraft.api.auth.pending_login import PENDING_MS, PendingLogIn
from deskraft.api.auth.request_context import RequestContext
from deskraft.api.auth.tokens import idle_ms
from deskraft.api.core.problems import ApiError
from deskraft.api.core.routing.bodies import Body, EmptyBody
from deskraft.api.core.routing.routes import Routes
from deskraft.api.core.transport.responses import json_response
from deskraft.api.core.uuid7 import uuid7
from deskraft.statemachine.accounts.factors.checks import is_valid, next_code_ms
from deskraft.statemachine.accounts.factors.model import PasskeyLogIn, StepUp, UserFactors
from deskraft.statemachine.accounts.sessions.model import CloseSession, FactorProof, Session
from deskraft.wire.accounts import PageTokenView, TokensView
from deskraft.wire.factors import FactorOptionsView

# Placeholder proof for a retried request, whose outcome comes from the idempotency table.
NO_PROOF = FactorProof("recovery-code")

audit = logging.getLogger("deskraft.audit")

LogInTicket = Annotated[
    str,
    Meta(
        max_length=32_768,
        description="The ticket from the `factor-needed` error. Omit it to log in with a passkey alone.",
    ),
]


class ProofBody(Body, frozen=True, omit_defaults=True):
    """Proof of a second factor: a one-time code or a passkey response."""

    code: Annotated[
        str, Meta(max_length=64, description="A code from an authenticator app, or a recovery code.")
    ] = ""
    passkey: Annotated[
        dict[str, Any] | None, Meta(description="The browser's PublicKeyCredential as JSON.")
    ] = None


class FactorLogInBody(ProofBody, frozen=True):
    """A one-time code or a passkey response that completes a log-in."""

    ticket: LogInTicket = ""


class FactorOptionsBody(Body, frozen=True, omit_defaults=True):
    """Identifies the pending log-in whose second factors are listed."""

    ticket: LogInTicket = ""


_PROOF_PROBLEMS = ("wrong-factor", "too-many-attempts")
_LOG_IN_PROBLEMS = (
    *_PROOF_PROBLEMS, "ticket-ended", "credentials-changed", "user-blocked", "one-time-password-ended", "passwords-off", "sso-failed",
    "sso-not-allowed", "factor-review-needed",
)  # fmt: skip
ROUTES = Routes()


@ROUTES.post(
    "/api/v1/auth/factor/options",
    "List the factors that a log-in can use",
    {200: FactorOptionsView},
    access="public",
    body=FactorOptionsBody,
    body_optional=True,
    problems=("ticket-ended", "no-passkeys"),
    keyed=False,
    example={"ticket": "NgOBUy2AbRAPos"},
)
async def options(context: RequestContext, body: FactorOptionsBody) -> web.Response:
    state = await context.read_state()
    if not body.ticket and passkeys.host_of(context) is None:
        raise ApiError("no-passkeys")
    return _options(
        context, state.accounts.factors[_pending(context, body.ticket).user_id] if body.ticket else None, ""
    )


@ROUTES.post(
    "/api/v1/auth/factor",
    "Log in with a second factor or a passkey",
    {200: TokensView},
    access="public",
    body=FactorLogInBody,
    problems=_LOG_IN_PROBLEMS,
    example={"ticket": "NgOBUy2AbRAPos", "code": "287082"},
)
async def log_in(context: RequestContext, body: FactorLogInBody) -> web.Response:
    """Send `ticket` with `code` or `passkey`, or send `passkey` alone. `code` is an authenticator app's code or a recovery code."""
    return tokens_response(context, await _open_session(context, body), new_device=True)


@ROUTES.post(
    "/api/v1/auth/browser/factor",
    "Sign in from a page with a second factor or a passkey",
    {200: PageTokenView},
    access="page",
    body=FactorLogInBody,
    problems=("foreign-page", *_LOG_IN_PROBLEMS),
    example={"ticket": "NgOBUy2AbRAPos", "code": "287082"},
)
async def sign_in(context: RequestContext, body: FactorLogInBody) -> web.Response:
    # `session_cookie` rejects requests from pages outside the cluster.
    services, cookie = context.services, session_cookie(context)
    session = await _open_session(context, body)
    if cookie and services.config.web.authentication.strict_step_up:
        previous_session = services.replica.state.session(
            services.browser_cookies.read(cookie) or "", services.replica.now_ms()
        )
        if previous_session is not None and previous_session.id != session.id:
            await context.execute(
                CloseSession(),
                scope=previous_session.user_id,
                key=None,
                body=EmptyBody(),
                session_id=previous_session.id,
            )
    return signed_in(context, session)


@ROUTES.post(
    "/api/v1/auth/step-up/options",
    "List the factors that a step-up can use",
    {200: FactorOptionsView},
    body=EmptyBody,
    keyed=False,
    problems=("fresh-login-needed",),
)
async def step_up_options(context: RequestContext, _: EmptyBody) -> web.Response:
    return _options(context, await _own(context), context.identity().session_id)


@ROUTES.post(
    "/api/v1/auth/step-up",
    "Confirm the session with a second factor",
    {204: None},
    body=ProofBody,
    problems=("fresh-login-needed", "wrong-factor", "too-many-attempts"),
    example={"code": "287082"},
)
async def step_up(context: RequestContext, body: ProofBody) -> web.Response:
    user_factors = await _own(context)
    proof = (
        NO_PROOF
        if is_repeated(context, user_factors.user_id)
        else await _proof(context, user_factors, body, context.identity().session_id)
    )
    return await submit_no_content(context, StepUp(proof), body)


def is_repeated(context: RequestContext, scope: str) -> bool:
    """Return whether an outcome is already stored under the request's idempotency key.

    If so, the first attempt has used up the request's code or challenge.
    """
    key = context.idempotency_key()
    return key is not None and context.services.replica.state.outcome_of(scope, key) is not None


async def _own(context: RequestContext) -> UserFactors:
    state, user = await context.read_user()
    user_factors = state.accounts.factors.get(user.id)
    if context.services.config.web.authentication.strict_step_up:
        raise ApiError("fresh-login-needed", "Log out and in again, then do this within five minutes.")
    if user_factors is None:
        raise ApiError("factor-setup-needed")
    return user_factors


def _options(context: RequestContext, own: UserFactors | None, session_id: str) -> web.Response:
    has_app = own is not None and any(factor.kind == "totp" for factor in own.factors)
    return json_response(
        FactorOptionsView(has_app, passkeys.request_options(context, own, session_id)), context.index
    )


def _pending(context: RequestContext, ticket: str) -> PendingLogIn:
    pending = tickets.read(context.services, ticket, PendingLogIn)
    if pending is None or not pending.holds(context.services.replica.state):
        raise ApiError("ticket-ended")
    return pending


async def _open_session(context: RequestContext, body: FactorLogInBody) -> Session:
    state = await context.read_state()
    pending = _pending(context, body.ticket) if body.ticket else None
    user_factors = state.accounts.factors.get(
        pending.user_id if pending else passkeys.Assertion(body.passkey or {}).user_id
    )
    if user_factors is None:
        raise ApiError("wrong-factor")
    user = state.accounts.users[user_factors.user_id]
    command = pending.command if pending else PasskeyLogIn("", user.id, idle_ms(state, user.id))
    scope = f"login:{user.login_key}"
    proof = (
        NO_PROOF
        if is_repeated(context, scope)
        else await _proof(context, user_factors, body, "", alone=pending is None)
    )
    command = replace(command, session_id=uuid7(context.services.replica.now_ms()), proof=proof)
    outcome = await context.execute(
        command, scope=scope, key=context.idempotency_key(), body=body, session_id=""
    )
    if proof is not NO_PROOF:
        audit.info(
            "event=log-in outcome=%s user=%s address=%s factor=%s",
            outcome.code,
            user.login,
            context.client.address or "-",
            proof.method,
        )
    if not isinstance(outcome.result, Session):
        if outcome.code != "wrong-factor":  # The state machine has already recorded a `wrong-factor` failure.
            context.note_failure("log-in-failed", user.id, outcome.code)
        raise ApiError(outcome.code)
    if outcome.result.created_at_ms + PENDING_MS <= context.services.replica.now_ms():
        # Idempotency keys are stored for a day. A captured request must not be replayable for that long.
        raise ApiError("ticket-ended")
    return outcome.result


async def _proof(
    context: RequestContext, own: UserFactors, body: ProofBody, session_id: str, *, alone: bool = False
) -> FactorProof:
    """Verify the code or passkey and return the proof to put in the command. Raises `ApiError`.

    Only a wrong TOTP code is passed on to the Raft log, so that the failure is counted. Other wrong proofs are rejected here.
    """
    try:
        proof = await _verified(context, own, body, session_id, alone=alone)
    except ApiError as refusal:
        # A failed passkey-only log-in is anonymous, and must not cause a write.
        if refusal.code == "wrong-factor" and not alone:
            context.note_failure(
                "factor-refused", own.user_id, "recovery-code" if body.passkey is None else "passkey"
            )
        raise
    seconds = math.ceil((next_code_ms(own) - context.services.replica.now_ms()) / 1000)
    if proof.method == "totp" and seconds > 0:
        raise ApiError(
            "too-many-attempts",
            "Too many codes were wrong. Wait, or use a passkey or a recovery code.",
            headers={"Retry-After": str(seconds)},
        )
    return proof


async def _verified(
    context: RequestContext, own: UserFactors, body: ProofBody, session_id: str, *, alone: bool
) -> FactorProof:
    if body.passkey is None:
        proof = codes.proof_of(context, own, body.code)
    else:
        proof = await passkeys.proof_of(
            context, own, passkeys.Assertion(body.passkey), session_id, alone=alone
        )
    if proof.method != "totp" and not is_valid(own, proof):
        raise ApiError("wrong-factor")
    return proof
