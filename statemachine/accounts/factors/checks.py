"""When a second factor is needed, and whether a proof is accepted. A node does the cryptography; replays and guesses are checked here, in
log order.

**Every session of a user with a factor has shown one.** Each rule that opens a session calls `admit`, and the first factor ends all other sessions
and tokens. So refresh, cookies and hand-over have nothing to check.

**Right and wrong codes take the same path** through the log, and while the user has to wait both get the same answer. So guesses that
arrive together, on any nodes, are no faster. Passkeys and recovery codes cannot be guessed and never wait: a guesser locks nobody out.
"""

from __future__ import annotations

from msgspec.structs import replace

from deskraft.statemachine.accounts.factors.model import (
    CodesThrottled,
    Factor,
    FactorChecked,
    FactorsChanged,
    UserFactors,
)
from deskraft.statemachine.accounts.sessions.model import FactorProof
from deskraft.statemachine.limits import FIRST_CODE_DELAY_MS, FREE_WRONG_CODES, MAX_CODE_DELAY_MS, STEP_UP_MS
from deskraft.statemachine.outcomes import Code
from deskraft.statemachine.store.tables import ApplyContext, Tables

MAX_COUNTER = 1 << 62  # so that the next one still fits into a snapshot


def is_required(tables: Tables, user_id: str) -> bool:
    """Whether the policy wants a factor of this user. A service account cannot have one."""
    accounts = tables.accounts
    if not accounts.factor_policy or user_id in accounts.services:
        return False
    required_of, account_status = accounts.factor_policy[0], accounts.statuses.get(user_id)
    is_staff = account_status is not None and bool(account_status.staff_of)
    return (
        required_of == "everybody"
        or user_id in accounts.administrators
        or (required_of == "staff" and is_staff)
    )


def must_enrol(tables: Tables, user_id: str) -> bool:
    """Whether the user lacks a factor that the policy wants."""
    return user_id not in tables.accounts.factors and is_required(tables, user_id)


def must_step_up(tables: Tables, user_id: str, session_id: str, now_ms: int) -> bool:
    """Whether the user has a factor that this session has not shown lately."""
    own = tables.accounts.factors.get(user_id)
    return own is not None and dict(own.fresh).get(session_id, 0) <= now_ms


def next_code_ms(own: UserFactors) -> int:
    """The earliest time at which the next TOTP code is checked."""
    if own.failures < FREE_WRONG_CODES:
        return 0
    return own.failed_at_ms + min(
        MAX_CODE_DELAY_MS, FIRST_CODE_DELAY_MS << min(own.failures - FREE_WRONG_CODES, 16)
    )


def is_valid(own: UserFactors, proof: FactorProof) -> bool:
    """Whether the proof is of one of these factors, and was not used before."""
    if proof.method == "recovery-code":
        return proof.code_hash in own.recovery_hashes
    if proof.method == "operator-code":
        return max(own.operator_code_ms, own.factors[0].created_at_ms) < proof.counter < MAX_COUNTER
    return any(
        (each.id, each.kind) == (proof.factor_id, proof.method)
        and each.next_counter <= proof.counter < MAX_COUNTER
        for each in own.factors
    )


def check_passwordless(tables: Tables, user_id: str, proof: FactorProof) -> Code | None:
    """Why this passkey cannot replace the password; None when it can."""
    own = tables.accounts.factors.get(user_id)
    held = own is not None and any(each.id == proof.factor_id and each.needs_review for each in own.factors)
    return "factor-review-needed" if held else None


def admit(
    tables: Tables, context: ApplyContext, user_id: str, session_id: str, proof: FactorProof | None
) -> Code | None:
    """Use up the proof for a session, or say why not. This refusal changes the state on purpose: a wrong code is counted."""
    own, now_ms = tables.accounts.factors.get(user_id), context.now_ms
    if proof is None:
        return None if own is None else "factor-needed"
    if own is None:
        return "wrong-factor"
    if proof.method == "totp" and now_ms < next_code_ms(own):
        return "too-many-attempts"
    accepted = is_valid(own, proof)
    context.record(FactorChecked(user_id, proof.method, accepted, now_ms))
    if not accepted:
        if proof.method == "totp":
            tables.accounts.put_factors(replace(own, failures=own.failures + 1, failed_at_ms=now_ms))
            if own.failures + 1 == FREE_WRONG_CODES:
                context.record(CodesThrottled(user_id, now_ms))
        return "wrong-factor"
    if proof.method == "recovery-code":
        own = replace(
            own, recovery_hashes=tuple(each for each in own.recovery_hashes if each != proof.code_hash)
        )
        context.record(FactorsChanged(user_id, "recovery-code-used", user_id, now_ms))
    elif proof.method == "operator-code":
        own = replace(own, operator_code_ms=proof.counter)
        context.record(FactorsChanged(user_id, "recovery-code-used", user_id, now_ms))
    else:
        own = replace(
            own,
            factors=tuple(
                _used(each, proof, context) if each.id == proof.factor_id else each for each in own.factors
            ),
        )
    fresh = {
        each: until_ms
        for each, until_ms in own.fresh
        if until_ms > now_ms and each in tables.accounts.sessions
    }
    fresh[session_id] = now_ms + STEP_UP_MS
    tables.accounts.put_factors(replace(own, failures=0, failed_at_ms=0, fresh=tuple(fresh.items())))
    return None


def _used(factor: Factor, proof: FactorProof, context: ApplyContext) -> Factor:
    if factor.passkey is None:
        return replace(factor, next_counter=proof.counter + 1, used_at_ms=context.now_ms, needs_review=False)
    # This spends every challenge that was made before this entry, so none has to be stored.
    passkey = replace(factor.passkey, sign_count=proof.sign_count)
    return replace(
        factor, passkey=passkey, next_counter=context.index, used_at_ms=context.now_ms, needs_review=False
    )
