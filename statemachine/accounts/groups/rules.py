"""The rules of groups: administrators create groups and manage their members.

Zone access is enforced in `booking/decision.py`. A user's memberships are stored in `AccountStatus.groups`, so they end with
the account. A group that a space's rules refer to cannot be removed: its reserved seats would become open to all users, or to
none.
"""

from deskraft.statemachine.accounts.audit import rules as audit
from deskraft.statemachine.accounts.groups.model import (
    ChangeGroup,
    Group,
    GroupRemoved,
    GroupsChanged,
    GroupSet,
    PutGroup,
    RemoveGroup,
)
from deskraft.statemachine.accounts.users import rules as users_rules
from deskraft.statemachine.booking.passes.retention import close_accounts
from deskraft.statemachine.booking.waitlist.rules import serve_again
from deskraft.statemachine.limits import (
    MAX_GROUP_CHANGES,
    MAX_GROUP_MEMBERS,
    MAX_GROUPS,
    MAX_GROUPS_PER_USER,
    MAX_ID_CHARS,
    MAX_TEXT_CHARS,
)
from deskraft.statemachine.outcomes import Outcome
from deskraft.statemachine.protocol import Envelope
from deskraft.statemachine.registry import rule
from deskraft.statemachine.spaces.spaces.model import Limit, named_groups
from deskraft.statemachine.store.tables import ApplyContext, Tables


@rule(PutGroup, admin=True, by_token=True, step_up=False, waits_for_upgrade=True)
def put_group(tables: Tables, context: ApplyContext, envelope: Envelope, command: PutGroup) -> Outcome:
    """Create a group, or rename an existing group."""
    actor_id = tables.accounts.sessions[envelope.session_id].user_id
    if not 0 < len(command.group_id) <= MAX_ID_CHARS or not 0 < len(command.name) <= MAX_TEXT_CHARS:
        return context.refuse("malformed")
    if command.new == (command.group_id in tables.accounts.groups):
        return context.refuse("group-exists" if command.new else "unknown-group")
    if command.new and len(tables.accounts.groups) >= MAX_GROUPS:
        return context.refuse("too-many-groups", details=Limit(MAX_GROUPS))
    group = Group(command.group_id, command.name, context.revision)
    tables.accounts.put_group(group)
    position = context.record(GroupSet(group, actor_id, context.now_ms))
    what = "group-made" if command.new else "group-renamed"
    audit.record(tables, context.index, position, actor_id, what, group.id, group.name)
    return Outcome("ok", context.index, position)


@rule(RemoveGroup, admin=True, by_token=True, step_up=False, grows=False, bulk=True, waits_for_upgrade=True)
def remove_group(tables: Tables, context: ApplyContext, envelope: Envelope, command: RemoveGroup) -> Outcome:
    """Remove all members from a group and delete the group."""
    actor_id = tables.accounts.sessions[envelope.session_id].user_id
    if command.group_id not in tables.accounts.groups:
        return context.refuse("unknown-group")
    if any(command.group_id in named_groups(rules) for rules in tables.spaces.rules.values()):
        return context.refuse("group-in-use")
    if tables.passes.has_balance(context.now_ms, group_id=command.group_id):
        return context.refuse("group-has-passes")
    close_accounts(tables, context, group_id=command.group_id)
    for user_id in tuple(tables.accounts.members.get(command.group_id, ())):
        _leave(tables, context, user_id, command.group_id)
    tables.accounts.drop_group(command.group_id)
    position = context.record(GroupRemoved(command.group_id, actor_id, context.now_ms))
    audit.record(tables, context.index, position, actor_id, "group-removed", command.group_id)
    return Outcome("ok", context.index, position)


@rule(ChangeGroup, admin=True, by_token=True, step_up=False, grows=False, bulk=True, waits_for_upgrade=True)
def change_group(tables: Tables, context: ApplyContext, envelope: Envelope, command: ChangeGroup) -> Outcome:
    """Add and remove members atomically. Users already in the requested state are skipped and not audited."""
    actor_id = tables.accounts.sessions[envelope.session_id].user_id
    if command.group_id not in tables.accounts.groups:
        return context.refuse("unknown-group")
    user_ids = (*command.add, *command.remove)
    if len(user_ids) > MAX_GROUP_CHANGES or len(set(user_ids)) < len(user_ids):
        return context.refuse("malformed")
    users = [tables.accounts.users.get(user_id) for user_id in user_ids]
    if any(user is None or users_rules.is_erased(user) for user in users):
        return context.refuse("user-not-found")
    members = tables.accounts.members.get(command.group_id, {})
    added_ids = [user_id for user_id in command.add if user_id not in members]
    removed_ids = [user_id for user_id in command.remove if user_id in members]
    if any(len(tables.accounts.groups_of(user_id)) >= MAX_GROUPS_PER_USER for user_id in added_ids):
        return context.refuse("too-many-groups", details=Limit(MAX_GROUPS_PER_USER))
    if added_ids and len(members) + len(added_ids) - len(removed_ids) > MAX_GROUP_MEMBERS:
        return context.refuse("group-full", details=Limit(MAX_GROUP_MEMBERS))
    first = len(context.events)
    for user_id in removed_ids:
        _leave(tables, context, user_id, command.group_id)
        _emit(tables, context, actor_id, user_id)
    for user_id in added_ids:
        groups = (*tables.accounts.groups_of(user_id), command.group_id)
        users_rules.put_groups(tables, context, user_id, tuple(sorted(groups)))
        _emit(tables, context, actor_id, user_id)
    for user_id in (*removed_ids, *added_ids):
        # The user's new zones or limits may allow a seat that the user is waitlisted for.
        serve_again(tables, context, user_id)
    return Outcome("ok", context.index, first)


def replace_groups(
    tables: Tables, context: ApplyContext, actor_id: str, user_id: str, groups: tuple[str, ...]
) -> None:
    """Set a user's groups, and emit and audit the change. The caller has checked the limits."""
    users_rules.put_groups(tables, context, user_id, groups)
    _emit(tables, context, actor_id, user_id)


def _leave(tables: Tables, context: ApplyContext, user_id: str, group_id: str) -> None:
    remaining = tuple(other_id for other_id in tables.accounts.groups_of(user_id) if other_id != group_id)
    users_rules.put_groups(tables, context, user_id, remaining)


def _emit(tables: Tables, context: ApplyContext, actor_id: str, user_id: str) -> None:
    groups = tables.accounts.groups_of(user_id)
    position = context.record(GroupsChanged(user_id, groups, actor_id, context.now_ms))
    audit.record(tables, context.index, position, actor_id, "groups-changed", user_id, " ".join(groups))
