"""Worst cases of the secrets that one administrator made for every service account."""

from hashlib import sha256

from msgspec.structs import replace

from deskraft.statemachine import limits
from deskraft.statemachine.accounts.audit import rules as audit
from deskraft.statemachine.accounts.service_accounts.model import AddServiceAccount
from deskraft.statemachine.accounts.tokens.model import AccessToken
from deskraft.statemachine.accounts.users.model import SetRole
from deskraft.statemachine.protocol import Command
from deskraft.statemachine.store.timers import MAKERS_DUE
from scripts.tools.benchmarks.worst.office import MEMBER, Office
from scripts.tools.benchmarks.worst.registry import command, timer


def _make_secrets(office: Office, maker_id: str) -> list[str]:
    """Fill the service accounts with secrets that the audit log attributes to MEMBER, and return the accounts' ids."""
    state = office.state
    count = office.size.table(limits.MAX_SERVICE_ACCOUNTS - len(state.accounts.services))
    service_ids = [f"service{number}" for number in range(count)]
    for service_id in service_ids:
        office.prepare(AddServiceAccount(service_id, service_id, service_id, "admin", ""))
        for position in range(100, 100 + limits.MAX_TOKENS_PER_USER):
            token_id = f"{service_id}-{position}"
            secret = AccessToken(
                id=token_id,
                user_id=service_id,
                name=token_id,
                secret_hash=sha256(token_id.encode()).digest(),
                scopes=("admin:people",),
                created_at_ms=office.now_ms,
                expires_at_ms=office.now_ms + limits.MAX_TOKEN_MS,
                used_at_ms=0,
                revision=f"{state.index}.{position}",
                by_user_id=maker_id,
            )
            state.accounts.put_token(secret)
            audit.record(state, state.index, position, MEMBER, "service-token-made", service_id, token_id)
    return service_ids


@command(SetRole, "of the maker of every secret")
def _demote(office: Office) -> Command:
    office.prepare(SetRole(MEMBER, "admin"))
    _make_secrets(office, MEMBER)
    return SetRole(MEMBER, "user")


@timer(MAKERS_DUE, "older secrets get their makers")
def _attribute(office: Office) -> None:
    for service_id in _make_secrets(office, maker_id=""):
        office.state.put_service(replace(office.state.accounts.services[service_id], lacks_makers=True))
