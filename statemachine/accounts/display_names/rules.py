"""Rules for display names. A display name is optional and not unique. It is shown only where the login is, and erased with the login."""

from msgspec import structs

from deskraft.statemachine.accounts.audit import rules as audit
from deskraft.statemachine.accounts.audit.model import ActNoted
from deskraft.statemachine.accounts.display_names.model import SetDisplayName
from deskraft.statemachine.accounts.users.model import User
from deskraft.statemachine.accounts.users.rules import is_erased
from deskraft.statemachine.limits import MAX_DISPLAY_NAME_CHARS
from deskraft.statemachine.outcomes import Outcome
from deskraft.statemachine.protocol import Envelope
from deskraft.statemachine.registry import rule
from deskraft.statemachine.store.tables import ApplyContext, Tables


@rule(SetDisplayName, by_token=True, step_up=False, waits_for_upgrade=True)
def set_display_name(
    tables: Tables, context: ApplyContext, envelope: Envelope, command: SetDisplayName
) -> Outcome:
    """Set a user's display name. Renaming another user is audited, without the name."""
    accounts = tables.accounts
    actor = accounts.users[accounts.sessions[envelope.session_id].user_id]
    if len(command.display_name) > MAX_DISPLAY_NAME_CHARS:
        return context.refuse("malformed")
    if actor.id != command.user_id and actor.role != "admin":
        return context.refuse("forbidden")
    user = accounts.users.get(command.user_id)
    if user is None or is_erased(user):
        return context.refuse("user-not-found")
    if user.display_name == command.display_name:
        return Outcome("ok", context.index, len(context.events))
    rename(tables, context, user, command.display_name)
    position = context.record(ActNoted("user-renamed", context.now_ms))
    if actor.id != user.id:
        audit.record(tables, context.index, position, actor.id, "user-renamed", user.id)
    return Outcome("ok", context.index, position)


def rename(tables: Tables, context: ApplyContext, user: User, display_name: str) -> None:
    """Store a user's display name."""
    tables.accounts.put_user(structs.replace(user, display_name=display_name, revision=context.revision))
