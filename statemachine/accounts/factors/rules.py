"""The rules of second factors: enrolment, step-up, log-in by a passkey, the policy, and an administrator's reset."""

from msgspec.structs import replace

from deskraft.statemachine import validation
from deskraft.statemachine.accounts.audit import rules as audit
from deskraft.statemachine.accounts.factors import checks as factor_checks
from deskraft.statemachine.accounts.factors.model import (
    AddFactor,
    FactorChange,
    FactorsChanged,
    KeepFactor,
    PasskeyLogIn,
    RemoveFactor,
    RenewRecoveryCodes,
    RequireFactors,
    ResetFactors,
    StepUp,
    UserFactors,
)
from deskraft.statemachine.accounts.revocation import rules as revocation
from deskraft.statemachine.accounts.revocation.model import Cause
from deskraft.statemachine.accounts.sessions import rules as sessions
from deskraft.statemachine.accounts.sso.rules import noted
from deskraft.statemachine.accounts.users import rules as users
from deskraft.statemachine.accounts.users.model import (
    NO_PASSWORD,
)
from deskraft.statemachine.booking.policies import is_administrator
from deskraft.statemachine.limits import (
    MAX_ENROLLED_USERS,
    MAX_FACTORS_PER_USER,
    MAX_SESSION_LIFETIME_MS,
    RECOVERY_CODES,
    STEP_UP_MS,
)
from deskraft.statemachine.outcomes import Outcome
from deskraft.statemachine.protocol import Envelope
from deskraft.statemachine.registry import rule
from deskraft.statemachine.store.tables import ApplyContext, Tables


# Allowed when disks are full, because a user who must enrol cannot cancel bookings until enrolled. MAX_ENROLLED_USERS bounds the growth.
@rule(AddFactor, by_token=False, step_up=True, before_enrolment=True, grows=False, waits_for_upgrade=True)
def add(tables: Tables, context: ApplyContext, envelope: Envelope, command: AddFactor) -> Outcome:
    """Enrol a second factor. The user's first factor ends their other sessions and their tokens."""
    factor, user_id = replace(command.factor, created_at_ms=context.now_ms), envelope.scope
    if (
        not validation.is_id(factor.id)
        or not validation.is_text(factor.name)
        or bool(factor.seed) == bool(factor.passkey)
        or len(command.recovery_hashes) != RECOVERY_CODES
    ):
        return context.refuse("malformed")
    user_factors = tables.accounts.factors.get(user_id)
    if user_factors is None:
        if len(tables.accounts.factors) >= MAX_ENROLLED_USERS:
            return context.refuse("too-many-factors")
        revocation.revoke(tables, context, user_id, Cause.FACTORS, "factors-changed", but=envelope.session_id)
        user_factors = UserFactors(
            user_id, (), command.recovery_hashes, fresh=((envelope.session_id, context.now_ms + STEP_UP_MS),)
        )
    elif len(user_factors.factors) >= MAX_FACTORS_PER_USER:
        return context.refuse("too-many-factors")
    elif any(enrolled.id == factor.id for enrolled in user_factors.factors):
        return context.refuse("wrong-factor")
    return _changed(
        tables, context, envelope, replace(user_factors, factors=(*user_factors.factors, factor)), "added"
    )


@rule(RemoveFactor, by_token=False, step_up=True, grows=False, waits_for_upgrade=True)
def remove(tables: Tables, context: ApplyContext, envelope: Envelope, command: RemoveFactor) -> Outcome:
    """Remove a second factor. Removing the last factor also deletes the recovery codes."""
    user_factors = tables.accounts.factors.get(envelope.scope)
    if user_factors is None or all(factor.id != command.factor_id for factor in user_factors.factors):
        return context.refuse("factor-not-found")
    remaining = tuple(factor for factor in user_factors.factors if factor.id != command.factor_id)
    if not remaining and factor_checks.is_required(tables, user_factors.user_id):
        return context.refuse("last-factor")
    return _changed(tables, context, envelope, replace(user_factors, factors=remaining), "removed")


@rule(KeepFactor, by_token=False, step_up=True, grows=False, waits_for_upgrade=True)
def keep(tables: Tables, context: ApplyContext, envelope: Envelope, command: KeepFactor) -> Outcome:
    """Clear a factor's `needs_review` flag, once the user has confirmed that the factor is theirs."""
    user_factors = tables.accounts.factors.get(envelope.scope)
    if user_factors is None or all(factor.id != command.factor_id for factor in user_factors.factors):
        return context.refuse("factor-not-found")
    factors = tuple(
        replace(factor, needs_review=False) if factor.id == command.factor_id else factor
        for factor in user_factors.factors
    )
    tables.accounts.put_factors(replace(user_factors, factors=factors))
    return Outcome("ok", context.index, len(context.events))


@rule(RenewRecoveryCodes, by_token=False, step_up=True, grows=False, waits_for_upgrade=True)
def renew_recovery_codes(
    tables: Tables, context: ApplyContext, envelope: Envelope, command: RenewRecoveryCodes
) -> Outcome:
    """Replace the user's recovery codes, which invalidates the old codes."""
    if len(command.recovery_hashes) != RECOVERY_CODES:
        return context.refuse("malformed")
    user_factors = tables.accounts.factors.get(envelope.scope)
    if user_factors is None:
        return context.refuse("factor-setup-needed")
    return _changed(
        tables,
        context,
        envelope,
        replace(user_factors, recovery_hashes=command.recovery_hashes),
        "recovery-codes-renewed",
    )


@rule(StepUp, by_token=False, step_up=False, grows=False, waits_for_upgrade=True)
def step_up(tables: Tables, context: ApplyContext, envelope: Envelope, command: StepUp) -> Outcome:
    """Verify a second factor and allow this session to send sensitive commands for STEP_UP_MS."""
    position = len(context.events)
    violation = factor_checks.admit(tables, context, envelope.scope, envelope.session_id, command.proof)
    return Outcome(violation or "ok", context.index, position)


@rule(PasskeyLogIn, session=False, grows=False, waits_for_upgrade=True)
def log_in(tables: Tables, context: ApplyContext, _envelope: Envelope, command: PasskeyLogIn) -> Outcome:
    """Log in with a passkey alone. This is allowed only where a password log-in is, so it cannot bypass single sign-on."""
    proof, user = command.proof, tables.accounts.users.get(command.user_id)
    if not validation.is_id(command.session_id) or not 0 < command.lifetime_ms <= MAX_SESSION_LIFETIME_MS:
        return context.refuse("malformed")
    if user is None or proof is None or proof.method != "passkey":
        return context.refuse("wrong-factor")
    if users.is_blocked(tables, user.id):
        return context.refuse("user-blocked")
    if user.password_hash == NO_PASSWORD:
        return context.refuse("passwords-off")
    if command.session_id in tables.accounts.sessions:
        return context.refuse("duplicate-id")
    violation = (
        sessions.check_password_login(tables, user)
        or factor_checks.check_passwordless(tables, user.id, proof)
        or factor_checks.admit(tables, context, user.id, command.session_id, proof)
    )
    if violation is not None:
        return context.refuse(violation)
    sessions.make_room_for_session(tables, context, user.id)
    return sessions.begin_session(tables, context, user, command.session_id, command.lifetime_ms)


@rule(ResetFactors, by_token=False, step_up=True, grows=False, waits_for_upgrade=True)
def reset(tables: Tables, context: ApplyContext, envelope: Envelope, command: ResetFactors) -> Outcome:
    """Remove all factors of a user who has lost them. Also end the user's sessions, in case a lost factor was misused."""
    if not is_administrator(tables, envelope.scope) or command.user_id == envelope.scope:
        return context.refuse("forbidden")
    user = tables.accounts.users.get(command.user_id)
    if user is None or users.is_erased(user):
        return context.refuse("user-not-found")
    if user.id not in tables.accounts.factors:
        return Outcome("ok", context.index, len(context.events))
    revocation.revoke(tables, context, user.id, Cause.FACTORS, "factors-changed")
    outcome = _changed(
        tables, context, envelope, UserFactors(user.id, factors=(), recovery_hashes=()), "reset"
    )
    audit.record(tables, context.index, outcome.position, envelope.scope, "factors-reset", user.id)
    return outcome


@rule(RequireFactors, admin=True, by_token=False, step_up=True, grows=False, waits_for_upgrade=True)
def require(tables: Tables, context: ApplyContext, envelope: Envelope, command: RequireFactors) -> Outcome:
    """Set which users must have a second factor. The administrator must have a factor first, to prevent a lock-out."""
    policy = [] if command.required_of == "nobody" else [command.required_of]
    if policy == tables.accounts.factor_policy:
        return Outcome("ok", context.index, len(context.events))
    if envelope.scope not in tables.accounts.factors:
        return context.refuse("factor-setup-needed")
    tables.accounts.factor_policy = list(policy)
    return noted(tables, context, envelope.scope, "factors-required", "", command.required_of)


def _changed(
    tables: Tables, context: ApplyContext, envelope: Envelope, own: UserFactors, what: FactorChange
) -> Outcome:
    tables.accounts.put_factors(own)
    return Outcome(
        "ok", context.index, context.record(FactorsChanged(own.user_id, what, envelope.scope, context.now_ms))
    )
