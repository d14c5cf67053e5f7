"""People with second factors. They take their proofs from what some member knows, and at times repeat an old one or show none."""

from __future__ import annotations

import random

from msgspec.structs import replace

from deskraft.statemachine.commands import OpenSession
from deskraft.statemachine.limits import RECOVERY_CODES
from deskraft.statemachine.records import FactorProof
from deskraft.statemachine.records.factors import (
    AddFactor,
    Factor,
    Passkey,
    PasskeyLogIn,
    RemoveFactor,
    RenewRecoveryCodes,
    ResetFactors,
    StepUp,
    UserFactors,
)
from deskraft.statemachine.state import State
from scripts.tools.simulator.workloads.clients import Operation
from scripts.tools.simulator.workloads.people import Chosen


def with_proof(chosen: Chosen, state: State, dice: random.Random) -> Chosen:
    """The log-in of somebody who has a factor; anything else as it is."""
    kind, command = chosen
    if (
        not isinstance(command, OpenSession)
        or command.user_id not in state.accounts.factors
        or dice.random() < 0.3
    ):
        return chosen
    proof = _proof(state.accounts.factors[command.user_id], dice)
    if proof.method == "passkey" and dice.random() < 0.5:
        return kind, PasskeyLogIn(command.session_id, command.user_id, command.lifetime_ms, proof)
    return kind, replace(command, proof=proof)


def next_act(user_id: str, name: str, state: State, regulars: tuple[str, ...], dice: random.Random) -> Chosen:
    """What a regular does about their factors, or somebody else about those of the first regular."""
    if user_id not in regulars:
        return "reset-factors", ResetFactors(regulars[0])
    own, roll = state.accounts.factors.get(user_id), dice.random()
    hashes = tuple(f"{name}.{number}".encode() for number in range(RECOVERY_CODES))
    if own is None or roll < 0.1:
        kinds = Factor(name, name, b"seed", None), Factor(name, name, b"", Passkey(b"id", b"key", 0))
        return "add-factor", AddFactor(dice.choice(kinds), hashes)
    if roll < 0.25:
        return "remove-factor", RemoveFactor(dice.choice(own.factors).id)
    if roll < 0.35:
        return "recovery-codes", RenewRecoveryCodes(hashes)
    return "step-up", StepUp(_proof(own, dice))


def _proof(own: UserFactors, dice: random.Random) -> FactorProof:
    if own.recovery_hashes and dice.random() < 0.2:
        return FactorProof("recovery-code", code_hash=own.recovery_hashes[0])
    factor = dice.choice(own.factors)
    return FactorProof(factor.kind, factor.id, 0 if dice.random() < 0.3 else factor.next_counter)


def complaints(operations: list[Operation]) -> list[str]:
    """No proof was accepted twice."""
    accepted = [
        getattr(each.command, "proof", None)
        for each in operations
        if each.outcome is not None and each.outcome.ok
    ]
    proofs = [each for each in accepted if each is not None]
    return [f"{each} was accepted twice" for each in dict.fromkeys(proofs) if proofs.count(each) > 1]
