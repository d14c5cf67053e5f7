"""What becomes of the service accounts' secrets that an administrator made, once that person is one no more.

A secret that manages people ends, because its maker could take the account back with it. The others stay, so
that backups go on, but none can unblock its maker. The work is bounded by MAX_SERVICE_ACCOUNTS times
MAX_TOKENS_PER_USER.
"""

from msgspec.structs import replace

from deskraft.statemachine.accounts.addresses import has_left
from deskraft.statemachine.accounts.audit import rules as audit
from deskraft.statemachine.accounts.audit.model import ActNoted
from deskraft.statemachine.accounts.service_accounts.model import MakerLeft
from deskraft.statemachine.accounts.tokens.model import AccessToken
from deskraft.statemachine.delivery.notifications.bursts import administrators_to_notify
from deskraft.statemachine.limits import SECRETS_NAMED
from deskraft.statemachine.registry import timer_handler
from deskraft.statemachine.store.tables import ApplyContext, Tables
from deskraft.statemachine.store.timers import MAKERS_DUE

SECRET_WORK = 3  # Work units for sorting one secret, and deleting or rewriting it.


def made_by(tables: Tables, user_id: str) -> list[AccessToken]:
    """Return the unexpired secrets of service accounts that the user made, in the order of their ids."""
    secrets = map(
        tables.accounts.tokens.__getitem__, sorted(tables.accounts.secrets_by_maker.get(user_id, ()))
    )
    return [secret for secret in secrets if not tables.is_expired(secret.expires_at_ms)]


def is_senders_maker(tables: Tables, user_id: str) -> bool:
    """Return whether the command that is being applied came with a secret that this user made."""
    return tables.audit.token in tables.accounts.secrets_by_maker.get(user_id, ())


def end_secrets(tables: Tables, context: ApplyContext, user_id: str, *, is_erased: bool) -> None:
    """End the user's secrets that manage people, and tell the other administrators.

    Call before the user's status changes.
    """
    context.work += SECRET_WORK * len(tables.accounts.secrets_by_maker.get(user_id, ()))
    secrets = made_by(tables, user_id)
    is_news = _is_active_administrator(tables, user_id)  # A block after a demotion needs no second notice.
    if any(is_news or secret.manages_people for secret in secrets):
        _end_and_tell(tables, context, secrets, user_id, is_named=not is_erased)
    if is_erased:
        for token_id in sorted(tables.accounts.secrets_by_maker.get(user_id, ())):
            tables.accounts.put_token(replace(tables.accounts.tokens[token_id], by_user_id=""))


def _is_active_administrator(tables: Tables, user_id: str) -> bool:
    return user_id in tables.accounts.administrators and not has_left(tables, user_id)


def _end_and_tell(
    tables: Tables, context: ApplyContext, secrets: list[AccessToken], maker_id: str, *, is_named: bool
) -> None:
    ended = [secret for secret in secrets if secret.manages_people]
    kept = [secret for secret in secrets if not secret.manages_people]
    for secret in ended:
        tables.accounts.drop_token(secret.id)
    if ended:
        # One event stands for all of them. It makes the nodes check their open event streams.
        position = context.record(ActNoted("service-tokens-ended", context.now_ms))
        token_ids = " ".join(secret.id for secret in ended[:SECRETS_NAMED])
        audit.record(tables, context.index, position, "", "service-tokens-ended", maker_id, token_ids)
    names = _names(tables, ended), _names(tables, kept)
    for user_id in administrators_to_notify(tables, context):
        if user_id != maker_id and user_id not in tables.accounts.services:
            admin_id = maker_id if is_named else ""
            context.record(MakerLeft(user_id, admin_id, len(ended), len(kept), *names, context.now_ms))


def _names(tables: Tables, secrets: list[AccessToken]) -> tuple[str, ...]:
    users = tables.accounts.users
    return tuple(f"{users[secret.user_id].login}: {secret.name}" for secret in secrets[:SECRETS_NAMED])


def schedule_attribution(tables: Tables, context: ApplyContext) -> None:
    """Have later entries look up the makers of the existing secrets.

    Call once, on entering SECRETS_HAVE_MAKERS.
    """
    context.work += len(tables.accounts.services)
    for service in tuple(tables.accounts.services.values()):
        if service.user_id in tables.accounts.tokens_by_user:
            tables.put_service(replace(service, lacks_makers=True))


@timer_handler(MAKERS_DUE)
def attribute_secrets(tables: Tables, context: ApplyContext, service_id: str) -> None:
    """Take the makers of a service account's older secrets from the audit log, if it still has them."""
    accounts = tables.accounts
    tables.put_service(replace(accounts.services[service_id], lacks_makers=False))
    secrets = [accounts.tokens[token_id] for token_id in accounts.tokens_by_user.get(service_id, ())]
    tables.meter.copy(len(tables.audit))
    context.work += 5 * SECRET_WORK * len(secrets)
    records = tables.audit.at_each(_position_of(secret) for secret in secrets)
    orphans = []
    for secret, record in zip(secrets, records, strict=True):
        if record is None or secret.by_user_id or tables.is_expired(secret.expires_at_ms):
            continue
        if accounts.users[record.actor].login_key:
            accounts.put_token(replace(secret, by_user_id=record.actor))
        if not _is_active_administrator(tables, record.actor):
            orphans.append(secret)
    if any(secret.manages_people for secret in orphans):
        _end_and_tell(tables, context, orphans, maker_id="", is_named=False)


def _position_of(secret: AccessToken) -> tuple[int, int]:
    index, _, position = secret.revision.partition(".")
    return int(index), int(position)
