"""The rules of second factors: enrolment, step-up, log-in by a passkey, the policy, and an administrator's reset."""

from __future__ import annotations

from msgspec.structs import replace

from deskraft.statemachine import validation
from deskraft.statemachine.accounts.audit import rules as audit
from deskraft.statemachine.accounts.deletion.model import DeleteAccount
from deskraft.statemachine.accounts.factors import checks as factor_checks
from deskraft.statemachine.accounts.factors.model import (
    AddFactor,
    FactorChange,
    FactorsChanged,
    PasskeyLogIn,
    RemoveFactor,
    RenewRecoveryCodes,
    RequireFactors,
    ResetFactors,
    StepUp,
    UserFactors,
)
from deskraft.statemachine.accounts.registration.model import Invite
from deskraft.statemachine.accounts.security_log.model import DisownRecord
from deskraft.statemachine.accounts.service_accounts.model import AddServiceAccount, RemoveServiceAccount
from deskraft.statemachine.accounts.sessions import rules as users
from deskraft.statemachine.accounts.sso.model import AnswerApplicant, UnlinkIdentity
from deskraft.statemachine.accounts.sso.rules import noted
from deskraft.statemachine.accounts.sso_settings.model import PutProvider, RemoveProvider, SetBreakGlass
from deskraft.statemachine.accounts.tokens.model import MakeToken
from deskraft.statemachine.accounts.users import rules as administration
from deskraft.statemachine.accounts.users.model import (
    NO_PASSWORD,
    ChangePassword,
    EndAllSessions,
    EndSessions,
    ResetPassword,
    SetRole,
    SetStaff,
)
from deskraft.statemachine.booking.policies import is_administrator
from deskraft.statemachine.cluster.backups.model import ScheduleBackups
from deskraft.statemachine.cluster.keys.model import RotateSigningKey
from deskraft.statemachine.cluster.lost_segments.model import GiveUpSegment
from deskraft.statemachine.delivery.notifications.model import SetNotifications
from deskraft.statemachine.delivery.sinks.model import RotateWebhook
from deskraft.statemachine.limits import (
    MAX_ENROLLED_USERS,
    MAX_FACTORS_PER_USER,
    MAX_SESSION_LIFETIME_MS,
    RECOVERY_CODES,
    STEP_UP_MS,
)
from deskraft.statemachine.outcomes import Code, Outcome
from deskraft.statemachine.protocol import Command, Envelope
from deskraft.statemachine.store.tables import ApplyContext, Tables

BEFORE_ENROLMENT = administration.WITH_ONE_TIME_PASSWORD | {AddFactor}
NEED_STEP_UP = frozenset({
    AddFactor, RemoveFactor, RenewRecoveryCodes, ResetFactors, RequireFactors, MakeToken, AddServiceAccount,
    DeleteAccount, SetRole, SetStaff, ResetPassword, RotateSigningKey, RotateWebhook, ScheduleBackups,
    PutProvider, SetBreakGlass, AnswerApplicant,  # these make administrators, or give accounts away
    RemoveProvider, UnlinkIdentity, RemoveServiceAccount, EndAllSessions,  # these lock out for good
    GiveUpSegment,  # deletes history
})  # fmt: skip


def is_sensitive(tables: Tables, user_id: str, command: Command) -> bool:
    """Whether the command needs a step-up."""
    if isinstance(command, SetNotifications):  # the address gets the warnings, and can reset the password
        before = tables.notifications.settings.get(user_id)
        return command.address != ("" if before is None else before.address)
    if isinstance(command, EndSessions | DisownRecord):  # else a stolen session could keep its owner out
        return tables.accounts.factor_policy == ["everybody"]
    if isinstance(command, ChangePassword):  # a one-time password allows no step-up
        return tables.accounts.factor_policy == ["everybody"] and not administration.must_change_password(
            tables, user_id
        )
    return type(command) in NEED_STEP_UP or (isinstance(command, Invite) and command.role == "admin")


def why_not(tables: Tables, envelope: Envelope) -> Code | None:
    """Why a valid session or token is not sufficient for its command."""
    command, user_id = envelope.command, envelope.scope
    if factor_checks.must_enrol(tables, user_id):
        return None if type(command) in BEFORE_ENROLMENT else "factor-setup-needed"
    sensitive = is_sensitive(tables, user_id, command)
    if sensitive and tables.accounts.factor_policy and user_id in tables.accounts.services:
        return "step-up-needed"  # else its token alone could make an administrator
    if sensitive and factor_checks.must_step_up(tables, user_id, envelope.session_id, tables.now_ms):
        return "step-up-needed"
    return None


def add(tables: Tables, context: ApplyContext, envelope: Envelope, command: AddFactor) -> Outcome:
    """Another factor. The first one ends all that was opened without it."""
    factor, user_id = replace(command.factor, created_at_ms=context.now_ms), envelope.scope
    if (
        not validation.is_id(factor.id)
        or not validation.is_text(factor.name)
        or bool(factor.seed) == bool(factor.passkey)
        or len(command.recovery_hashes) != RECOVERY_CODES
    ):
        return context.refuse("malformed")
    own = tables.accounts.factors.get(user_id)
    if own is None:
        if len(tables.accounts.factors) >= MAX_ENROLLED_USERS:
            return context.refuse("too-many-factors")
        administration.end_all_sessions(tables, context, user_id, "factors-changed", but=envelope.session_id)
        own = UserFactors(
            user_id, (), command.recovery_hashes, fresh=((envelope.session_id, context.now_ms + STEP_UP_MS),)
        )
    elif len(own.factors) >= MAX_FACTORS_PER_USER:
        return context.refuse("too-many-factors")
    elif any(each.id == factor.id for each in own.factors):
        return context.refuse("wrong-factor")
    return _changed(tables, context, envelope, replace(own, factors=(*own.factors, factor)), "added")


def remove(tables: Tables, context: ApplyContext, envelope: Envelope, command: RemoveFactor) -> Outcome:
    """One factor less. The recovery codes go with the last one."""
    own = tables.accounts.factors.get(envelope.scope)
    if own is None or all(each.id != command.factor_id for each in own.factors):
        return context.refuse("factor-not-found")
    left = tuple(each for each in own.factors if each.id != command.factor_id)
    if not left and factor_checks.is_required(tables, own.user_id):
        return context.refuse("last-factor")
    return _changed(tables, context, envelope, replace(own, factors=left), "removed")


def renew_recovery_codes(
    tables: Tables, context: ApplyContext, envelope: Envelope, command: RenewRecoveryCodes
) -> Outcome:
    """New codes; those before no longer work."""
    if len(command.recovery_hashes) != RECOVERY_CODES:
        return context.refuse("malformed")
    own = tables.accounts.factors.get(envelope.scope)
    if own is None:
        return context.refuse("factor-setup-needed")
    return _changed(
        tables,
        context,
        envelope,
        replace(own, recovery_hashes=command.recovery_hashes),
        "recovery-codes-renewed",
    )


def step_up(tables: Tables, context: ApplyContext, envelope: Envelope, command: StepUp) -> Outcome:
    """Let this session do sensitive things for STEP_UP_MS."""
    position = len(context.events)
    obstacle = factor_checks.admit(tables, context, envelope.scope, envelope.session_id, command.proof)
    return Outcome(obstacle or "ok", context.index, position)


def log_in(tables: Tables, context: ApplyContext, _envelope: Envelope, command: PasskeyLogIn) -> Outcome:
    """A passkey replaces the password too, so it works only where a password would and cannot bypass single sign-on."""
    proof, user = command.proof, tables.accounts.users.get(command.user_id)
    if not validation.is_id(command.session_id) or not 0 < command.lifetime_ms <= MAX_SESSION_LIFETIME_MS:
        return context.refuse("malformed")
    if user is None or proof is None or proof.method != "passkey":
        return context.refuse("wrong-factor")
    if administration.is_blocked(tables, user.id):
        return context.refuse("user-blocked")
    if user.password_hash == NO_PASSWORD:
        return context.refuse("passwords-off")
    if command.session_id in tables.accounts.sessions:
        return context.refuse("duplicate-id")
    obstacle = users.why_no_password(tables, user) or factor_checks.admit(
        tables, context, user.id, command.session_id, proof
    )
    if obstacle is not None:
        return context.refuse(obstacle)
    users.make_room_for_session(tables, context, user.id)
    return users.begin_session(tables, context, user, command.session_id, command.lifetime_ms)


def reset(tables: Tables, context: ApplyContext, envelope: Envelope, command: ResetFactors) -> Outcome:
    """Reset the factors of a user who has lost them all. Ends the sessions, in case somebody has found a factor."""
    if not is_administrator(tables, envelope.scope) or command.user_id == envelope.scope:
        return context.refuse("forbidden")
    user = tables.accounts.users.get(command.user_id)
    if user is None or administration.is_erased(user):
        return context.refuse("user-not-found")
    if user.id not in tables.accounts.factors:
        return Outcome("ok", context.index, len(context.events))
    administration.end_all_sessions(tables, context, user.id, "factors-changed")
    outcome = _changed(tables, context, envelope, UserFactors(user.id, (), ()), "reset")
    audit.record(tables, context.index, outcome.position, envelope.scope, "factors-reset", user.id)
    return outcome


def require(tables: Tables, context: ApplyContext, envelope: Envelope, command: RequireFactors) -> Outcome:
    """Set the policy. The administrator who enables it must have a working factor, to prevent a lock-out."""
    if not is_administrator(tables, envelope.scope):
        return context.refuse("forbidden")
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
