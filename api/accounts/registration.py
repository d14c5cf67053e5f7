"""Invitations to register: sent by administrators, or requested by mail where registration requires an email address.

The response to a request does not depend on its outcome, so it does not reveal who has an account or has opted out of mails.
The only outcome reported is that the address may not register, because the requester could not otherwise correct that.
"""

from typing import Annotated

from aiohttp import web
from msgspec import Meta

from deskraft.api.accounts.factors.passkeys import host_of
from deskraft.api.accounts.sso.upkeep import seeded_state
from deskraft.api.auth.handlers import require_admin, submit, submit_no_content
from deskraft.api.auth.proof_of_work import ProvenBody, require_proof
from deskraft.api.auth.request_context import RequestContext
from deskraft.api.auth.secret_visibility import is_stepped_up
from deskraft.api.core.json_encoding import pre_encoded
from deskraft.api.core.local_time import instant_of_ms
from deskraft.api.core.problems import ApiError, body_error
from deskraft.api.core.routing.bodies import Body, EmptyBody, Name
from deskraft.api.core.routing.routes import Routes
from deskraft.api.core.transport.pacing import paced
from deskraft.api.core.transport.responses import empty_response, json_response
from deskraft.api.core.uuid7 import uuid7
from deskraft.api.core.views.people import DisplayName, display_name_of
from deskraft.api.core.views.serializers import group_names, sends_mail
from deskraft.api.delivery.sinks.errors import invitation_errors
from deskraft.api.spaces.spaces.schemas import GroupId
from deskraft.node.config.derived_secrets import hash_of
from deskraft.node.delivery.mail.address_confirmation import MAX_ADDRESS_CHARACTERS, is_address
from deskraft.statemachine.accounts.addresses import duplicated_by_invitation
from deskraft.statemachine.accounts.registration.model import (
    AskToRegister,
    Invitation,
    Invite,
    WithdrawInvitation,
)
from deskraft.statemachine.accounts.registration.rules import (
    check_registration,
    is_good,
    is_welcome,
    requires_address,
)
from deskraft.statemachine.accounts.users.model import Role
from deskraft.statemachine.delivery.address_consent.rules import network_limit, spent_until_ms
from deskraft.statemachine.delivery.notifications.model import Language
from deskraft.statemachine.limits import (
    MAX_GROUPS_PER_USER,
    MAX_ID_CHARS,
    MAX_INVITATION_MS,
    MAX_INVITATION_USES,
    MAX_SPACES,
)
from deskraft.statemachine.state import State
from deskraft.statemachine.versions import SINCE
from deskraft.wire.accounts import AuthOptionsView, InvitationsView, InvitationView
from deskraft.wire.sso import ProviderNameView

DAY_MS = 24 * 3600 * 1000
Address = Annotated[str, Meta(max_length=MAX_ADDRESS_CHARACTERS, examples=["ada@example.com"])]


class InviteBody(Body, frozen=True, omit_defaults=True):
    """The settings of a new invitation. The body is optional."""

    role: Annotated[Role, Meta(description="An invitation for an administrator has one use.")] = "user"
    groups: Annotated[
        tuple[GroupId, ...],
        Meta(max_length=MAX_GROUPS_PER_USER, description="The groups that the invited people join."),
    ] = ()
    uses: Annotated[
        int, Meta(ge=1, le=MAX_INVITATION_USES, description="How many people can use the invitation.")
    ] = 1
    expires_in_days: Annotated[int, Meta(ge=1, le=MAX_INVITATION_MS // DAY_MS)] = 7
    address: Annotated[
        Address | None,
        Meta(description="The address to email the invitation to; null if you share the link yourself."),
    ] = None
    language: Annotated[Language, Meta(description="The language of the email.")] = "en"
    display_name: DisplayName | None = None
    staff_of: Annotated[
        tuple[Name, ...],
        Meta(max_length=MAX_SPACES, description="Ids of the spaces where the invited people become staff."),
    ] = ()
    insist: Annotated[
        bool, Meta(description="Invite the address even if the staff list gives it to an account.")
    ] = False


class AskForInvitationBody(ProvenBody, frozen=True, omit_defaults=True):
    """The email address of a person who wants an account."""

    address: Address
    language: Language = "en"


ROUTES = Routes()


@ROUTES.get(
    "/api/v1/auth/options", "List the ways to register and log in", {200: AuthOptionsView}, access="public"
)
async def options(context: RequestContext, _: None) -> web.Response:
    state = await seeded_state(context)
    rule = state.registration.rule
    providers = [ProviderNameView(provider.id, provider.name) for provider in state.sso.providers.values()]
    if state.sso.break_glass:
        view = AuthOptionsView(
            "closed", False, False, providers, passwords=False, passkey_host=host_of(context)
        )
    else:
        view = AuthOptionsView(
            rule.registration,
            requires_address(rule),
            sends_mail(state),
            providers,
            passkey_host=host_of(context),
        )
    return json_response(view, context.index)


@ROUTES.post(
    "/api/v1/auth/invitation",
    "Request an invitation by email",
    {202: None},
    access="public",
    body=AskForInvitationBody,
    problems=(
        "registration-closed",
        "invitation-needed",
        "invitation-not-needed",
        "address-not-welcome",
        "proof-needed",
        "no-room",
    ),
    example={"address": "ada@example.com", "language": "en"},
)
async def request_invitation(context: RequestContext, body: AskForInvitationBody) -> web.Response:
    """Returns 202 whether or not a mail is sent. The mailed link is valid for an hour, and creates one account with this address confirmed."""
    _refuse_odd(body.address)
    services = context.services
    state = await context.read_state()
    rule = state.registration.rule
    if not requires_address(rule):
        raise ApiError(check_registration(state, b"") or "invitation-not-needed")
    if not is_welcome(rule, body.address):
        raise ApiError("address-not-welcome")
    require_proof(context, body.proof, f"mail:{body.address}")
    now_ms, network = services.replica.now_ms(), services.throttle.name_of_client(context.client.address)
    if spent_until_ms(state, network, network_limit(state), now_ms):
        # The network is over its limit. Skip the Raft log, so that repeated requests write no entries.
        return empty_response(context.index, status=202)
    invitation_id = uuid7(now_ms)
    secret_hash = hash_of(services.invitation_secrets.new(invitation_id))
    outcome = await context.execute(
        AskToRegister(invitation_id, secret_hash, body.address, body.language, network),
        scope=f"invitation:{network}",
        key=context.idempotency_key(),
        body=body,
        session_id="",
    )
    return empty_response(outcome.index, status=202)


@ROUTES.post(
    "/api/v1/admin/invitations",
    "Create an invitation",
    {201: InvitationView},
    body=InviteBody,
    body_optional=True,
    problems=(
        "forbidden",
        "unknown-group",
        "unknown-space",
        "no-mail",
        "registration-closed",
        "too-many-invitations",
        "too-many-codes",
        "address-declined",
        "email-taken",
        "too-many-notifications",
        "no-room",
    ),
    step_up="log",
    example={"expires_in_days": 7, "groups": ["founders"], "address": "ada@example.com"},
)
async def invite(context: RequestContext, body: InviteBody) -> web.Response:
    state, _user = await require_admin(context)
    if body.uses > 1 and (body.role == "admin" or body.address is not None):
        raise body_error("/uses", "must be 1 when inviting an administrator or sending an email")
    name = display_name_of(body.display_name)
    if body.uses > 1 and (body.staff_of or name):
        raise body_error("/uses", "must be 1 when inviting staff or setting a name")
    if body.address is not None:
        _refuse_odd(body.address)
        if not sends_mail(state):
            raise ApiError("no-mail")
    services = context.services
    invitation_id = uuid7(services.replica.now_ms())
    command = Invite(
        invitation_id,
        hash_of(services.invitation_secrets.new(invitation_id)),
        body.role,
        body.groups,
        body.uses,
        body.expires_in_days * DAY_MS,
        body.address or "",
        body.language,
        name,
        body.staff_of,
        insists=body.insist and state.version >= SINCE["Invite.insists"],
    )
    try:
        outcome = await submit(context, command, body)
    except ApiError as refusal:
        raise _with_listed_account(services.replica.state, refusal, command.address) from None
    assert isinstance(outcome.result, Invitation)
    view = _view(context, services.replica.state, outcome.result, with_code=True)
    return json_response(view, outcome.index, status=201)


def _with_listed_account(state: State, refusal: ApiError, address: str) -> ApiError:
    """Name the account to which the staff list gives the address, if that is the reason for the refusal."""
    if refusal.code != "email-taken" or (user := duplicated_by_invitation(state, address)) is None:
        return refusal
    detail = (
        f"The staff list gives {address} to the account {user.login}. "
        "To invite a second account all the same, give --insist (`insist: true`)."
    )
    return ApiError(refusal.code, detail, extra_fields={"user_id": user.id})


@ROUTES.get(
    "/api/v1/admin/invitations", "List valid invitations", {200: InvitationsView}, problems=("forbidden",)
)
async def list_all(context: RequestContext, _: None) -> web.Response:
    """Personal invitations, and invitations that people requested for themselves, are not listed.

    `code` and `url` are null if the invitation was mailed, or if the caller uses an access token or a session that needs a step-up.
    """
    state, _user = await require_admin(context)
    with_code = is_stepped_up(context)
    errors = invitation_errors(state)
    views = [
        pre_encoded(
            _view(context, state, invitation, with_code=with_code, mail_error=errors.get(invitation.id))
        )
        async for invitation in paced(list(state.registration.invitations.values()))
        if invitation.by_user_id and not invitation.user_id and is_good(state, invitation)
    ]
    return json_response(InvitationsView(views), context.index)


@ROUTES.delete(
    "/api/v1/admin/invitations/{invitation_id}",
    "Withdraw an invitation",
    {204: None},
    problems=("forbidden", "invitation-not-found"),
)
async def withdraw(context: RequestContext, _: None) -> web.Response:
    invitation_id = context.request.match_info["invitation_id"][: MAX_ID_CHARS + 1]
    return await submit_no_content(context, WithdrawInvitation(invitation_id), EmptyBody())


def join_url(context: RequestContext, code: str | None) -> str | None:
    """Return the URL of the page on which the invitation code is redeemed, or None without a code."""
    return None if code is None else f"{context.site_url}/#/join?invitation={code}"


def _refuse_odd(address: str) -> None:
    if not is_address(address):
        raise body_error("/address", "is not a valid email address")


def _view(
    context: RequestContext,
    state: State,
    invitation: Invitation,
    *,
    with_code: bool,
    mail_error: str | None = None,
) -> InvitationView:
    # A mailed code is shown only to its recipient: an account created with it gets that address.
    code = None if invitation.address or not with_code else context.services.invitation_secrets.of(invitation)
    return InvitationView(
        id=invitation.id,
        code=code,
        url=join_url(context, code),
        role=invitation.role,
        groups=group_names(state, invitation.groups),
        uses_left=invitation.uses_left,
        address=invitation.address or None,
        by=state.accounts.users[invitation.by_user_id].login,
        created_at=instant_of_ms(invitation.created_at_ms),
        expires_at=instant_of_ms(invitation.expires_at_ms),
        display_name=invitation.display_name or None,
        staff_of=invitation.staff_of,
        mail_error=mail_error,
    )
