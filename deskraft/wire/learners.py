"""The role of a node that is set up again, by `cluster replace`, `move`, `restore` or `recover`.

The cluster stores a future voter as a learner until it has caught up, so its record alone does not tell the two apart. Only the
node's join file does, and the operator may have deleted the local copy.
"""

from collections.abc import Collection

# With so many voters, the cluster does not lack a vote.
_COMPLETE_VOTER_COUNTS = (3, 5)

TWO_VOTERS = (
    "Warning: the cluster will have only two voters, so neither may fail. Add a third: deskraft cluster add"
)


def stays_learner(node_id: str, voters: Collection[str], learner_in_folder: bool | None = None) -> bool:
    """Return whether a node is set up as a learner if no option names its role.

    `voters` are the stored voters. `learner_in_folder` is the role in the node's earlier folder, or None without one.
    """
    if node_id in voters:
        return False
    if learner_in_folder is not None:
        return learner_in_folder
    return len(voters) in _COMPLETE_VOTER_COUNTS
