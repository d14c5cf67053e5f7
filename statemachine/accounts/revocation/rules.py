"""Revokes access according to the table in `model.py`: for one user (`revoke`), or for all users (`revoke_all`).

The work for one user is bounded by the limits on a user's sessions, tokens, feeds and factors, and by MAX_INVITATIONS. Event
streams are not in the state: each node closes the streams whose session or rights have changed (`api/delivery/events/hub.py`).
"""

from collections.abc import Callable

from msgspec.structs import replace

from deskraft.statemachine import gates
from deskraft.statemachine.accounts.choices.rules import record_change
from deskraft.statemachine.accounts.revocation.model import TABLE, Access, Cause, Effect, ended_by
from deskraft.statemachine.accounts.service_accounts import makers
from deskraft.statemachine.accounts.sessions import rules as sessions
from deskraft.statemachine.accounts.sessions.model import SessionEnd
from deskraft.statemachine.accounts.tokens import rules as tokens
from deskraft.statemachine.delivery.calendars.model import CalendarClosed
from deskraft.statemachine.delivery.sinks.model import RESTORED
from deskraft.statemachine.store.tables import ApplyContext, Tables

INVITATIONS_PER_WORK = 20  # Invitations scanned per work unit; deleting an invitation costs one unit.


def revoke(
    tables: Tables,
    context: ApplyContext,
    user_id: str,
    cause: Cause,
    reason: SessionEnd = "ended-by-administrator",
    *,
    but: str = "",
) -> int:
    """Revoke the user's access that `cause` ends, except the session `but`. `reason` goes into the `SessionEnded` events.

    Return the position of the last `SessionEnded` event or, if no session ended, the next event position at the time of the call.
    """
    ended, position = ended_by(cause, tables.version), len(context.events)
    tables.expire_access_of(user_id)
    if Access.TOKEN in ended:
        tokens.revoke_all(tables, context, user_id)
    if Access.SESSION in ended:
        for session_id in list(tables.accounts.sessions_by_user.get(user_id, ())):
            if session_id != but:
                position = sessions.end_session(tables, context, tables.accounts.sessions[session_id], reason)
    if Access.PEOPLE_SECRET in ended:
        makers.end_secrets(tables, context, user_id, is_erased=cause in (Cause.LAPSE, Cause.ERASURE))
    for access, end in OF_ONE_USER.items():
        if access in ended:
            end(tables, context, user_id)
    return position


def _end_reset_link(tables: Tables, _context: ApplyContext, user_id: str) -> None:
    tables.accounts.drop_reset(user_id)
    tables.registration.drop_of_account(user_id)


def _end_own_links(tables: Tables, _context: ApplyContext, user_id: str) -> None:
    """Delete the provider identities that the user linked, since an intruder with the old password may have linked them.

    A deactivated link is kept, because it prevents the user from logging in.
    """
    for identity in tables.sso.identities_of(user_id):
        if identity.by_user and not (
            identity.deactivated and tables.version >= gates.DEACTIVATION_SURVIVES_UNLINK
        ):
            tables.sso.drop_identity(identity)


def _mark_factors_for_review(tables: Tables, _context: ApplyContext, user_id: str) -> None:
    """Mark all of the user's second factors for review, including authenticator apps.

    All remain valid as second factors: an intruder with access to the user's email must not be able to remove one.
    """
    user_factors = tables.accounts.factors.get(user_id)
    if user_factors is not None:
        marked = tuple(replace(factor, needs_review=True) for factor in user_factors.factors)
        tables.accounts.put_factors(replace(user_factors, factors=marked))


def _end_feeds(tables: Tables, context: ApplyContext, user_id: str) -> None:
    if user_id in tables.accounts.calendars:
        tables.accounts.drop_calendars(user_id)
        context.record(CalendarClosed(user_id, context.now_ms))


def _end_invitations(tables: Tables, context: ApplyContext, user_id: str) -> None:
    if user_id not in tables.accounts.administrators:
        return
    invitations = tables.registration.invitations
    invitation_ids = [
        invitation.id for invitation in invitations.values() if invitation.by_user_id == user_id
    ]
    context.work += len(invitations) // INVITATIONS_PER_WORK + len(invitation_ids)
    for invitation_id in invitation_ids:
        tables.registration.drop(invitation_id)


def drop_void_invitations(tables: Tables, context: ApplyContext, user_id: str) -> None:
    """Delete the invitations created by a user who is becoming an active administrator again.

    Older versions only suspended these invitations, and they must not become valid again.
    """
    if tables.version >= gates.WIDER_REVOCATION:
        _end_invitations(tables, context, user_id)


def _clear_choice(field: str) -> Callable[[Tables, ApplyContext, str], None]:
    def clear(tables: Tables, context: ApplyContext, user_id: str) -> None:
        choices = tables.accounts.choices.get(user_id)
        if choices is not None and getattr(choices, field):
            cleared = replace(choices, **{field: ()})
            tables.accounts.put_choices(cleared)
            record_change(tables, context, choices, cleared)

    return clear


# Revocation handlers for the kinds of access other than tokens and sessions. They run and emit events in this order.
OF_ONE_USER: dict[Access, Callable[[Tables, ApplyContext, str], None]] = {
    Access.RESET_LINK: _end_reset_link,
    Access.OWN_LINK: _end_own_links,
    Access.PASSKEY: _mark_factors_for_review,
    Access.FEED: _end_feeds,
    Access.INVITATION: _end_invitations,
    Access.DEPUTY: _clear_choice("deputies"),
    Access.PUSH: _clear_choice("devices"),
}


def revoke_all(tables: Tables, cause: Cause, *, but: str = "") -> None:
    """Revoke the access that `cause` ends for all users, except the session `but`. Emit no events.

    Sessions and tokens are dropped in bulk. Invitations, feeds and kiosks are deleted one by one, which is unbounded work, so
    only offline causes such as a restore may end them.
    """
    ended, accounts = ended_by(cause, tables.version), tables.accounts
    if Access.SESSION in ended:
        accounts.drop_sessions_except(but)
    if ended & {Access.TOKEN, Access.SERVICE_SECRET, Access.RESET_LINK}:
        accounts.drop_all_tokens()
    if Access.INVITATION in ended:
        for invitation_id in tuple(tables.registration.invitations):
            tables.registration.drop(invitation_id)
    if Access.FEED in ended:
        for user_id in tuple(accounts.calendars):
            accounts.drop_calendars(user_id)
    if Access.KIOSK in ended:
        for kiosk in tuple(tables.spaces.kiosks_by_hash.values()):
            tables.spaces.drop_kiosk(kiosk.space_id, kiosk.id)
    if TABLE[Access.WEBHOOK][cause] is Effect.PAUSED:
        for sink in tuple(tables.outbox.sinks.values()):
            if sink.webhook is not None and sink.state == "active":
                tables.outbox.put_sink(replace(sink, state="paused", troubled_ms=0, why=RESTORED))
