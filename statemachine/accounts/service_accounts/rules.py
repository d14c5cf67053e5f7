"""Service accounts: users for API clients. Administrators create them and their access tokens; they cannot log in.

Otherwise they are ordinary users: roles, groups, limits, the front desk and blocking work as they do for people.
The exception is an account with `as_deputy`. Its staff role makes it the deputy of every member in that
space, without staff's exemptions, and it never becomes an administrator.
"""

from deskraft.statemachine import validation
from deskraft.statemachine.accounts.audit import rules as audit
from deskraft.statemachine.accounts.registration.model import UserRegistered
from deskraft.statemachine.accounts.service_accounts.model import (
    AddServiceAccount,
    RemoveServiceAccount,
    ServiceAccount,
)
from deskraft.statemachine.accounts.users import erasure
from deskraft.statemachine.accounts.users.model import NO_PASSWORD, NOBODY, User
from deskraft.statemachine.booking.policies import is_administrator
from deskraft.statemachine.limits import MAX_SERVICE_ACCOUNTS, MAX_TEXT_CHARS, MAX_USERS
from deskraft.statemachine.outcomes import Outcome
from deskraft.statemachine.protocol import Envelope
from deskraft.statemachine.registry import rule
from deskraft.statemachine.store.tables import ApplyContext, Tables


@rule(AddServiceAccount, by_token=False, step_up=True, waits_for_upgrade=True)
def add(tables: Tables, context: ApplyContext, envelope: Envelope, command: AddServiceAccount) -> Outcome:
    """Create a service account. Only administrators may, and the registration policy does not apply."""
    accounts = tables.accounts
    actor_id = accounts.sessions[envelope.session_id].user_id
    if not is_administrator(tables, actor_id):
        return context.refuse("forbidden")
    if (
        not validation.is_user_valid(command.user_id, command.login, command.login_key)
        or len(command.description) > MAX_TEXT_CHARS
        or (command.as_deputy and command.role == "admin")
    ):
        return context.refuse("malformed")
    if command.login_key in accounts.users_by_login:
        return context.refuse("login-taken")
    if command.user_id in accounts.users or command.user_id in NOBODY:
        return context.refuse("duplicate-id")
    if len(accounts.services) >= MAX_SERVICE_ACCOUNTS or len(accounts.users) >= MAX_USERS:
        return context.refuse("too-many-users")
    user = User(
        command.user_id,
        command.login,
        command.login_key,
        NO_PASSWORD,
        command.role,
        context.now_ms,
        context.revision,
    )
    accounts.put_user(user)
    tables.put_service(ServiceAccount(user.id, command.description, as_deputy=command.as_deputy))
    position = context.record(UserRegistered(user.id, user.login, user.role, context.now_ms))
    # Audit the login: it is not a personal name, and it identifies the account after deletion.
    audit.record(
        tables, context.index, position, actor_id, "service-added", user.id, f"{user.login} ({user.role})"
    )
    return Outcome("ok", context.index, position, user)


@rule(RemoveServiceAccount, admin=True, by_token=False, step_up=True, grows=False, waits_for_upgrade=True)
def remove(
    tables: Tables, context: ApplyContext, envelope: Envelope, command: RemoveServiceAccount
) -> Outcome:
    """Erase a service account in the same way as a person's account."""
    actor_id = tables.accounts.sessions[envelope.session_id].user_id
    if command.user_id not in tables.accounts.services:
        return context.refuse("user-not-found")
    return erasure.erase(tables, context, tables.accounts.users[command.user_id], actor_id, "service-removed")
