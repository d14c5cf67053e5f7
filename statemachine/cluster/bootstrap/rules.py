"""The rule that creates a new cluster's administrator and its first spaces."""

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


# Allowed when disks are full: without the bootstrap, no administrator could log in to diagnose the problem.
@rule(BirthCluster, session=False, grows=False)
def bootstrap_cluster(
    tables: Tables, context: ApplyContext, _envelope: Envelope, command: BirthCluster
) -> Outcome:
    """Create the first administrator and the first spaces. Refused if the cluster is already bootstrapped."""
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
    for new_space in command.spaces:
        space = Space(
            new_space.id,
            new_space.name,
            new_space.timezone,
            new_space.opens_minutes,
            new_space.closes_minutes,
            new_space.slot_minutes,
            new_space.seats,
            context.revision,
        )
        tables.put_space(space)
        context.record(SpaceCreated(space, context.now_ms))
    tables.note_unused_spaces()
    tables.bootstrapped = True
    position = context.record(ClusterBorn(admin.id, context.now_ms))
    return Outcome("ok", context.index, position, admin)


def _are_spaces_valid(spaces: tuple[NewSpace, ...]) -> bool:
    """Return whether the initial spaces are valid, have distinct ids and fit MAX_SPACES.

    An empty list is accepted without a version gate, because a bootstrap always runs under version 1. Releases up to 0.3.0
    never propose a bootstrap without spaces.
    """
    if len(spaces) > MAX_SPACES or len({space.id for space in spaces}) != len(spaces):
        return False
    return all(is_space_valid(space) for space in spaces)
