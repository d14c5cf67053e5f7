"""Finds a command's rule and enforces the rule's traits (`registry.py`). The order of the checks affects outcomes, so it is frozen."""

from collections.abc import Mapping
from importlib import import_module
from typing import get_args

from deskraft.statemachine import deferred
from deskraft.statemachine.accounts.factors import checks as factor_checks
from deskraft.statemachine.accounts.security_log import rules as security_log
from deskraft.statemachine.accounts.tokens import rules as tokens
from deskraft.statemachine.accounts.users import rules as users
from deskraft.statemachine.booking.policies import is_administrator
from deskraft.statemachine.booking.waitlist import rechecks
from deskraft.statemachine.cluster.bootstrap.model import BirthCluster
from deskraft.statemachine.context import ApplyContext
from deskraft.statemachine.outcomes import Code, Outcome
from deskraft.statemachine.protocol import AttributedEnvelope, Command, Envelope
from deskraft.statemachine.registry import REGISTERED, TIMER_HANDLERS, Rule
from deskraft.statemachine.store.tables import Tables
from deskraft.statemachine.store.timers import PREFIXES


def _load_rules() -> Mapping[type, Rule]:
    """Import and return the rules of all commands. A command's rule is in the `rules.py` beside the `model.py` that defines it."""
    for command in get_args(Command):
        import_module(command.__module__.removesuffix("model") + "rules")
        assert command in REGISTERED, f"{command.__name__} has no @rule"
    return REGISTERED


def _check_timer_handlers() -> None:
    """Fail at the start if a timer's module was not imported. Later, that timer would stop every node."""
    for name, prefix in PREFIXES.items():
        assert prefix in TIMER_HANDLERS, f"{name} has no @timer_handler"


RULES = _load_rules()
_check_timer_handlers()


def grows(command: Command) -> bool:
    """Return whether the command is refused while the members' disks are nearly full (`node.storage.disk_space`)."""
    return RULES[type(command)].grows


def check_sender(tables: Tables, envelope: Envelope, rule: Rule) -> Code | None:
    """Return the error code if the sender may not run this command; otherwise None."""
    if not tables.bootstrapped and type(envelope.command) is not BirthCluster:
        return "not-born"
    if not rule.session:
        return None
    accounts, user_id = tables.accounts, envelope.scope
    session = accounts.session(envelope.session_id)
    # The idempotency key's scope must be the session's user, so that users spend only their own key quota.
    if session is None or session.user_id != user_id or tables.is_expired(session.expires_at_ms):
        return "unauthenticated"
    if accounts.statuses and users.must_change_password(tables, user_id) and not rule.with_one_time_password:
        return "password-change-needed"
    if not rule.by_token and session.id in accounts.tokens:
        return "forbidden"
    return _missing_factor(tables, envelope, rule) if accounts.factors or accounts.factor_policy else None


def _missing_factor(tables: Tables, envelope: Envelope, rule: Rule) -> Code | None:
    user_id = envelope.scope
    if factor_checks.must_enrol(tables, user_id):
        return None if rule.before_enrolment else "factor-setup-needed"
    if not rule.needs_step_up(tables, user_id, envelope.command):
        return None
    if tables.accounts.factor_policy and user_id in tables.accounts.services:
        # A service account cannot step up; without this refusal, its token alone could create an administrator.
        return "step-up-needed"
    is_stale = factor_checks.must_step_up(tables, user_id, envelope.session_id, tables.now_ms)
    return "step-up-needed" if is_stale else None


def is_busy(tables: Tables, context: ApplyContext, envelope: Envelope, rule: Rule) -> bool:
    """Return whether the command must wait for a later entry, because the budget is spent or deferred work for it is unfinished."""
    if rule.session and not context.may_start:
        return True
    if not deferred.before_command(tables, context, envelope, rule):
        return True
    if not rule.session or not tables.waitlist.queues:
        return False
    return not rechecks.clear_the_way(tables, context, rule.places(envelope.command) if rule.places else ())


def run(tables: Tables, context: ApplyContext, envelope: Envelope, rule: Rule) -> Outcome:
    """Apply a command that passed the checks, and attribute it to its sender in the feed and the security log."""
    accounts, audit, user_id = tables.accounts, tables.audit, envelope.scope
    context.waitlist_checks.clear()
    context.upcoming.clear()
    token = accounts.tokens.get(envelope.session_id) if rule.session else None
    if token is not None:
        audit.token = envelope.session_id
        if not token.has_role:
            accounts.without_role = user_id
    events_before, acts_before = len(context.events), audit.count
    if rule.admin and not is_administrator(tables, user_id):
        outcome = context.refuse("forbidden")
    else:
        outcome = rule.apply(tables, context, envelope, envelope.command)
    if token is not None:
        tokens.record_use(context, envelope, events_before)
    if type(envelope) is AttributedEnvelope:
        security_log.observe(
            tables, context, envelope, user_id if rule.session else "", events_before, acts_before
        )
    # These fields are not in snapshots, so they must be empty between commands.
    audit.token = accounts.without_role = ""
    return outcome
