"""The second-factor workload. Users build their proofs from a member's state, and sometimes replay an old proof or omit it."""

import random
from collections import Counter
from collections.abc import Iterator

from msgspec.structs import replace

from deskraft.statemachine.accounts.factors.model import (
    AddFactor,
    Factor,
    FactorsChanged,
    KeepFactor,
    Passkey,
    PasskeyLogIn,
    RemoveFactor,
    RenewRecoveryCodes,
    RequiredOf,
    RequireFactors,
    ResetFactors,
    StepUp,
    UserFactors,
)
from deskraft.statemachine.accounts.sessions.model import FactorProof, OpenSession
from deskraft.statemachine.accounts.users.model import RoleChanged, StaffChanged
from deskraft.statemachine.limits import RECOVERY_CODES
from deskraft.statemachine.state import State
from scripts.tools.simulator.workloads.clients import Operation
from scripts.tools.simulator.workloads.user_actions import DEPUTY, HEAD, Chosen

# The policy "everybody" is left out, because the basic workload's clients cannot enrol a factor.
POLICIES: tuple[RequiredOf, ...] = (
    "nobody",
    "admins",
    "staff",
)
WITHOUT_FACTOR = ("log-in", "add-factor", "change-password", "log-out-everywhere", "erase")
# Actions that nodes perform without a user session.
WITHOUT_SESSION = ("add-data-key", "rewrap", "renew-key")


def with_proof(chosen: Chosen, state: State, rng: random.Random) -> Chosen:
    """Add a second-factor proof to most log-ins of users who have a factor. Return other commands unchanged."""
    kind, command = chosen
    if (
        not isinstance(command, OpenSession)
        or command.user_id not in state.accounts.factors
        or rng.random() < 0.3
    ):
        return chosen
    proof = _proof(state.accounts.factors[command.user_id], rng)
    if proof.method == "passkey" and rng.random() < 0.5:
        return kind, PasskeyLogIn(command.session_id, command.user_id, command.lifetime_ms, proof)
    return kind, replace(command, proof=proof)


def next_act(user_id: str, name: str, state: State, regulars: tuple[str, ...], rng: random.Random) -> Chosen:
    """Choose a second-factor action. The head administrator adds no factor, because that would end other workloads' sessions."""
    if user_id == HEAD:
        return "reset-factors", ResetFactors(regulars[0])
    own, roll = state.accounts.factors.get(user_id), rng.random()
    hashes = tuple(f"{name}.{number}".encode() for number in range(RECOVERY_CODES))
    if own is None or roll < 0.1:
        kinds = Factor(name, name, b"seed", None), Factor(name, name, b"", Passkey(b"id", b"key", 0))
        return "add-factor", AddFactor(rng.choice(kinds), hashes)
    if user_id == DEPUTY and roll > 0.5:
        return "factor-policy", RequireFactors(rng.choice(POLICIES))
    if roll < 0.25:
        return "remove-factor", RemoveFactor(rng.choice(own.factors).id)
    if roll < 0.35:
        return "recovery-codes", RenewRecoveryCodes(hashes)
    if roll < 0.4:
        return "keep-factor", KeepFactor(rng.choice(own.factors).id)
    return "step-up", StepUp(_proof(own, rng))


def _proof(own: UserFactors, rng: random.Random) -> FactorProof:
    if own.recovery_hashes and rng.random() < 0.2:
        return FactorProof("recovery-code", code_hash=own.recovery_hashes[0])
    factor = rng.choice(own.factors)
    return FactorProof(factor.kind, factor.id, 0 if rng.random() < 0.3 else factor.next_counter)


def complaints(operations: list[Operation]) -> list[str]:
    """Return a violation message for each second-factor proof that was accepted more than once."""
    accepted = [
        getattr(each.command, "proof", None)
        for each in operations
        if each.outcome is not None and each.outcome.ok
    ]
    proofs = [each for each in accepted if each is not None]
    return [f"{each} was accepted twice" for each in dict.fromkeys(proofs) if proofs.count(each) > 1]


def policy_complaints(operations: list[Operation], state: State) -> Iterator[str]:
    """Yield a violation for each change made by a user who lacked a second factor that the policy required at that log position."""
    policies = {
        (each.index, each.position): each.detail
        for each in state.audit.newer(0)
        if each.what == "factors-required"
    }
    # Operations by log position. Several can share one, because a no-op returns the position of the next change.
    askers: dict[tuple[int, int], list[Operation]] = {}
    for each in operations:
        if each.outcome is not None and each.outcome.ok and each.kind not in WITHOUT_FACTOR + WITHOUT_SESSION:
            askers.setdefault((each.outcome.index, each.outcome.position), []).append(each)
    policy, roles, is_staff, held = "nobody", {HEAD: "admin"}, dict[str, bool](), Counter[str]()
    for index, position, event in state.feed.after((0, 0), len(state.feed)):
        for each in askers.get((index, position), ()) if policy != "nobody" else ():
            wanted = roles.get(each.user) == "admin" or (policy == "staff" and is_staff.get(each.user))
            if wanted and not held[each.user]:
                yield f"{each.user} did {each.kind} at {index}.{position} without a factor"
        policy = policies.get((index, position), policy)
        if isinstance(event, RoleChanged):
            roles[event.user_id] = event.role
        elif isinstance(event, StaffChanged):
            is_staff[event.user_id] = bool(event.staff_of)
        elif isinstance(event, FactorsChanged):
            held[event.user_id] += {"added": 1, "removed": -1, "reset": -held[event.user_id]}.get(
                event.what, 0
            )
