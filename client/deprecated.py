"""What earlier releases offered and later ones replaced. It stays for the programs that use it; new ones use the successors.

The modules of 0.2.0 that moved to `deskraft.client.admin` keep a file beside this one; the first release's top-level package
`client` is in `deskraft/compat/client`, and former keys of `--json` are in `cli/deprecated.py`. `tell` is in
`_session.py`, because every group of calls inherited it.
"""

from __future__ import annotations

import warnings

from deskraft.client.bookings import Bookings
from deskraft.client.errors import Refused
from deskraft.client.models import Calendar, Problem


class DeprecatedCalls(Bookings):
    """The deprecated methods of the client."""

    async def calendar(self) -> Calendar:
        """Deprecated: use `calendars`. The feed of the caller's bookings; raises Refused with status 404 when there is none."""
        feed = next((each for each in await self.calendars() if each.space_id is None), None)
        if feed is None:
            raise Refused(
                Problem("urn:deskraft:problem:not-found", "Not found", 404, "You have no calendar feed.")
            )
        return feed


def warn_moved(old: str, new: str) -> None:
    """Warn whoever imports the module `old`; call it at that module's top level."""
    warnings.warn(f"{old} is deprecated: import from {new}", DeprecationWarning, stacklevel=3)
