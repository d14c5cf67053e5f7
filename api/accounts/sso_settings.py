"""Administration of single sign-on. Closed to access tokens, because a provider's settings decide who is an administrator."""

from __future__ import annotations

from typing import Annotated

from aiohttp import web
from msgspec import Meta

from deskraft.api.accounts.sso.login import PATH, public_origin
from deskraft.api.auth.handlers import path_id_or_empty, require_admin, submit
from deskraft.api.auth.login_names import canonical_login
from deskraft.api.auth.request_context import RequestContext
from deskraft.api.core.bodies import Body, EmptyBody
from deskraft.api.core.local_time import instant_of_ms
from deskraft.api.core.problems import Refusal, parameter_refusal
from deskraft.api.core.responses import empty_answer, json_answer
from deskraft.api.core.routes import Routes
from deskraft.node.config import oidc
from deskraft.node.config.sealing import seal, unseal
from deskraft.statemachine.accounts.sso.model import AnswerApplicant, UnlinkIdentity
from deskraft.statemachine.accounts.sso_settings.model import (
    FirstLogIn,
    Provider,
    PutProvider,
    RemoveProvider,
    SetBreakGlass,
)
from deskraft.statemachine.limits import MAX_BREAK_GLASS, MAX_GROUPS
from deskraft.wire.sso import ApplicantView, ProviderView, SsoView

Text = Annotated[str, Meta(min_length=1, max_length=200)]


class ProviderBody(Body, frozen=True, omit_defaults=True):
    """All settings of an identity provider."""

    name: Annotated[Text, Meta(description="On its button.")]
    issuer: Text
    client_id: Text
    client_secret: Annotated[
        Annotated[str, Meta(max_length=oidc.MAX_CLIENT_SECRET_CHARACTERS)] | None,
        Meta(description="Null: as before. Empty: a public client."),
    ] = None
    scopes: Annotated[tuple[Text, ...], Meta(max_length=oidc.MAX_SCOPES)] = oidc.DEFAULT_SCOPES
    login_claim: Text = "preferred_username"
    mail_claim: Text = "email"
    groups_claim: Text = "groups"
    admin_group: Annotated[
        str, Meta(max_length=200, description="Its members are administrators, and others are not.")
    ] = ""
    required_group: Annotated[
        str, Meta(max_length=200, description="Whoever is not in it is deactivated.")
    ] = ""
    groups: Annotated[
        dict[str, Text],
        Meta(max_length=MAX_GROUPS, description="By the id of a group here: its name at the provider."),
    ] = {}  # noqa: RUF012 - msgspec copies it
    first_login: FirstLogIn = "by-registration"
    session_hours: Annotated[int, Meta(ge=1, le=oidc.MAX_SESSION_HOURS)] = oidc.DEFAULT_SESSION_HOURS


class BreakGlassBody(Body, frozen=True):
    """The administrators who alone may log in by password; none: everybody may."""

    logins: Annotated[tuple[Text, ...], Meta(max_length=MAX_BREAK_GLASS)]


class AdmitBody(Body, frozen=True, omit_defaults=True):
    """The account that an applicant gets."""

    login: Text
    existing: Annotated[
        bool, Meta(description="Hand over the account that has this login, instead of making one.")
    ] = False


CALLS = Routes()


@CALLS.get("/api/v1/admin/sso", "The settings of single sign-on", {200: SsoView}, problems=("forbidden",))
async def show(context: RequestContext, _: None) -> web.Response:
    state, _user = await require_admin(context)
    applicants = [
        ApplicantView(
            each.id,
            provider,
            subject,
            each.claims.login,
            each.claims.address or None,
            instant_of_ms(each.at_ms),
        )
        for (provider, subject), each in state.sso.applicants.items()
    ]
    named = [
        state.accounts.users[each].login
        for each in state.sso.break_glass
        if each in state.accounts.administrators
    ]
    return json_answer(
        SsoView([_view(context, each) for each in state.sso.providers.values()], named, applicants),
        context.index,
    )


@CALLS.put(
    "/api/v1/admin/sso/providers/{provider}",
    "Add or change an identity provider",
    {200: ProviderView},
    body=ProviderBody,
    problems=("forbidden", "too-many-providers", "issuer-changed", "unknown-group"),
    step_up="log",
    example={"name": "Example", "issuer": "https://id.example.org", "client_id": "deskraft"},
)
async def put(context: RequestContext, body: ProviderBody) -> web.Response:
    """Omitted settings get their defaults, but an omitted secret is kept."""
    state, _user = await require_admin(context)
    provider_id = path_id_or_empty(context, "provider")
    if not oidc.PROVIDER_ID.fullmatch(provider_id):
        raise parameter_refusal("provider", f"must be {oidc.PROVIDER_ID_RULE}")
    if not oidc.ISSUER.fullmatch(body.issuer):
        raise Refusal(
            "invalid-body",
            f"The issuer must be {oidc.ISSUER_RULE}.",
            errors=[("/issuer", f"must be {oidc.ISSUER_RULE}")],
        )
    secret = (
        seal(context.services.secret, body.client_secret.encode(), body.issuer)
        if body.client_secret
        else None
    )
    if body.client_secret is None and provider_id in state.sso.providers:
        secret = state.sso.providers[provider_id].secret
    provider = Provider(
        provider_id, body.name, body.issuer, body.client_id, secret, body.scopes, body.login_claim, body.mail_claim, body.groups_claim,
        body.admin_group, body.required_group, tuple(sorted(body.groups.items())), body.first_login, body.session_hours,
    )  # fmt: skip
    outcome = await submit(context, PutProvider(provider), body)
    return json_answer(_view(context, provider), outcome.index)


@CALLS.delete(
    "/api/v1/admin/sso/providers/{provider}",
    "Remove an identity provider",
    {204: None},
    problems=("forbidden", "provider-not-found", "last-way-in"),
    step_up="log",
)
async def remove(context: RequestContext, _: None) -> web.Response:
    """Its links and sessions end; accounts stay."""
    outcome = await submit(context, RemoveProvider(path_id_or_empty(context, "provider")), EmptyBody())
    return empty_answer(outcome.index)


@CALLS.delete(
    "/api/v1/admin/sso/providers/{provider}/users/{user_id}",
    "Unlink somebody's account",
    {204: None},
    problems=("forbidden", "last-way-in"),
    step_up="log",
)
async def unlink(context: RequestContext, _: None) -> web.Response:
    await require_admin(context)
    command = UnlinkIdentity(path_id_or_empty(context, "user_id"), path_id_or_empty(context, "provider"))
    outcome = await submit(context, command, EmptyBody())
    return empty_answer(outcome.index)


@CALLS.put(
    "/api/v1/admin/sso/break-glass",
    "Switch passwords off or on",
    {204: None},
    body=BreakGlassBody,
    problems=("forbidden", "invalid-login", "user-not-found", "last-way-in"),
    step_up="log",
    example={"logins": []},
)
async def set_break_glass(context: RequestContext, body: BreakGlassBody) -> web.Response:
    """Only the listed administrators can log in by password. An empty list allows everybody."""
    state, _user = await require_admin(context)
    ids = tuple(state.accounts.users_by_login.get(canonical_login(each)[1], "") for each in body.logins)
    if not all(ids):
        raise Refusal("user-not-found")
    outcome = await submit(context, SetBreakGlass(ids), body)
    return empty_answer(outcome.index)


@CALLS.post(
    "/api/v1/admin/sso/applicants/{applicant_id}/approve",
    "Let an applicant in",
    {204: None},
    body=AdmitBody,
    problems=(
        "forbidden",
        "invalid-login",
        "user-not-found",
        "login-taken",
        "identity-taken",
        "too-many-users",
    ),
    step_up="log",
    example={"login": "ada"},
)
async def approve(context: RequestContext, body: AdmitBody) -> web.Response:
    command = AnswerApplicant(
        path_id_or_empty(context, "applicant_id"), True, *canonical_login(body.login), body.existing
    )
    outcome = await submit(context, command, body)
    return empty_answer(outcome.index)


@CALLS.delete(
    "/api/v1/admin/sso/applicants/{applicant_id}",
    "Decline an applicant",
    {204: None},
    problems=("forbidden", "user-not-found"),
    step_up="log",
)
async def decline(context: RequestContext, _: None) -> web.Response:
    command = AnswerApplicant(path_id_or_empty(context, "applicant_id"), False, "", "", False)
    outcome = await submit(context, command, EmptyBody())
    return empty_answer(outcome.index)


def _view(context: RequestContext, it: Provider) -> ProviderView:
    base, groups = f"{public_origin(context)}{PATH}/{it.id}", context.services.replica.state.accounts.groups
    secret = (
        "none"
        if it.secret is None
        else "set"
        if unseal(context.services.secret, it.secret, it.issuer)
        else "lost"
    )
    return ProviderView(
        it.id, it.name, it.issuer, it.client_id, secret, list(it.scopes), it.login_claim, it.mail_claim, it.groups_claim, it.admin_group,
        it.required_group, {each: name for each, name in it.groups if each in groups}, it.first_login, it.session_hours,
        f"{base}/callback", f"{base}/backchannel-logout", f"{base}/frontchannel-logout",
    )  # fmt: skip
