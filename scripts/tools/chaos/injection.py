"""Injects a run's faults at random intervals, and explains which kinds were left out."""

import asyncio
import time

from deskraft.client.errors import DeskraftError
from scripts.tools.chaos.deck import Deck
from scripts.tools.chaos.faults import FAULTS, Nemesis
from scripts.tools.chaos.faults.testbed import FaultSetupError
lazy from scripts.tools.chaos.runner import Plan

OVERLAP_SHARE = 0.3  # The probability that a fault begins while the previous one is still active.
NO_TURN = "the run ended before its turn"
NO_EFFECT = "it had no effect at its turn: its set-up failed, or there was nothing to damage"


async def inject_until(nemesis: Nemesis, plan: Plan, until: float) -> dict[str, str]:
    """Inject the plan's faults until the time `until`. Return the reason for each of its kinds that was not injected."""
    deck = Deck(plan.faults, plan.seed)
    async with asyncio.TaskGroup() as tasks:
        active: dict[asyncio.Task[None], str] = {}
        while time.monotonic() < until or len(nemesis.faults) < plan.least_faults:
            name = deck.deal(nemesis.injected)
            if not plan.overlapping:
                await asyncio.sleep(plan.every_seconds * nemesis.rng.uniform(0.2, 0.4))
                # The rest of the interval is left for recovery.
                await inject(nemesis, name, plan.every_seconds * nemesis.rng.uniform(0.3, 0.6))
                continue
            await asyncio.sleep(plan.every_seconds * nemesis.rng.uniform(0.3, 1.0))
            active = {task: kind for task, kind in active.items() if not task.done()}
            if active and not (
                _may_overlap(name, list(active.values())) and nemesis.rng.random() < OVERLAP_SHARE
            ):
                await asyncio.wait(active)
                await asyncio.sleep(plan.every_seconds * nemesis.rng.uniform(0.3, 1.0))
            seconds = plan.every_seconds * nemesis.rng.uniform(0.3, 1.0)
            active[tasks.create_task(inject(nemesis, name, seconds))] = name
            await asyncio.sleep(0)  # Let the fault begin, so that it counts towards `least_faults`.
    missing = [name for name in plan.faults if name not in nemesis.injected]
    return {name: NO_EFFECT if name in deck.dealt else NO_TURN for name in missing}


def _may_overlap(name: str, active: list[str]) -> bool:
    """Return whether the fault may begin now. Some pairs of faults could wait for each other forever."""
    return len(active) == 1 and FAULTS[name].beside and not FAULTS[active[0]].exclusive


async def inject(nemesis: Nemesis, name: str, seconds: float) -> None:
    """Inject one fault and let it heal. A failure of either goes into the verdict, so that the run can continue."""
    began = time.monotonic()
    try:
        await FAULTS[name].inject(nemesis, seconds)
    except FaultSetupError as error:
        concurrent = [fault for fault in nemesis.faults if not fault.ended or fault.ended > began]
        # Another fault may have taken down the node that this one needed.
        if any(fault.down and fault.kind != name for fault in concurrent):
            nemesis.verdict.not_judged.append(f"{name} during another fault")
        else:
            nemesis.verdict.errors.append(f"the set-up of {name} failed: {error}")
    except (AssertionError, TimeoutError, DeskraftError) as error:
        nemesis.verdict.behaviour.append(f"{name} did not heal: {error}")
