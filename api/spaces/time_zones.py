"""Records this node's time zone data in the log."""

from __future__ import annotations

import asyncio
import logging
import time

from deskraft.api.core.local_time import UnknownZoneError, zone_of
from deskraft.api.core.transport.pacing import paced
from deskraft.api.core.zone_offsets import offsets_of
from deskraft.node.replica import OutcomeUnknownError, OverloadedError, Replica, UnavailableError
from deskraft.node.runtime.timers import until_next
from deskraft.statemachine.spaces.spaces.model import Offsets
from deskraft.statemachine.spaces.time_zones.model import NoteZoneData
from deskraft.statemachine.versions import SINCE

POLL_SECONDS = 1.0
# Poll faster during start-up, so that a new cluster finishes its initial log writes quickly.
STARTUP_SECONDS, STARTUP_POLL_SECONDS = 10.0, 0.05

log = logging.getLogger("deskraft.node")


async def keep_zones_noted(replica: Replica) -> None:
    """Keep recording time zone data in the log for the node's lifetime. Each zone is recorded once per process, so that nodes
    with different data do not keep overwriting each other.
    """
    noted: set[str] = set()
    started_at = time.monotonic()
    while True:
        try:
            await note_zones(replica, noted)
        except (UnavailableError, OutcomeUnknownError, OverloadedError) as error:
            log.debug("event=zone-data-postponed: %r", error)  # The next iteration retries.
        starting = not noted and time.monotonic() < started_at + STARTUP_SECONDS
        await asyncio.sleep(STARTUP_POLL_SECONDS if starting else until_next(POLL_SECONDS))


async def note_zones(replica: Replica, noted: set[str]) -> None:
    """Record this node's UTC offsets for each zone that is not in `noted` and differs from the replicated state. Propagates
    exceptions from `Replica.execute`.
    """
    names = {space.timezone for space in replica.state.spaces.by_id.values()} - noted
    if not names or replica.state.version < SINCE["NoteZoneData"]:
        return
    await replica.read_index(POLL_SECONDS)
    async for name in paced(sorted(names), 1):
        offsets, history = current_offsets(name), replica.state.zone_data.get(name)
        if offsets and (not history or history[-1].offsets != offsets):
            outcome = await replica.execute(
                NoteZoneData(name, offsets), scope="zones:", key=None, fingerprint=b"", session_id="", timeout_seconds=POLL_SECONDS
            )  # fmt: skip
            if not outcome.ok:
                continue
        noted.add(name)


def current_offsets(name: str) -> Offsets:
    """Return a time zone's offsets, or an empty tuple if this node lacks the zone. `deskraft cluster doctor` reports missing
    zones separately.
    """
    try:
        return offsets_of(zone_of(name))
    except UnknownZoneError:
        return ()
