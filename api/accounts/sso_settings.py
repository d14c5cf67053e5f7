"""Administration of single sign-on. Closed to access tokens, because a provider's settings decide who is an administrator."""

import asyncio
from typing import Annotated

from aiohttp import web
from msgspec import Meta, convert
from msgspec.structs import asdict

from deskraft.api.accounts.sso.applicants import applicant_view, chosen_account
from deskraft.api.accounts.sso.login import PATH
from deskraft.api.accounts.sso.redirects import public_url
from deskraft.api.accounts.sso.relying_party import (
    AccessDeniedError,
    ProviderDownError,
    RelyingParty,
    SsoError,
)
from deskraft.api.accounts.sso.verification import reason_of
from deskraft.api.auth.handlers import (
    path_id_or_empty,
    require_admin,
    submit,
    submit_no_content,
    submit_resolved,
)
from deskraft.api.auth.login_names import canonical_login, login_key_of
from deskraft.api.auth.person_lookup import person_named
from deskraft.api.auth.request_context import RequestContext
from deskraft.api.core.problems import ApiError, parameter_error
from deskraft.api.core.routing.bodies import Body, EmptyBody
from deskraft.api.core.routing.routes import Routes
from deskraft.api.core.transport.responses import empty_response, json_response
from deskraft.node.config import oidc
from deskraft.node.config.oidc_presets import DEFAULT_SCOPES, PRESETS
from deskraft.node.config.sealing import seal, unseal
from deskraft.node.delivery.mail.address_confirmation import is_address
from deskraft.statemachine.accounts.sso.model import AnswerApplicant, UnlinkIdentity
from deskraft.statemachine.accounts.sso_settings.model import (
    FirstLogIn,
    Provider,
    PutProvider,
    RemoveProvider,
    SetBreakGlass,
)
from deskraft.statemachine.limits import MAX_BREAK_GLASS, MAX_GROUPS, MAX_MAIL_DOMAINS
from deskraft.statemachine.state import State
from deskraft.statemachine.versions import SINCE
from deskraft.wire.sso import (
    PresetView,
    ProviderView,
    SavedProviderView,
    SsoView,
)

# Fraction of the request's remaining time for checking an issuer. Clients allow no extra time for saving a provider.
CHECK_SHARE = 0.6

Text = Annotated[str, Meta(min_length=1, max_length=200)]


class ProviderBody(Body, frozen=True, omit_defaults=True):
    """All settings of an identity provider."""

    name: Annotated[Text, Meta(description="The label of the provider's sign-in button.")]
    issuer: Text
    client_id: Text
    client_secret: Annotated[
        Annotated[str, Meta(max_length=oidc.MAX_CLIENT_SECRET_CHARACTERS)] | None,
        Meta(description="Null keeps the current value. Empty for a public client."),
    ] = None
    scopes: Annotated[tuple[Text, ...], Meta(max_length=oidc.MAX_SCOPES)] = DEFAULT_SCOPES
    login_claim: Text = "preferred_username"
    mail_claim: Text = "email"
    groups_claim: Text = "groups"
    admin_group: Annotated[
        str,
        Meta(
            max_length=200,
            description="The provider's group whose members are administrators; other users are not.",
        ),
    ] = ""
    required_group: Annotated[
        str,
        Meta(max_length=200, description="Users who are not in this group of the provider are deactivated."),
    ] = ""
    groups: Annotated[
        dict[str, Text],
        Meta(
            max_length=MAX_GROUPS, description="Maps the id of a Deskraft group to its name at the provider."
        ),
    ] = {}  # noqa: RUF012 - msgspec copies the default value
    first_login: FirstLogIn = "by-registration"
    session_hours: Annotated[int, Meta(ge=1, le=oidc.MAX_SESSION_HOURS)] = oidc.DEFAULT_SESSION_HOURS
    verified_claim: Annotated[
        Annotated[str, Meta(max_length=200)] | None,
        Meta(
            description="The claim that marks the address as verified. Empty: `mail_claim` with `_verified`. Null keeps the current value."
        ),
    ] = None
    trusted_domains: Annotated[
        Annotated[tuple[Annotated[str, Meta(max_length=253)], ...], Meta(max_length=MAX_MAIL_DOMAINS)] | None,
        Meta(
            description="Addresses in these domains count as verified, and with that claim open imported accounts. Null keeps the current value."
        ),
    ] = None
    is_new: Annotated[
        bool, Meta(description="Only add a provider: refuse the request if the id is taken.")
    ] = False


class BreakGlassBody(Body, frozen=True):
    """The only administrators who may log in by password. If the list is empty, all users may."""

    logins: Annotated[tuple[Text, ...], Meta(max_length=MAX_BREAK_GLASS)]


class AdmitBody(Body, frozen=True, omit_defaults=True):
    """The account to create or link for an approved single sign-on applicant."""

    login: Annotated[
        Text | None,
        Meta(
            description="Omit it to link the preselected account, or the unused imported one that has the address."
        ),
    ] = None
    existing: Annotated[
        bool | None,
        Meta(
            description="True links the existing account with this login, and false creates one. "
            "It is needed with `login` if an `account` was found for the applicant."
        ),
    ] = None


ROUTES = Routes()


@ROUTES.get("/api/v1/admin/sso", "Get the single sign-on settings", {200: SsoView}, problems=("forbidden",))
async def show(context: RequestContext, _: None) -> web.Response:
    state, _user = await require_admin(context)
    applicants = [applicant_view(state, applicant) for applicant in state.sso.applicants.values()]
    break_glass_logins = [
        state.accounts.users[user_id].login
        for user_id in state.sso.break_glass
        if user_id in state.accounts.administrators
    ]
    providers = [_view(context, identity_provider) for identity_provider in state.sso.providers.values()]
    presets = [convert({"id": name, **preset._asdict()}, PresetView) for name, preset in PRESETS.items()]
    return json_response(SsoView(providers, break_glass_logins, applicants, presets), context.index)


@ROUTES.put(
    "/api/v1/admin/sso/providers/{provider}",
    "Add or change an identity provider",
    {200: SavedProviderView},
    body=ProviderBody,
    problems=("forbidden", "too-many-providers", "issuer-changed", "provider-id-taken", "unknown-group"),
    step_up="log",
    example={"name": "Example", "issuer": "https://id.example.org", "client_id": "deskraft"},
)
async def put(context: RequestContext, body: ProviderBody) -> web.Response:
    """Omitted settings get their defaults, except the client secret, `verified_claim` and `trusted_domains`, which keep their values.

    A new provider is rejected if its issuer has no discovery document, or if that document names another issuer. If the issuer
    does not respond within about a second, the provider is saved with a `warning`.
    """
    state, _user = await require_admin(context)
    provider_id = path_id_or_empty(context, "provider")
    if not oidc.PROVIDER_ID.fullmatch(provider_id):
        raise parameter_error("provider", f"must be {oidc.PROVIDER_ID_RULE}")
    if not oidc.ISSUER.fullmatch(body.issuer):
        raise ApiError(
            "invalid-body",
            f"The issuer must be {oidc.ISSUER_RULE}.",
            errors=[("/issuer", f"must be {oidc.ISSUER_RULE}")],
        )
    secret = (
        seal(context.services.secret, body.client_secret.encode(), body.issuer)
        if body.client_secret
        else None
    )
    existing = state.sso.providers.get(provider_id)
    if body.is_new and existing is not None and await context.stored_outcome(body) is None:
        raise ApiError("provider-id-taken")
    if body.client_secret is None and existing is not None:
        secret = existing.secret
    verified_claim, domains = (existing.verified_claim, existing.trusted_domains) if existing else ("", ())
    provider = Provider(
        provider_id, body.name, body.issuer, body.client_id, secret, body.scopes, body.login_claim, body.mail_claim, body.groups_claim,
        body.admin_group, body.required_group, tuple(sorted(body.groups.items())), body.first_login, body.session_hours,
        verified_claim if body.verified_claim is None else body.verified_claim,
        domains if body.trusted_domains is None else _domains(body.trusted_domains),
    )  # fmt: skip
    warning = None
    # Skip the check for a changed issuer, which the state machine rejects.
    if existing is None or existing.issuer == body.issuer:
        warning = await _check_issuer(context, body.issuer, is_new=existing is None)
    is_new = body.is_new and state.version >= SINCE["PutProvider.is_new"]
    outcome = await submit(context, PutProvider(provider, is_new), body)
    return json_response(
        SavedProviderView(**asdict(_view(context, provider)), warning=warning), outcome.index
    )


async def _check_issuer(context: RequestContext, issuer: str, *, is_new: bool) -> str | None:
    """Check the issuer's discovery document, and return a warning or None.

    An invalid issuer raises `ApiError` only for a new provider, so that an existing provider can always be edited.
    """
    try:
        async with asyncio.timeout(context.remaining_seconds() * CHECK_SHARE):
            await context.services.features[RelyingParty].discover(issuer)
    except (ProviderDownError, AccessDeniedError, TimeoutError) as error:
        return f"The issuer could not be checked: {reason_of(error)}"
    except SsoError as error:
        reason = reason_of(error)
        if "{tenantid}" in reason:
            reason += "; use the address with your tenant's ID, not `common` or `organizations`"
        if is_new:
            raise ApiError(
                "invalid-body", f"The issuer is wrong: {reason}", errors=[("/issuer", reason)]
            ) from None
        return f"The issuer is wrong: {reason}"
    return None


def _domains(given: tuple[str, ...]) -> tuple[str, ...]:
    domains = [domain.lower().removeprefix("@") for domain in given]
    errors = [
        (f"/trusted_domains/{position}", "must be a domain such as example.org")
        for position, domain in enumerate(domains)
        if not is_address(f"a@{domain}")
    ]
    if errors:
        raise ApiError("invalid-body", errors=errors)
    return tuple(dict.fromkeys(domains))


@ROUTES.delete(
    "/api/v1/admin/sso/providers/{provider}",
    "Remove an identity provider",
    {204: None},
    problems=("forbidden", "provider-not-found", "last-way-in"),
    step_up="log",
)
async def remove(context: RequestContext, _: None) -> web.Response:
    """Removes the provider's account links and ends the sessions opened through it. The accounts are kept."""
    return await submit_no_content(
        context, RemoveProvider(path_id_or_empty(context, "provider")), EmptyBody()
    )


@ROUTES.delete(
    "/api/v1/admin/sso/providers/{provider}/users/{user_id}",
    "Unlink a user's account from an identity provider",
    {204: None},
    problems=("forbidden", "last-way-in"),
    step_up="log",
)
async def unlink(context: RequestContext, _: None) -> web.Response:
    await require_admin(context)
    command = UnlinkIdentity(path_id_or_empty(context, "user_id"), path_id_or_empty(context, "provider"))
    return await submit_no_content(context, command, EmptyBody())


@ROUTES.put(
    "/api/v1/admin/sso/break-glass",
    "Switch passwords off or on",
    {204: None},
    body=BreakGlassBody,
    problems=("forbidden", "invalid-login", "user-not-found", "ambiguous-person", "last-way-in"),
    step_up="log",
    example={"logins": []},
)
async def set_break_glass(context: RequestContext, body: BreakGlassBody) -> web.Response:
    """Only the administrators listed by login, email address or full name can log in by password. An empty list allows all users."""
    state, _user = await require_admin(context)
    ids = []
    for text in body.logins:
        user = state.user_by_login_key(login_key_of(text)) or person_named(state, text)
        if user is None:
            raise ApiError("user-not-found" if login_key_of(text) else "invalid-login")
        ids.append(user.id)
    return await submit_no_content(context, SetBreakGlass(tuple(ids)), body)


@ROUTES.post(
    "/api/v1/admin/sso/applicants/{applicant_id}/approve",
    "Approve an applicant",
    {204: None},
    body=AdmitBody,
    problems=(
        "forbidden",
        "invalid-login",
        "user-not-found",
        "ambiguous-person",
        "login-taken",
        "identity-taken",
        "too-many-users",
    ),
    step_up="log",
    example={"login": "ada"},
)
async def approve(context: RequestContext, body: AdmitBody) -> web.Response:
    applicant_id = path_id_or_empty(context, "applicant_id")
    await require_admin(context)

    def build_command(state: State) -> AnswerApplicant:
        login, existing = chosen_account(state, applicant_id, body.login, body.existing)
        return AnswerApplicant(applicant_id, True, *canonical_login(login), existing)

    outcome = await submit_resolved(context, body, build_command, "user-not-found")
    return empty_response(outcome.index)


@ROUTES.delete(
    "/api/v1/admin/sso/applicants/{applicant_id}",
    "Decline an applicant",
    {204: None},
    problems=("forbidden", "user-not-found"),
    step_up="log",
)
async def decline(context: RequestContext, _: None) -> web.Response:
    command = AnswerApplicant(
        applicant_id=path_id_or_empty(context, "applicant_id"),
        approved=False,
        login="",
        login_key="",
        existing=False,
    )
    return await submit_no_content(context, command, EmptyBody())


def _view(context: RequestContext, it: Provider) -> ProviderView:
    base, groups = f"{public_url(context)}{PATH}/{it.id}", context.services.replica.state.accounts.groups
    secret = (
        "none"
        if it.secret is None
        else "set"
        if unseal(context.services.secret, it.secret, it.issuer)
        else "lost"
    )
    return ProviderView(
        it.id, it.name, it.issuer, it.client_id, secret, list(it.scopes), it.login_claim, it.mail_claim, it.groups_claim, it.admin_group,
        it.required_group, {group_id: name for group_id, name in it.groups if group_id in groups}, it.first_login, it.session_hours,
        f"{base}/callback", f"{base}/backchannel-logout", f"{base}/frontchannel-logout", it.verified_claim, list(it.trusted_domains),
    )  # fmt: skip
