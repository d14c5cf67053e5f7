"""The snapshot tables of sessions, tokens, second factors, single sign-on and password recovery."""

from deskraft.statemachine.accounts.factors.model import UserFactors
from deskraft.statemachine.accounts.login_throttle.model import LoginFailures
from deskraft.statemachine.accounts.password_recovery.model import PendingReset
from deskraft.statemachine.accounts.sessions.model import Session
from deskraft.statemachine.accounts.sso.model import Applicant, LinkedIdentity, ProviderSession, UsedFlow
from deskraft.statemachine.accounts.sso_settings.model import Provider, SsoSettings
from deskraft.statemachine.accounts.tokens.model import AccessToken
from deskraft.statemachine.snapshot.frames import require
from deskraft.statemachine.snapshot.personal_data import (
    ACTS_ON_OTHERS,
    NOT_PERSONAL,
    SECRET,
    UNLINKED,
    Erasure,
    PersonalData,
)
from deskraft.statemachine.snapshot.tables.registry import table
from deskraft.statemachine.store.frozen_view import listed, one_by_one, sessions
from deskraft.statemachine.store.tables import Tables


@table(
    "sessions",
    Session,
    lambda tables, view: sessions(tables.accounts, view.sessions_before),
    PersonalData("times of log-ins", Erasure.DELETED, "sessions"),
)
def _load_session(tables: Tables, session: Session) -> None:
    require(session.id not in tables.accounts.sessions, "duplicate session")
    require(session.user_id in tables.accounts.users, "session for an unknown user")
    tables.accounts.add_session(session)


@table(
    "failures",
    LoginFailures,
    lambda tables, _: listed(tables.accounts.login_failures.values()),
    PersonalData("keyed hashes of logins and networks, until failures stop", Erasure.EXPIRES, UNLINKED),
)
def _load_failures(tables: Tables, failures: LoginFailures) -> None:
    require(failures.key not in tables.accounts.login_failures, "duplicate throttle key")
    tables.accounts.put_login_failures(failures)


@table(
    "tokens",
    AccessToken,
    lambda tables, _: listed(tables.accounts.tokens.values()),
    PersonalData("names and uses of access tokens", Erasure.DELETED, "tokens"),
)
def _load_token(tables: Tables, token: AccessToken) -> None:
    accounts = tables.accounts
    require(token.id not in accounts.tokens, "duplicate access token")
    require(token.secret_hash not in accounts.tokens_by_hash, "duplicate access token secret")
    require(token.user_id in accounts.users, "access token for an unknown user")
    accounts.put_token(token)


@table(
    "factors",
    UserFactors,
    lambda tables, _: listed(tables.accounts.factors.values()),
    PersonalData("second factors", Erasure.DELETED, "factors"),
)
def _load_factors(tables: Tables, own: UserFactors) -> None:
    require(own.user_id not in tables.accounts.factors, "duplicate factors of a user")
    require(own.user_id in tables.accounts.users, "factors for an unknown user")
    tables.accounts.put_factors(own)


@table("factor_policy", str, lambda tables, _: listed(tables.accounts.factor_policy), NOT_PERSONAL)
def _load_factor_policy(tables: Tables, required_of: str) -> None:
    require(not tables.accounts.factor_policy, "duplicate factor policy")
    tables.accounts.factor_policy = [required_of]


@table(
    "sso_settings",
    SsoSettings,
    lambda tables, _: listed(tables.sso.settings),
    PersonalData("administrators who keep a password, by id", Erasure.KEEPS_ID, ACTS_ON_OTHERS),
)
def _load_sso_settings(tables: Tables, settings: SsoSettings) -> None:
    require(not tables.sso.settings, "duplicate single sign-on settings")
    require(
        set(settings.break_glass) <= tables.accounts.users.keys(), "break-glass entry for an unknown user"
    )
    tables.sso.settings = [settings]


@table("providers", Provider, lambda tables, _: one_by_one(tables.sso.providers.values()), NOT_PERSONAL)
def _load_provider(tables: Tables, provider: Provider) -> None:
    require(provider.id not in tables.sso.providers, "duplicate provider")
    tables.sso.put_provider(provider)


@table(
    "identities",
    LinkedIdentity,
    lambda tables, _: listed(tables.sso.identities.values()),
    PersonalData("identifiers at identity providers", Erasure.DELETED, "identities"),
)
def _load_identity(tables: Tables, identity: LinkedIdentity) -> None:
    require((identity.provider_id, identity.subject) not in tables.sso.identities, "duplicate identity")
    require(identity.user_id in tables.accounts.users, "identity for an unknown user")
    tables.sso.put_identity(identity)


@table(
    "applicants",
    Applicant,
    lambda tables, _: listed(tables.sso.applicants.values()),
    PersonalData("name and address of an unapproved first log-in, for 14 days", Erasure.EXPIRES, UNLINKED),
)
def _load_applicant(tables: Tables, applicant: Applicant) -> None:
    require(applicant.claims.provider_id in tables.sso.providers, "applicant from an unknown provider")
    tables.sso.add_applicant(applicant)


@table(
    "provider_sessions",
    ProviderSession,
    lambda tables, _: listed(tables.sso.sessions.values()),
    PersonalData("session ids at identity providers", Erasure.DELETED, "sessions"),
)
def _load_provider_session(tables: Tables, origin: ProviderSession) -> None:
    require(origin.session_id in tables.accounts.sessions, "provider record for an unknown session")
    require(origin.session_id not in tables.sso.sessions, "duplicate provider session")
    tables.sso.add_session(origin)


@table("used_flows", UsedFlow, lambda tables, _: listed(tables.sso.used.values()), NOT_PERSONAL)
def _load_used_flow(tables: Tables, flow: UsedFlow) -> None:
    require(flow.id not in tables.sso.used, "duplicate sign-on flow")
    tables.sso.use(flow)


@table(
    "resets",
    PendingReset,
    lambda tables, _: listed(tables.accounts.resets.values()),
    PersonalData("password reset links", Erasure.DELETED, SECRET),
)
def _load_reset(tables: Tables, pending: PendingReset) -> None:
    require(pending.user_id not in tables.accounts.resets, "duplicate reset link")
    require(pending.user_id in tables.accounts.users, "reset link for an unknown user")
    tables.accounts.put_reset(pending)
