"""Faults in which a member or an administrator sends legitimate but maximally expensive writes.

The normal clients must be served meanwhile (`scripts.tools.chaos.service.honest`).
"""

import time
from collections.abc import Iterator
from contextlib import contextmanager

from deskraft.client.errors import DeskraftError
from scripts.tools.chaos.faults.nemesis import Nemesis
from scripts.tools.chaos.faults.operators import operator, patiently
from scripts.tools.chaos.faults.testbed import FaultSetupError
from scripts.tools.cluster import heavy_writes


async def make_space(nemesis: Nemesis) -> None:
    """Create the large space for expensive requests, unless it exists. Raises FaultSetupError."""
    try:
        async with operator(nemesis) as admin:
            await patiently(lambda: heavy_writes.make_space(admin))
    except DeskraftError as error:
        raise FaultSetupError(f"the large space could not be created: {error}") from error


@contextmanager
def _writer(nemesis: Nemesis) -> Iterator[heavy_writes.HeavyWriter]:
    """Yield a writer, and raise FaultSetupError unless it cancels bookings. Once it has, the cluster may turn it away."""
    writer = heavy_writes.HeavyWriter(nemesis.cluster.urls, nemesis.rng)
    reason = "its requests were refused"
    try:
        yield writer
    except DeskraftError as error:
        reason = str(error)
    nemesis.heavy_requests += writer.requests
    nemesis.heavy_cancellations += writer.cancellations
    nemesis.verdict.errors += writer.mistakes
    if not writer.cancellations:
        raise FaultSetupError(f"it cancelled no booking: {reason}")


async def member(nemesis: Nemesis, seconds: float) -> None:
    """As one user, repeatedly book and cancel hundreds of dates."""
    with nemesis.injecting("heavy-member", down=False), _writer(nemesis) as writer:
        until = time.monotonic() + seconds
        await make_space(nemesis)
        await writer.as_member(until)


async def administrator(nemesis: Nemesis, seconds: float) -> None:
    """As an administrator, repeatedly change the rules so that hundreds of bookings are cancelled."""
    with nemesis.injecting("heavy-administrator", down=False), _writer(nemesis) as writer:
        until = time.monotonic() + seconds
        await make_space(nemesis)
        async with operator(nemesis) as admin:
            await writer.as_administrator(admin, until)
