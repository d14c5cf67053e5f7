"""Checks whether a second factor is required and whether a proof is accepted. Nodes do the cryptography; replays and guessing
are checked here, in log order.

**Every session of a user with a factor has passed a factor check.** Each rule that opens a session calls `admit`, and enrolling
the first factor ends all other sessions and tokens. So token refresh, cookies and session hand-over need no check.

**Correct and wrong codes take the same path** through the log, and both get the same response while the user is throttled. So
concurrent guesses, on any nodes, gain no speed. Passkeys and recovery codes cannot be guessed and are never throttled, so
guessing cannot lock their owner out.
"""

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

MAX_COUNTER = 1 << 62  # Bounds a proof's counter, so that `counter + 1` can still be encoded in a snapshot.


def is_required(tables: Tables, user_id: str) -> bool:
    """Return whether the policy requires this user to have a second factor. Service accounts are exempt: they cannot have one."""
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
    """Return whether the policy requires a second factor that the user has not enrolled yet."""
    return user_id not in tables.accounts.factors and is_required(tables, user_id)


def must_step_up(tables: Tables, user_id: str, session_id: str, now_ms: int) -> bool:
    """Return whether the user has a second factor and this session has not verified one recently."""
    user_factors = tables.accounts.factors.get(user_id)
    return user_factors is not None and dict(user_factors.fresh).get(session_id, 0) <= now_ms


def next_code_ms(own: UserFactors) -> int:
    """Return the earliest time at which the next TOTP code may be tried; 0 if there is no delay."""
    if own.failures < FREE_WRONG_CODES:
        return 0
    return own.failed_at_ms + min(
        MAX_CODE_DELAY_MS, FIRST_CODE_DELAY_MS << min(own.failures - FREE_WRONG_CODES, 16)
    )


def is_valid(own: UserFactors, proof: FactorProof) -> bool:
    """Return whether the proof matches one of the user's factors or codes and is not a replay."""
    if proof.method == "recovery-code":
        return proof.code_hash in own.recovery_hashes
    if proof.method == "operator-code":
        return max(own.operator_code_ms, own.factors[0].created_at_ms) < proof.counter < MAX_COUNTER
    return any(
        (factor.id, factor.kind) == (proof.factor_id, proof.method)
        and factor.next_counter <= proof.counter < MAX_COUNTER
        for factor in own.factors
    )


def check_passwordless(tables: Tables, user_id: str, proof: FactorProof) -> Code | None:
    """Return the error code if this passkey needs review and so cannot log in without a password; otherwise None."""
    user_factors = tables.accounts.factors.get(user_id)
    needs_review = user_factors is not None and any(
        factor.id == proof.factor_id and factor.needs_review for factor in user_factors.factors
    )
    return "factor-review-needed" if needs_review else None


def admit(
    tables: Tables, context: ApplyContext, user_id: str, session_id: str, proof: FactorProof | None
) -> Code | None:
    """Check and consume a session's second-factor proof. Return the error code, or None if the session is admitted.

    A refusal deliberately changes the state: wrong TOTP codes are counted.
    """
    user_factors, now_ms = tables.accounts.factors.get(user_id), context.now_ms
    if proof is None:
        return None if user_factors is None else "factor-needed"
    if user_factors is None:
        return "wrong-factor"
    if proof.method == "totp" and now_ms < next_code_ms(user_factors):
        return "too-many-attempts"
    accepted = is_valid(user_factors, proof)
    context.record(FactorChecked(user_id, proof.method, accepted, now_ms))
    if not accepted:
        if proof.method == "totp":
            tables.accounts.put_factors(
                replace(user_factors, failures=user_factors.failures + 1, failed_at_ms=now_ms)
            )
            if user_factors.failures + 1 == FREE_WRONG_CODES:
                context.record(CodesThrottled(user_id, now_ms))
        return "wrong-factor"
    if proof.method == "recovery-code":
        user_factors = replace(
            user_factors,
            recovery_hashes=tuple(
                code_hash for code_hash in user_factors.recovery_hashes if code_hash != proof.code_hash
            ),
        )
        context.record(FactorsChanged(user_id, "recovery-code-used", user_id, now_ms))
    elif proof.method == "operator-code":
        user_factors = replace(user_factors, operator_code_ms=proof.counter)
        context.record(FactorsChanged(user_id, "recovery-code-used", user_id, now_ms))
    else:
        user_factors = replace(
            user_factors,
            factors=tuple(
                _used(factor, proof, context) if factor.id == proof.factor_id else factor
                for factor in user_factors.factors
            ),
        )
    fresh = {
        fresh_session_id: until_ms
        for fresh_session_id, until_ms in user_factors.fresh
        if until_ms > now_ms and fresh_session_id in tables.accounts.sessions
    }
    fresh[session_id] = now_ms + STEP_UP_MS
    tables.accounts.put_factors(replace(user_factors, failures=0, failed_at_ms=0, fresh=tuple(fresh.items())))
    return None


def _used(factor: Factor, proof: FactorProof, context: ApplyContext) -> Factor:
    if factor.passkey is None:
        return replace(factor, next_counter=proof.counter + 1, used_at_ms=context.now_ms, needs_review=False)
    # Setting `next_counter` to this log index invalidates all earlier challenges, so challenges need not be stored.
    passkey = replace(factor.passkey, sign_count=proof.sign_count)
    return replace(
        factor, passkey=passkey, next_counter=context.index, used_at_ms=context.now_ms, needs_review=False
    )
