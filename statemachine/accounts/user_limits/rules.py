"""Per-user overrides of a space's booking limits, and periods in which a user may not book.

An administrator sets all of a user's limits at once. They are enforced in `booking/decision.py`, and deleted with the account.
"""

from deskraft.statemachine.accounts.audit import rules as audit
from deskraft.statemachine.accounts.user_limits.model import LimitsChanged, OwnLimits, SetLimits
from deskraft.statemachine.accounts.users import rules as users
from deskraft.statemachine.booking.policies import is_override_valid
from deskraft.statemachine.booking.waitlist.rules import serve_again
from deskraft.statemachine.limits import MAX_CELL, MAX_OWN_POLICIES
from deskraft.statemachine.outcomes import Outcome
from deskraft.statemachine.protocol import Envelope
from deskraft.statemachine.registry import rule
from deskraft.statemachine.store.tables import ApplyContext, Tables


@rule(SetLimits, admin=True, by_token=True, step_up=False, waits_for_upgrade=True)
def set_limits(tables: Tables, context: ApplyContext, envelope: Envelope, command: SetLimits) -> Outcome:
    """Replace all of a user's own limits. An unchanged value is a no-op and leaves no record."""
    actor_id = tables.accounts.sessions[envelope.session_id].user_id
    user = tables.accounts.users.get(command.user_id)
    if user is None or users.is_erased(user):
        return context.refuse("user-not-found")
    space_ids = [own_policy.space_id for own_policy in command.policies]
    if not set(space_ids) <= tables.spaces.by_id.keys():
        return context.refuse("unknown-space")
    first, last = command.barred
    if (
        len(space_ids) > MAX_OWN_POLICIES
        or len(set(space_ids)) < len(space_ids)
        or not all(map(is_override_valid, command.policies))
        or not 0 <= first <= last <= MAX_CELL
    ):
        return context.refuse("malformed")
    position = len(context.events)
    before = tables.accounts.own_limits.get(user.id) or OwnLimits(user.id)
    if command.based_on not in (None, before):
        return context.refuse("rules-changed")
    limits = OwnLimits(user.id, command.policies, command.barred)
    if limits == before:
        return Outcome("ok", context.index, position)
    tables.accounts.put_own_limits(limits)
    context.record(LimitsChanged(user.id, actor_id, context.now_ms))
    audit.record(tables, context.index, position, actor_id, "limits-changed", user.id, " ".join(space_ids))
    serve_again(tables, context, user.id)
    return Outcome("ok", context.index, position)
