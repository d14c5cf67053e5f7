"""Describes a member's release to its peers: its cluster versions and their fingerprints.

Two builds that differ in a command, an event, a state row or a limit could apply the same entry and reach
different states. So members connect only if their fingerprints match for the cluster's current version
(`statemachine.versions`). Differences in later versions are ignored until then.
"""

from msgspec import Struct

OTHER_RULES = "other-rules"
OTHER_VERSION = "other-version"


class Program(Struct, frozen=True, array_like=True):
    """A release: its display name, its first cluster version, and a rules fingerprint for each version."""

    name: str = ""
    first: int = 1
    rules: tuple[str, ...] = ("",)

    @property
    def versions(self) -> range:
        """The cluster versions that this release supports."""
        return range(self.first, self.first + len(self.rules))

    def refusal(self, other: Program, version: int) -> str:
        """Return the refusal code for a peer that runs the release `other`, or "" if the peer is compatible.

        `version` is the cluster version in the local state; this member may lag, so the actual version may be
        later. `other-version` means that the peer's release is too old for `version`.
        """
        if version >= other.versions.stop:
            return OTHER_VERSION
        at = max(version, other.first)
        alike = at in self.versions and self.rules[at - self.first] == other.rules[at - other.first]
        return "" if alike else OTHER_RULES
