"""A dry run of `rules.log_in`: predicts the result for a set of claims without changing the state."""

from typing import Literal, NamedTuple

from deskraft.statemachine.accounts.sso import rules
from deskraft.statemachine.accounts.sso.model import Claims
from deskraft.statemachine.accounts.sso_settings.model import Provider
from deskraft.statemachine.accounts.users import rules as users
from deskraft.statemachine.accounts.users.model import User
from deskraft.statemachine.store.tables import Tables

Prediction = Literal[
    "logs-in",
    "gets-account",
    "waits",
    "waits-login-taken",
    "lacks-group",
    "deactivated",
    "blocked",
    "too-many-users",
]


class Preview(NamedTuple):
    """The predicted result of a single sign-on. `user` is the linked account; `is_admin` and `groups` apply after a successful log-in."""

    verdict: Prediction
    user: User | None
    is_admin: bool
    groups: tuple[str, ...]


def preview(tables: Tables, provider: Provider, claims: Claims) -> Preview:
    """Predict the result of a log-in with these claims, assuming that the user passes any second-factor check."""
    identity = tables.sso.identities.get((provider.id, claims.subject))
    user = (
        tables.accounts.users[identity.user_id]
        if identity
        else rules.account_to_open(tables, provider, claims)
    )
    is_admin = rules.is_admin_after(tables, user, provider, claims)
    groups = rules.groups_after(tables, user.id if user else "", provider, claims)
    return Preview(_predict(tables, provider, claims, user), user, is_admin, groups)


def _predict(tables: Tables, provider: Provider, claims: Claims, user: User | None) -> Prediction:
    if user is None and rules.is_full(tables):
        return "too-many-users"
    if user is not None and users.is_blocked(tables, user.id):
        return "blocked"
    if not rules.is_allowed(provider, claims):
        return "lacks-group"
    if user is not None:
        links = tables.sso.by_user.get(user.id, {}).values()
        is_deactivated_elsewhere = any(link.deactivated and link.provider_id != provider.id for link in links)
        return "deactivated" if is_deactivated_elsewhere else "logs-in"
    if rules.gets_account(tables, provider, claims):
        return "gets-account"
    return "waits-login-taken" if claims.login_key in tables.accounts.users_by_login else "waits"
