"""Email notification settings and address confirmation.

No notification is sent to an address until its user enters the code that was emailed to it. The code is verified here because
that requires the cluster secret. The resulting command names the verified address, and the state machine rejects it if the user
has changed the address in the meantime.
"""

import math

from aiohttp import web

from deskraft.api.auth.handlers import submit
from deskraft.api.auth.request_context import RequestContext
from deskraft.api.core.local_time import instant_of_ms
from deskraft.api.core.problems import ApiError, body_error
from deskraft.api.core.routing.bodies import EmptyBody
from deskraft.api.core.routing.routes import Routes
from deskraft.api.core.transport.responses import json_response
from deskraft.api.core.views.serializers import sends_mail
from deskraft.api.delivery.notifications.schemas import ALL_KINDS, MORE_KINDS, CodeBody, NotificationsBody
from deskraft.node.delivery.mail.address_confirmation import is_address
from deskraft.node.delivery.mail.monthly_report import month_at
from deskraft.statemachine import gates
from deskraft.statemachine.accounts.addresses import awaited_address, costs_another_account, pause_cause
from deskraft.statemachine.delivery.address_consent.rules import check_can_mail
from deskraft.statemachine.delivery.notifications.model import (
    ConfirmAddress,
    Notifications,
    RequestCode,
    SetNotifications,
)
from deskraft.statemachine.outcomes import Outcome
from deskraft.statemachine.state import State
from deskraft.wire.accounts import NotificationsView

ROUTES = Routes()


@ROUTES.get("/api/v1/me/notifications", "Get my email notification settings", {200: NotificationsView})
async def get_notifications(context: RequestContext, _: None) -> web.Response:
    state, user = await context.read_user()
    return json_response(notifications_view(state, user.id), context.index)


@ROUTES.put(
    "/api/v1/me/notifications",
    "Change my email notification settings",
    {200: NotificationsView},
    body=NotificationsBody,
    problems=(
        "too-many-addresses",
        "too-many-codes",
        "too-many-from-network",
        "address-declined",
        "too-many-notifications",
        "no-room",
    ),
    step_up="log",
    example={
        "address": "ada@example.com",
        "language": "en",
        "kinds": ["cancelled", "promoted"],
        "remind_minutes": 60,
    },
)
async def set_notifications(context: RequestContext, body: NotificationsBody) -> web.Response:
    """Replaces all notification settings.

    A new address receives only a confirmation code, and the previous address works until then; submitting the new address again
    requests another code. A null address turns emails off. The stored address then still serves for logging in, reset links and
    security notices, unless `delete_address` deletes it. Codes are rate-limited per user, mailbox and network. Addresses that
    differ only in case, dots or a `+` suffix count as the same mailbox.
    """
    if body.address is not None and not is_address(body.address):
        raise body_error("/address", "is not a valid email address")
    requested_kinds = ALL_KINDS if body.kinds is None else tuple(body.kinds)
    if len(set(requested_kinds)) != len(requested_kinds):
        raise body_error("/kinds", "contains duplicates")
    address, network = body.address or "", context.services.throttle.name_of_client(context.client.address)
    month = month_at(context.services.replica.now_ms()) if body.monthly_report else 0
    kinds = tuple(kind for kind in ALL_KINDS if kind in requested_kinds)
    more = tuple(kind for kind in MORE_KINDS if kind in requested_kinds)
    if body.delete_address and address:
        raise body_error("/delete_address", "needs a null address")
    # Under earlier rules, a null address always deletes the stored address.
    forget = body.delete_address and context.services.replica.state.version >= gates.ADDRESS_KEPT
    command = SetNotifications(
        address, body.language, kinds, body.remind_minutes, network, month, more, forget
    )
    try:
        return _respond(context, await submit(context, command, body))
    except ApiError as refusal:
        raise _with_end(context, refusal, address, network) from None


@ROUTES.post(
    "/api/v1/me/notifications/code",
    "Email me a code that confirms my address",
    {200: NotificationsView},
    problems=(
        "not-found",
        "address-changed",
        "too-many-addresses",
        "too-many-codes",
        "too-many-from-network",
        "address-declined",
        "no-room",
    ),
)
async def request_code(context: RequestContext, _: None) -> web.Response:
    """Sends a code to the address that is new or paused, and changes no setting.

    If there is nothing to confirm, nothing is sent.
    """
    state, user = await context.read_user()
    address = _address_to_confirm(state, user.id)
    network = context.services.throttle.name_of_client(context.client.address)
    try:
        return _respond(context, await submit(context, RequestCode(network), EmptyBody()))
    except ApiError as refusal:
        raise _with_end(context, refusal, address, network) from None


@ROUTES.post(
    "/api/v1/me/notifications/confirm",
    "Confirm my address with the code from the email",
    {200: NotificationsView},
    body=CodeBody,
    problems=("not-found", "wrong-code", "address-changed", "email-taken", "address-in-use", "no-room"),
    example={"code": "7K2M9-QX4TD"},
)
async def confirm_address(context: RequestContext, body: CodeBody) -> web.Response:
    state, user = await context.read_user()
    address = _address_to_confirm(state, user.id)
    settings = state.notifications.settings[user.id]
    if not context.services.address_codes.confirms(body.code, user.id, address, settings.code_epoch):
        raise ApiError("wrong-code", "Use the code in the latest email, or ask for a new one.")
    if not body.take_over and costs_another_account(state, settings, address):
        raise ApiError("address-in-use")
    return _respond(context, await submit(context, ConfirmAddress(address), body))


def _address_to_confirm(state: State, user_id: str) -> str:
    """Return the address that the user's codes are for. Raises `ApiError` if there is none."""
    settings = state.notifications.settings.get(user_id)
    address = settings and (settings.entered or (pause_cause(state, user_id) and settings.address))
    if not address:
        raise ApiError("not-found", "You have not set an email address.")
    return address


def _respond(context: RequestContext, outcome: Outcome) -> web.Response:
    assert isinstance(outcome.result, Notifications)
    return json_response(_view(outcome.result, context.services.replica.state), context.index)


def _with_end(context: RequestContext, refusal: ApiError, address: str, network: str) -> ApiError:
    """Add `until` and `Retry-After` to the error if it comes from a limit that expires. Otherwise return the error unchanged."""
    replica = context.services.replica
    user_id, now_ms = context.identity().user_id, replica.now_ms()
    violation = check_can_mail(replica.state, user_id, address, network, now_ms)
    if violation is None or violation.code != refusal.code or not violation.until_ms:
        return refusal
    until = instant_of_ms(violation.until_ms).text
    headers = {"Retry-After": str(math.ceil((violation.until_ms - now_ms) / 1000))}
    return ApiError(
        refusal.code, f"The next code can be sent at {until}.", extra_fields={"until": until}, headers=headers
    )


def notifications_view(state: State, user_id: str) -> NotificationsView:
    """Return the API view of a user's notification settings. By default there is no address, so no emails are sent."""
    settings = state.notifications.settings.get(user_id)
    if settings is None:
        choices = state.accounts.choices.get(user_id)
        language = choices.language if choices is not None else ""
        return NotificationsView(
            address=None,
            confirmed=False,
            language=language or "en",
            kinds=list(ALL_KINDS),
            remind_minutes=0,
            available=sends_mail(state),
        )
    return _view(settings, state)


def _view(settings: Notifications, state: State) -> NotificationsView:
    return NotificationsView(
        settings.entered or None,
        bool(settings.entered) and not awaited_address(state, settings),
        settings.language,
        [*settings.kinds, *settings.more],
        settings.remind_minutes,
        sends_mail(state),
        settings.report_month > 0,
        settings.address if settings.address != settings.entered else None,
        pause_cause(state, settings.user_id),
    )
