"""Who may read a stored secret again. Nobody is shown one that they could not have created."""

from __future__ import annotations

from deskraft.api.auth.request_context import RequestContext
from deskraft.api.auth.rights import acting_user
from deskraft.api.auth.scopes import covers
from deskraft.node.delivery.chat.urls import masked_url, unsealed
from deskraft.statemachine.accounts.factors.checks import must_step_up
from deskraft.statemachine.delivery.sinks.model import Webhook
from deskraft.statemachine.spaces.kiosks.model import Kiosk


def is_stepped_up(context: RequestContext) -> bool:
    """Whether the caller is a log-in session that needs no step-up now. An access token never is."""
    identity, replica = context.identity(), context.services.replica
    if identity.scopes:
        return False
    return not must_step_up(replica.state, identity.user_id, identity.session_id, replica.now_ms())


def may_read_kiosk_key(context: RequestContext, kiosk: Kiosk) -> bool:
    """For staff of the kiosk's space: creating one needs the write scope, and an administrator if it shows initials."""
    identity, replica = context.identity(), context.services.replica
    if identity.scopes and not covers(identity.scopes, "bookings:write"):
        return False
    if not kiosk.initials:
        return True
    session = replica.state.session(identity.session_id, replica.now_ms())
    return session is not None and acting_user(replica.state, session).role == "admin"


def webhook_url(context: RequestContext, sink_id: str, webhook: Webhook) -> str:
    """The URL as the caller may read it. That of a chat is the credential for posting there, so no token reads it."""
    if is_stepped_up(context) or (context.identity().scopes and not webhook.chat):
        return (
            unsealed(context.services.secret, context.services.replica.state, sink_id, webhook) or webhook
        ).url
    return masked_url(webhook.url)
