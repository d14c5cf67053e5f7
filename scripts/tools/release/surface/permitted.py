"""The differences from a release that are permitted, each with its reason. The upgrade page lists them.

Two more security corrections change no name or type, so no recording shows them: weak passwords are refused, and `/metrics` is
refused to a request that came through a proxy.
"""

from __future__ import annotations

import re
from typing import NamedTuple

from scripts.tools.release.surface.model import Break


class Permitted(NamedTuple):
    """`pattern` must match the whole text of a break."""

    releases: tuple[str, ...]
    pattern: str
    reason: str

    def covers(self, release: str, found: Break) -> bool:
        """Whether this permits that difference from that release."""
        return release in self.releases and re.fullmatch(self.pattern, str(found)) is not None


SECURITY_CORRECTIONS = (
    Permitted(
        ("a7b097a",),
        r"(http GET /api/v1/cluster 200 \S+ \.members \[\] |python client\.answers\.Member)\.(voter|incarnation): may be (null|None)",
        "Callers who are not logged in see less of the cluster: the fields stay, and their values are withheld.",
    ),
    Permitted(
        ("a7b097a",),
        r"http GET /api/v1/cluster/backup 200 application/vnd\.deskraft\.backup: removed",
        "Backups are encrypted, so they have another format and media type.",
    ),
)

# Later releases have published the new form, so going back would break their programs instead.
CHANGED_BETWEEN_RELEASES = (
    Permitted(
        ("a7b097a",),
        r"http \S+ \S+: operationId changed from \w+ to \w+",
        "The ids of 0.2.0 stay. A client that was generated earlier keeps working, since it never sends them.",
    ),
    Permitted(
        ("a7b097a",),
        r"(http (problem|\S+ \S+ 20[01]) .*|python client\.answers\.Booking)\.user_id: may be (null|None)",
        "Since 0.2.0 staff can book for a guest, who has no account. Every other booking has its user.",
    ),
    Permitted(
        ("0.2.0",),
        r"python deskraft\.client\.models\.Problem\.__init__\((parameter|incident|until|left|next_start|groups|newest|oldest)\): "
        "positional parameter was moved",
        "a0419170 put `lines` in tenth place. Keyword arguments and the first nine positions are unchanged.",
    ),
)

CORRECTED_RESULTS = (
    Permitted(
        ("0.3.0",),
        r"python deskraft\.wire\.\w+\.(SeatView\.attributes|Webhook(WithSecret)?View\.(types|space_ids)): may be list\[str\]",
        "Only in the package `client`, which exists for programs of a7b097a and gave them tuples by mistake. "
        "The recordings of 0.2.0 and a0419170 hold `deskraft` itself to tuples.",
    ),
)

PERMITTED = (*SECURITY_CORRECTIONS, *CORRECTED_RESULTS, *CHANGED_BETWEEN_RELEASES)
