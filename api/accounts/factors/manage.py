"""A user's own factors and recovery codes; for administrators, the factor policy and resetting a user's factors."""

import asyncio
import secrets
from typing import Annotated

from aiohttp import web
from msgspec import Meta

from deskraft.api.accounts.factors import codes, passkeys
from deskraft.api.accounts.factors.login import ProofBody, is_repeated
from deskraft.api.accounts.users.me import confirm_identity, factors_of
from deskraft.api.accounts.users.schemas import GivenPassword
from deskraft.api.auth import tickets
from deskraft.api.auth.handlers import path_id_or_empty, require_admin, submit, submit_no_content
from deskraft.api.auth.request_context import RequestContext
from deskraft.api.core.problems import ApiError
from deskraft.api.core.routing.bodies import Body, EmptyBody
from deskraft.api.core.routing.routes import Routes
from deskraft.api.core.transport.responses import json_response
from deskraft.api.spaces.qr_codes import qr_code
from deskraft.statemachine.accounts.factors.checks import is_required
from deskraft.statemachine.accounts.factors.model import (
    AddFactor,
    Factor,
    FactorKind,
    KeepFactor,
    RemoveFactor,
    RenewRecoveryCodes,
    RequiredOf,
    RequireFactors,
    ResetFactors,
)
from deskraft.statemachine.accounts.users.model import NO_PASSWORD
from deskraft.statemachine.limits import RECOVERY_CODES
from deskraft.wire.factors import FactorPolicyView, FactorSetupView, FactorsView, RecoveryCodesView

SETUP_MS = 15 * 60 * 1000  # How long a factor setup stays valid: enough time to install an authenticator app.


class Setup(tickets.Ticket, frozen=True):
    """A ticket for adding a factor, issued after the session's user has confirmed their identity.

    `random` is the TOTP seed or the passkey challenge.
    """

    session_id: str
    kind: FactorKind
    random: bytes
    factor_id: str


class FactorSetupBody(Body, frozen=True, omit_defaults=True):
    """The kind of second factor to add.

    The first factor needs the password, or a single sign-on within the last five minutes. Further factors need a step-up.
    """

    kind: FactorKind
    password: GivenPassword = ""


class NewFactorBody(ProofBody, frozen=True, kw_only=True):
    """The ticket from the factor setup, with the authenticator app's first code or the new passkey."""

    ticket: Annotated[str, Meta(max_length=500)]
    name: Annotated[str, Meta(max_length=100, pattern=r"\S", examples=["Phone"])]


class FactorPolicyBody(Body, frozen=True):
    """The users who must have a second factor. `staff` includes administrators."""

    required_of: RequiredOf


ROUTES = Routes()


@ROUTES.get("/api/v1/me/factors", "List my second factors", {200: FactorsView}, for_enrolment=True)
async def list_all(context: RequestContext, _: None) -> web.Response:
    state, user = await context.read_user()
    user_factors = state.accounts.factors.get(user.id)
    by_password = (
        user.password_hash != NO_PASSWORD and context.identity().session_id not in state.sso.sessions
    )
    view = FactorsView(
        factors_of(state, user.id),
        recovery_codes_left=len(user_factors.recovery_hashes) if user_factors else 0,
        required=is_required(state, user.id),
        password_needed=user_factors is None and by_password,
        passkey_host=passkeys.host_of(context),
    )
    return json_response(view, context.index)


@ROUTES.post(
    "/api/v1/me/factor-setup",
    "Start adding a second factor",
    {200: FactorSetupView},
    body=FactorSetupBody,
    keyed=False,
    problems=("wrong-password", "too-many-attempts", "fresh-login-needed", "no-passkeys"),
    for_enrolment=True,
    step_up="node",
    example={"kind": "totp", "password": "a long pass phrase"},
)
async def begin(context: RequestContext, body: FactorSetupBody) -> web.Response:
    """Nothing is stored until `POST /api/v1/me/factors` has verified the factor.

    The first factor needs `password`. The ticket is valid for 15 minutes.
    """
    services, identity, state = context.services, context.identity(), await context.read_state()
    user = context.user_of(state, identity)
    user_factors = state.accounts.factors.get(user.id)
    if user_factors is None:
        await confirm_identity(context, body.password, or_fresh=True)
    random = secrets.token_bytes(codes.SEED_BYTES)
    ticket = tickets.write(
        services,
        Setup(
            services.replica.now_ms() + SETUP_MS,
            identity.session_id,
            body.kind,
            random,
            secrets.token_hex(16),
        ),
    )
    if body.kind == "passkey":
        return json_response(
            FactorSetupView(ticket, passkey=passkeys.creation_options(context, user, user_factors, random)),
            context.index,
        )
    address = codes.address_of(random, user.login, services.config.cluster)
    # Bypass the QR code cache, because the URI contains the seed.
    qr = await asyncio.to_thread(qr_code.__wrapped__, address)
    return json_response(FactorSetupView(ticket, codes.secret_text(random), qr), context.index)


@ROUTES.post(
    "/api/v1/me/factors",
    "Add a second factor",
    {200: RecoveryCodesView},
    body=NewFactorBody,
    problems=("ticket-ended", "wrong-factor", "too-many-factors"),
    for_enrolment=True,
    step_up="log",
    example={"ticket": "NgOBUy2AbRAPos", "name": "Phone", "code": "287082"},
)
async def add(context: RequestContext, body: NewFactorBody) -> web.Response:
    """Adding the first factor returns ten recovery codes, and ends the user's other sessions and access tokens."""
    user = context.user_of(await context.read_state(), context.identity())
    factor = (
        Factor(id="", name="", seed=b"", passkey=None)
        if is_repeated(context, user.id)
        else await _verified(context, body)
    )
    return await _with_recovery_codes(context, body, factor)


async def _verified(context: RequestContext, body: NewFactorBody) -> Factor:
    setup, identity = tickets.read(context.services, body.ticket, Setup), context.identity()
    if setup is None or setup.session_id != identity.session_id:
        raise ApiError("ticket-ended")
    if setup.kind == "passkey":
        passkey = await passkeys.created(context, body.passkey or {}, setup.random)
        return Factor(passkeys.id_of(identity.user_id, passkey.credential_id), body.name, b"", passkey)
    strict = context.services.config.web.authentication.strict_totp
    step = codes.step_of(setup.random, body.code, context.services.replica.now_ms(), strict=strict)
    if step is None:
        raise ApiError("wrong-factor")
    return Factor(
        setup.factor_id,
        body.name,
        await codes.sealed_seed(context, identity.user_id, setup.random),
        None,
        step + 1,
    )


@ROUTES.post(
    "/api/v1/me/recovery-codes",
    "Replace my recovery codes",
    {200: RecoveryCodesView},
    body=EmptyBody,
    step_up="log",
)
async def _with_recovery_codes(
    context: RequestContext, body: Body, factor: Factor | None = None
) -> web.Response:
    """Returns new recovery codes; the old codes stop working.

    Adding a factor uses the same handler, which returns codes only if the cluster has stored them.
    """
    state, user_id = await context.read_state(), context.identity().user_id
    previous_factors = state.accounts.factors.get(user_id)
    codes_by_hash = {codes.recovery_hash(code): code for code in codes.recovery_codes(context)}
    if (
        previous_factors
        and not codes_by_hash.keys().isdisjoint(previous_factors.recovery_hashes)
        and not is_repeated(context, user_id)
    ):
        # The idempotency key has expired, and reusing it would derive the old recovery codes again.
        raise ApiError("key-reused")
    hashes = tuple(codes_by_hash)[:RECOVERY_CODES]
    outcome = await submit(
        context, RenewRecoveryCodes(hashes) if factor is None else AddFactor(factor, hashes), body
    )
    user_factors = context.services.replica.state.accounts.factors.get(user_id)
    stored_codes = (
        [codes_by_hash[code_hash] for code_hash in user_factors.recovery_hashes if code_hash in codes_by_hash]
        if user_factors
        else []
    )
    return json_response(RecoveryCodesView(stored_codes), outcome.index)


@ROUTES.delete(
    "/api/v1/me/factors/{factor_id}",
    "Remove a second factor",
    {204: None},
    problems=("factor-not-found", "last-factor"),
    step_up="log",
)
async def remove(context: RequestContext, _: None) -> web.Response:
    """Removing the last factor also deletes the recovery codes."""
    return await submit_no_content(context, RemoveFactor(path_id_or_empty(context, "factor_id")), EmptyBody())


@ROUTES.post(
    "/api/v1/me/factors/{factor_id}/keep",
    "Confirm that a second factor is mine",
    {204: None},
    body=EmptyBody,
    problems=("factor-not-found",),
    step_up="log",
)
async def keep(context: RequestContext, body: EmptyBody) -> web.Response:
    """Clears the factor's `needs_review` flag, so that a passkey can again be used to log in without a password."""
    return await submit_no_content(context, KeepFactor(path_id_or_empty(context, "factor_id")), body)


@ROUTES.get(
    "/api/v1/admin/factor-policy",
    "Get who needs a second factor",
    {200: FactorPolicyView},
    problems=("forbidden",),
)
async def policy(context: RequestContext, _: None) -> web.Response:
    state, _user = await require_admin(context)
    return json_response(FactorPolicyView(next(iter(state.accounts.factor_policy), "nobody")), context.index)


@ROUTES.put(
    "/api/v1/admin/factor-policy",
    "Choose who needs a second factor",
    {204: None},
    body=FactorPolicyBody,
    problems=("forbidden",),
    step_up="log",
    example={"required_of": "admins"},
)
async def set_policy(context: RequestContext, body: FactorPolicyBody) -> web.Response:
    return await submit_no_content(context, RequireFactors(body.required_of), body)


@ROUTES.post(
    "/api/v1/admin/users/{user_id}/reset-factors",
    "Remove all second factors of a user",
    {204: None},
    body=EmptyBody,
    problems=("forbidden", "user-not-found"),
    step_up="log",
)
async def reset(context: RequestContext, body: EmptyBody) -> web.Response:
    """Removes the user's factors, and ends their sessions and access tokens. Administrators cannot reset their own factors."""
    return await submit_no_content(context, ResetFactors(path_id_or_empty(context, "user_id")), body)
