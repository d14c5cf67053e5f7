"""The rules for configuring identity providers and disabling password log-in.

A subject is unique only within its issuer, so a provider's issuer cannot be changed. Passwords can be disabled only while there
is a provider, and an administrator who can log in without that provider.
"""

from itertools import islice

from msgspec.structs import replace

from deskraft.statemachine import validation
from deskraft.statemachine.accounts.sso.rules import HOUR_MS, end_sessions_by, noted
from deskraft.statemachine.accounts.sso_settings.model import (
    Provider,
    PutProvider,
    RemoveProvider,
    ResealSecret,
    SeedProviders,
    SetBreakGlass,
    SsoSettings,
)
from deskraft.statemachine.accounts.users import rules as users
from deskraft.statemachine.accounts.users.model import NO_PASSWORD
from deskraft.statemachine.booking.policies import is_administrator
from deskraft.statemachine.limits import (
    MAX_BREAK_GLASS,
    MAX_GROUPS,
    MAX_MAIL_DOMAINS,
    MAX_PROVIDERS,
    SESSION_MS,
)
from deskraft.statemachine.outcomes import Outcome
from deskraft.statemachine.protocol import Envelope
from deskraft.statemachine.registry import rule
from deskraft.statemachine.store.tables import ApplyContext, Tables

LINK_WORK = 5  # Work units for deleting one linked identity.
LINKS_LISTED = 1_000  # Links fetched per batch while a provider's links are deleted.


# Needs a step-up, because a provider can grant the administrator role.
@rule(PutProvider, by_token=False, step_up=True, grows=False, waits_for_upgrade=True)
def put_provider(tables: Tables, context: ApplyContext, envelope: Envelope, command: PutProvider) -> Outcome:
    """Add or update an identity provider."""
    actor_id, provider = tables.accounts.sessions[envelope.session_id].user_id, command.provider
    if not is_administrator(tables, actor_id):
        return context.refuse("forbidden")
    if not _is_valid(provider):
        return context.refuse("malformed")
    # Reusing the id would revive the removed provider's undeleted links.
    if tables.sso.is_removed(provider.id):
        return context.refuse("busy")
    before = tables.sso.providers.get(provider.id)
    if before is not None and command.is_new:
        return context.refuse("provider-id-taken")
    if before is None and len(tables.sso.providers) >= MAX_PROVIDERS:
        return context.refuse("too-many-providers")
    if before is not None and before.issuer != provider.issuer:
        return context.refuse("issuer-changed")
    if any(group_id not in tables.accounts.groups for group_id, _ in provider.groups):
        return context.refuse("unknown-group")
    return _put(tables, context, actor_id, provider)


@rule(SeedProviders, session=False, grows=False, waits_for_upgrade=True)
def seed_providers(
    tables: Tables, context: ApplyContext, _envelope: Envelope, command: SeedProviders
) -> Outcome:
    """Add the providers from cluster.yml, unless the cluster has ever had one. So administrators' changes are never overwritten."""
    if len(command.providers) > MAX_PROVIDERS or not all(map(_is_valid, command.providers)):
        return context.refuse("malformed")
    position = len(context.events)
    for provider in () if tables.sso.settings else command.providers:
        _put(tables, context, "", provider)
    return Outcome("ok", context.index, position)


# Needs a step-up, because removing a provider can lock users out permanently.
@rule(RemoveProvider, by_token=False, step_up=True, grows=False, bulk=True, waits_for_upgrade=True)
def remove_provider(
    tables: Tables, context: ApplyContext, envelope: Envelope, command: RemoveProvider
) -> Outcome:
    """Remove a provider, with its links and the sessions opened through it. Accounts remain; users that it deactivated are blocked."""
    actor_id, sso = tables.accounts.sessions[envelope.session_id].user_id, tables.sso
    if not is_administrator(tables, actor_id):
        return context.refuse("forbidden")
    if command.provider_id not in sso.providers:
        return context.refuse("provider-not-found")
    admin_can_log_in = any(
        _can_break_glass(tables, admin_id) for admin_id in tables.accounts.administrators
    ) or any(identity.provider_id != command.provider_id for identity in sso.identities_of(actor_id))
    if not admin_can_log_in or (sso.break_glass and len(sso.providers) == 1):
        return context.refuse("last-way-in")
    delete_links(tables, context, command.provider_id)
    for applicant in [
        candidate
        for candidate in sso.applicants.values()
        if candidate.claims.provider_id == command.provider_id
    ]:
        sso.drop_applicant(applicant)
    del sso.providers[command.provider_id]
    return noted(tables, context, actor_id, "provider-removed", command.provider_id, "")


def delete_links(tables: Tables, context: ApplyContext, provider_id: str) -> None:
    """Delete a provider's links and end their sessions, until the work budget is spent.

    Later entries delete the remaining links, which are invalid in the meantime (`SsoStore.is_removed`).
    """
    while links := list(islice(tables.sso.by_provider.get(provider_id, {}).values(), LINKS_LISTED)):
        for identity in links:
            end_sessions_by(tables, context, identity)
            users.drop_link(tables, context, identity)
            context.work += LINK_WORK
            if context.exhausted:
                return


@rule(ResealSecret, session=False, grows=False, waits_for_upgrade=True)
def reseal_secret(
    tables: Tables, context: ApplyContext, _envelope: Envelope, command: ResealSecret
) -> Outcome:
    """Store a re-encrypted client secret. Emits no event: the secret is the same."""
    provider = tables.sso.providers.get(command.provider_id)
    if provider is not None and provider.secret == command.before:
        tables.sso.put_provider(replace(provider, secret=command.after))
    return Outcome("ok", context.index, len(context.events))


@rule(SetBreakGlass, by_token=False, step_up=True, grows=False, waits_for_upgrade=True)
def set_break_glass(
    tables: Tables, context: ApplyContext, envelope: Envelope, command: SetBreakGlass
) -> Outcome:
    """Disable or enable password log-in. Open sessions stay valid, so that users can still link their accounts to a provider.

    An unchanged setting is a no-op and is not audited.
    """
    actor_id, admin_ids = (
        tables.accounts.sessions[envelope.session_id].user_id,
        tuple(sorted(set(command.user_ids))),
    )
    if not is_administrator(tables, actor_id):
        return context.refuse("forbidden")
    if len(admin_ids) > MAX_BREAK_GLASS:
        return context.refuse("malformed")
    if admin_ids and not (
        tables.sso.providers and all(_can_break_glass(tables, admin_id) for admin_id in admin_ids)
    ):
        return context.refuse("last-way-in")
    if admin_ids == tables.sso.break_glass:
        return Outcome("ok", context.index, len(context.events))
    tables.sso.settings = [SsoSettings(admin_ids)]
    return noted(
        tables,
        context,
        actor_id,
        "password-login-off" if admin_ids else "password-login-on",
        "",
        " ".join(admin_ids),
    )


def _put(tables: Tables, context: ApplyContext, actor_id: str, provider: Provider) -> Outcome:
    tables.sso.put_provider(provider)
    detail = f"{provider.issuer} first_login={provider.first_login} admin_group={provider.admin_group} required_group={provider.required_group}"
    # Audited, because these settings affect who may register.
    if provider.verified_claim or provider.trusted_domains:
        detail += (
            f" verified_claim={provider.verified_claim} trusted_domains={','.join(provider.trusted_domains)}"
        )
    return noted(tables, context, actor_id, "provider-set", provider.id, detail)


def _can_break_glass(tables: Tables, user_id: str) -> bool:
    return (
        users.is_active_administrator(tables, user_id)
        and tables.accounts.users[user_id].password_hash != NO_PASSWORD
        and not users.must_change_password(tables, user_id)
    )


def _is_valid(provider: Provider) -> bool:
    return (
        validation.is_id(provider.id)
        and all(map(validation.is_text, (provider.name, provider.issuer, provider.client_id)))
        and len(provider.groups) <= MAX_GROUPS
        and len(provider.trusted_domains) <= MAX_MAIL_DOMAINS
        and 0 < provider.session_hours * HOUR_MS <= SESSION_MS
    )
