"""Passes in the annex: administrators require, grant and correct them, while everybody goes on booking."""

from __future__ import annotations

import random
from collections import Counter
from collections.abc import Iterator
from typing import TYPE_CHECKING

from msgspec.structs import replace

from deskraft.statemachine.accounts.groups.model import ChangeGroup, PutGroup
from deskraft.statemachine.accounts.users.model import SetRole
from deskraft.statemachine.booking.bookings.model import SeatBooked
from deskraft.statemachine.booking.passes.model import AccountKey, Adjustment, AdjustPasses, Lot
from deskraft.statemachine.limits import MAX_CELL
from deskraft.statemachine.spaces.spaces.model import ChangeConsent, ReviseSpace, SpaceRevised
from deskraft.statemachine.spaces.spaces.rules import rules_of
from deskraft.statemachine.state import State
from scripts.tools.model.passes import violations
from scripts.tools.simulator.workloads.people import ANNEX, Chosen, windows_under

if TYPE_CHECKING:
    from scripts.tools.simulator.workloads.product import Act

TEAM = "team"


def pass_keeper(name: str, state: State, regulars: tuple[str, ...], dice: random.Random) -> Chosen:
    """Some passes expire within seconds."""
    rules, user_id, roll = rules_of(state, ANNEX), dice.choice(regulars), dice.random()
    if TEAM not in state.accounts.groups:
        return "group", PutGroup(TEAM, TEAM, new=True)
    if not rules.policy.passes_required:
        space, rules = (
            state.spaces.by_id[ANNEX],
            replace(rules, policy=replace(rules.policy, passes_required=True)),
        )
        terms = space.revision, space.name, space.timezone, space.slot_minutes, rules
        return "require-passes", ReviseSpace(
            ANNEX, *terms, (), MAX_CELL, ChangeConsent("", "keep", name), windows_under(rules)
        )
    if roll < 0.15:
        change = ((), (user_id,)) if TEAM in state.accounts.groups_of(user_id) else ((user_id,), ())
        return "members", ChangeGroup(TEAM, *change)
    key = dice.choice((AccountKey(user_id, "", "day"), AccountKey("", TEAM, "day")))
    if roll < 0.35:
        return "correct-passes", AdjustPasses(
            (Adjustment("correct", key, Lot(dice.choice((-2, -1, 1))), name),)
        )
    lot = Lot(1, dice.randint(1, 10**6), state.now_ms + dice.randint(1, 5_000)) if roll < 0.8 else Lot(1)
    return "grant-passes", AdjustPasses((Adjustment("grant", key, lot),))


def pass_complaints(acts: list[Act], state: State, regulars: tuple[str, ...]) -> Iterator[str]:
    """Passes add up, a grant counts once however often it was sent, and a booking that needed a pass has one."""
    yield from violations(state)
    acknowledged: Counter[AccountKey] = Counter()
    possible: Counter[AccountKey] = Counter()
    payers = set(regulars)
    for act in acts:
        command, outcome = act.operation.command, act.operation.outcome
        if isinstance(command, SetRole):
            payers.discard(command.user_id)
        elif isinstance(command, AdjustPasses) and command.items[0].kind == "grant":
            acknowledged[command.items[0].key] += outcome is not None and outcome.ok
            possible[command.items[0].key] += 1 if outcome is None else outcome.ok
    for key, account in state.passes.accounts.items():
        if not acknowledged[key] <= account.granted <= possible[key]:
            yield f"{key} was granted {acknowledged[key]} passes, and has got {account.granted}"
    is_required = False
    for _, _, event in state.feed.after((0, 0), len(state.feed)):
        if isinstance(event, SpaceRevised) and event.space.id == ANNEX:
            is_required = event.rules.policy.passes_required
        elif is_required and isinstance(event, SeatBooked) and event.booking.space_id == ANNEX:
            booking = event.booking
            is_unchanged = state.bookings.by_id.get(booking.id) == booking
            if is_unchanged and booking.user_id in payers and booking.id not in state.passes.payments:
                yield f"{booking.id} was booked without a pass"
