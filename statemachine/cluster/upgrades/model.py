"""The cluster's version: commands."""

from __future__ import annotations

from deskraft.statemachine.record import Record


class RaiseVersion(Record, frozen=True, tag=90):
    """Work by that version from now on. Proposed by the leader alone. Every program has to read it, so its form never changes."""

    version: int


class HoldUpgrades(Record, frozen=True, tag=91):
    """Keep the version as it is, or let it rise again."""

    held: bool


UpgradeCommand = RaiseVersion | HoldUpgrades
