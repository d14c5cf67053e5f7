"""Faults outside the cluster: thousands of event streams, and a crash of the webhook receiver.

Open event streams cost a member memory and connections, but must not stop it from serving requests. Like most browser pages,
most streams wait for events that never occur; a few receive all events. At the end those few are compared: each must have its
events in order, exactly once and without gaps.
"""

import asyncio

from scripts.tools.chaos.faults.nemesis import Nemesis
from scripts.tools.chaos.faults.testbed import FaultSetupError
from scripts.tools.cluster.listeners import Listener, allow_descriptors, open_streams

STREAMS = 2000
UNFILTERED = 40  # Number of streams that subscribe to all events.
QUIET = "?type=deskraft.space"  # A filter for space changes, which are rare or absent in a chaos run.
# Acceptable rejections of a stream, by a member that has no leader or has reached its stream limit.
TURNED_AWAY = (
    b"lost",
    b"HTTP/1.1 429",
    b"HTTP/1.1 503",
)
# Descriptors that this process needs: one set of streams, a second set from an overlapping fault, and everything else.
DESCRIPTORS = 3 * STREAMS + 1000


def missing_descriptors() -> str:
    """Raise this process's descriptor limit for the `streams` fault. Return the reason if that fails, else an empty string."""
    return "" if allow_descriptors(DESCRIPTORS) else f"this process may not open {DESCRIPTORS} files"


async def streams(nemesis: Nemesis, seconds: float) -> None:
    """Open thousands of event streams on one member at once, hold them for `seconds`, then abort them all together."""
    node = nemesis.victim()
    with nemesis.injecting("streams", node.id, down=False):
        opened = await open_streams(
            node.api,
            STREAMS,
            lambda _: "",
            lambda number: "" if number < UNFILTERED else QUIET,
        )
        crowd = [one for one in opened if isinstance(one, Listener)]
        lines = {one for one in opened if isinstance(one, bytes) and one.startswith(b"HTTP")}
        nemesis.verdict.behaviour += [
            f"{node.id} answered {line.decode()} to a stream"
            for line in lines
            if not line.startswith(TURNED_AWAY)
        ]
        try:
            unfiltered = [one for one in opened[:UNFILTERED] if isinstance(one, Listener)]
            begun = [len(one.places) for one in unfiltered]
            await asyncio.sleep(seconds)
            heard = [
                one.places[was:]
                for one, was in zip(unfiltered, begun, strict=True)
                if not one.transport.is_closing()
            ]
        finally:
            for one in crowd:
                one.transport.abort()
    if not unfiltered:
        raise FaultSetupError(f"{node.id} opened none of the streams that are compared")
    nemesis.verdict.safety += find_violations(node.id, heard)


async def receiver(nemesis: Nemesis, seconds: float) -> None:
    """Kill the webhook receiver, then restart it with its existing file of deliveries."""
    assert nemesis.receiver is not None
    with nemesis.injecting("receiver", down=False):
        nemesis.receiver.kill()
        try:
            await asyncio.sleep(seconds)
        finally:
            nemesis.receiver.start()


def find_violations(member: str, heard: list[list[tuple[int, int]]]) -> list[str]:
    """Return violations for duplicate, reordered or missing events among one member's streams over the same period."""
    wrong = [
        f"a stream of {member} received an event twice or out of order"
        for one in heard
        if one != sorted(set(one))
    ]
    everything = sorted({place for one in heard for place in one})
    for one in heard:
        # A stream that started late or ended early has only a range of the events, but that range must have no gaps.
        inside = [place for place in everything if one and one[0] <= place <= one[-1]]
        if inside != one:
            wrong.append(f"a stream of {member} missed {sorted(set(inside) - set(one))[:3]}")
    return wrong
