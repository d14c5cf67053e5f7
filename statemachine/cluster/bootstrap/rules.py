"""The rule that makes a new cluster's administrator and its first spaces."""

from __future__ import annotations

from deskraft.statemachine.accounts.registration.model import UserRegistered
from deskraft.statemachine.accounts.users.model import User
from deskraft.statemachine.cluster.bootstrap.model import BirthCluster, ClusterBorn
from deskraft.statemachine.limits import MAX_SPACES
from deskraft.statemachine.outcomes import Outcome
from deskraft.statemachine.protocol import Envelope
from deskraft.statemachine.registry import rule
from deskraft.statemachine.spaces.spaces.model import NewSpace, Space, SpaceCreated
from deskraft.statemachine.spaces.spaces.rules import is_space_valid
from deskraft.statemachine.store.tables import ApplyContext, Tables
from deskraft.statemachine.validation import is_text, is_user_valid


# Allowed on full disks: without it nobody could log in and see what is wrong.
@rule(BirthCluster, session=False, grows=False)
def bootstrap_cluster(
    tables: Tables, context: ApplyContext, _envelope: Envelope, command: BirthCluster
) -> Outcome:
    """The administrator and the first spaces, once."""
    if tables.bootstrapped:
        return context.refuse("already-born")
    if not is_user_valid(command.admin_id, command.admin_login, command.admin_login_key):
        return context.refuse("malformed")
    if not is_text(command.admin_password_hash) or not _are_spaces_valid(command.spaces):
        return context.refuse("malformed")
    admin = User(
        command.admin_id,
        command.admin_login,
        command.admin_login_key,
        command.admin_password_hash,
        "admin",
        context.now_ms,
        context.revision,
    )
    tables.accounts.put_user(admin)
    context.record(UserRegistered(admin.id, admin.login, admin.role, context.now_ms))
    for new in command.spaces:
        space = Space(
            new.id,
            new.name,
            new.timezone,
            new.opens_minutes,
            new.closes_minutes,
            new.slot_minutes,
            new.seats,
            context.revision,
        )
        tables.put_space(space)
        context.record(SpaceCreated(space, context.now_ms))
    tables.note_unused_spaces()
    tables.bootstrapped = True
    position = context.record(ClusterBorn(admin.id, context.now_ms))
    return Outcome("ok", context.index, position, admin)


def _are_spaces_valid(spaces: tuple[NewSpace, ...]) -> bool:
    """An empty list is valid in every version, because a bootstrap runs under the first. Releases up to 0.3.0 never propose one without spaces."""
    if len(spaces) > MAX_SPACES or len({space.id for space in spaces}) != len(spaces):
        return False
    return all(is_space_valid(space) for space in spaces)
