"""Offers this node's time zone data to the log, which takes it if it lacks the zone or has older data."""

import asyncio
import logging
import time

from deskraft.api.core.transport.pacing import paced
from deskraft.node.replica import OutcomeUnknownError, OverloadedError, Replica, UnavailableError
from deskraft.node.runtime.timers import until_next
from deskraft.node.time_zones import own_offsets
from deskraft.statemachine import gates
from deskraft.statemachine.spaces.time_zones.model import NoteZoneData
from deskraft.statemachine.state import State
from deskraft.statemachine.versions import SINCE
from deskraft.timezone_data import knows_timezone, timezone_release

POLL_SECONDS = 1.0
# Poll faster during start-up, so that a new cluster finishes its initial log writes quickly.
STARTUP_SECONDS, STARTUP_POLL_SECONDS = 10.0, 0.05

log = logging.getLogger("deskraft.node")


async def keep_zones_noted(replica: Replica) -> None:
    """Keep offering time zone data to the log for the node's lifetime."""
    started_at = time.monotonic()
    while True:
        try:
            await note_zones(replica)
        except (UnavailableError, OutcomeUnknownError, OverloadedError) as error:
            log.debug("event=zone-data-postponed: %r", error)  # The next iteration retries.
        starting = time.monotonic() < started_at + STARTUP_SECONDS
        await asyncio.sleep(STARTUP_POLL_SECONDS if starting else until_next(POLL_SECONDS))


async def note_zones(replica: Replica) -> None:
    """Propose this node's UTC offsets for `zones_to_note`. Propagates exceptions from `Replica.execute`."""
    if not zones_to_note(replica.state):
        return
    await replica.read_index(POLL_SECONDS)
    async for name in paced(zones_to_note(replica.state), 1):
        command = NoteZoneData(name, own_offsets(name), _offered_release(replica.state, name))
        await replica.execute(
            command, scope="zones:", key=None, fingerprint=b"", session_id="", timeout_seconds=POLL_SECONDS
        )


def zones_to_note(state: State) -> list[str]:
    """Return the spaces' zones for which this node has data, while the log has none or older data."""
    if state.version < SINCE["NoteZoneData"]:
        return []
    names = {space.timezone for space in state.spaces.by_id.values()}
    return sorted(name for name in names if _is_wanted(state, name) and knows_timezone(name))


def _is_wanted(state: State, name: str) -> bool:
    history = state.zone_data.get(name)
    return not history or history[-1].release < _offered_release(state, name)


def _offered_release(state: State, name: str) -> str:
    """Return the release of this node's data, or "" under rules that cannot move bookings yet."""
    return timezone_release(name) if state.version >= gates.ZONE_DATA_MOVES_BOOKINGS else ""
