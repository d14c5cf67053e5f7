"""The commands that raise or hold the cluster's rules version."""

from deskraft.statemachine.record import Record


class RaiseVersion(Record, frozen=True, tag=90):
    """Raise the cluster's rules version. Proposed only by the leader. Every release must decode this command, so its format is frozen."""

    version: int


class HoldUpgrades(Record, frozen=True, tag=91):
    """Block (`held`) or allow upgrades of the cluster's rules version."""

    held: bool


UpgradeCommand = RaiseVersion | HoldUpgrades
