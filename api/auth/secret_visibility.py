"""Rules for reading stored secrets back. A caller is shown only secrets that the caller could have created."""

from deskraft.api.auth.request_context import RequestContext
from deskraft.api.auth.rights import acting_user
from deskraft.api.auth.scopes import covers
from deskraft.node.delivery.chat.urls import masked_url, unsealed
from deskraft.statemachine.accounts.factors.checks import must_step_up
from deskraft.statemachine.delivery.sinks.model import Webhook
from deskraft.statemachine.spaces.kiosks.model import Kiosk


def is_stepped_up(context: RequestContext) -> bool:
    """Return whether the caller has a log-in session that needs no step-up now. Always False for an access token."""
    identity, replica = context.identity(), context.services.replica
    if identity.scopes:
        return False
    return not must_step_up(replica.state, identity.user_id, identity.session_id, replica.now_ms())


def may_read_kiosk_key(context: RequestContext, kiosk: Kiosk) -> bool:
    """Return whether a caller who is staff of the kiosk's space may read the kiosk's key.

    As for creating a kiosk, a token needs the write scope, and a kiosk that shows initials needs an administrator.
    """
    identity, replica = context.identity(), context.services.replica
    if identity.scopes and not covers(identity.scopes, "bookings:write"):
        return False
    if not kiosk.initials:
        return True
    session = replica.state.session(identity.session_id, replica.now_ms())
    return session is not None and acting_user(replica.state, session).role == "admin"


def webhook_url(context: RequestContext, sink_id: str, webhook: Webhook) -> str:
    """Return the webhook's URL, masked unless the caller may read it.

    A chat URL is the credential for posting to the chat, so an access token can never read it.
    """
    if is_stepped_up(context) or (context.identity().scopes and not webhook.chat):
        return (
            unsealed(context.services.secret, context.services.replica.state, sink_id, webhook) or webhook
        ).url
    return masked_url(webhook.url)
