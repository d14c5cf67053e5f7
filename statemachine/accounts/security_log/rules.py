"""The security log: who did what to which account, and from where. For operators: docs/operating/security.md.

**Rules need not call this module.** For a command with an origin, `observe` turns the audit records and events of the command
into security records, in the same entry. To record a new event type, add it to `_EVENTS`; audit records are picked up
automatically. Code that runs without a request calls `record`. For requests that a node rejects itself, see
`RequestContext.note_failure`.

**The chains `admin` and `account` never evict.** They accept a limited number of records a day and keep them for
SECURITY_LOG_DAYS. The day's further records go to `overflow`, and records that unauthenticated clients can cause go to
`anonymous`. These two chains drop their oldest record when full.

**Hash chains.** A record's hash covers the hash and time of the previous record in its chain, and a salted hash of its origin.
"""

from collections.abc import Callable
from hashlib import sha256
from typing import Any, NamedTuple

from msgspec.structs import replace

from deskraft.statemachine.accounts.choices.model import AddDevice, ChoicesChanged, RemoveDevice
from deskraft.statemachine.accounts.factors.model import CodesThrottled, FactorChecked, FactorsChanged
from deskraft.statemachine.accounts.password_recovery.model import (
    AddressReplaced,
    FinishReset,
    RecoverAdministrator,
    ResetAsked,
)
from deskraft.statemachine.accounts.registration.model import UserRegistered
from deskraft.statemachine.accounts.security_log.model import (
    Chain,
    ChainHead,
    DisownRecord,
    NoteFailures,
    Origin,
    SecurityNoted,
    SecurityRecord,
)
from deskraft.statemachine.accounts.security_log.store import DAY_MS
from deskraft.statemachine.accounts.sessions.model import SessionEnded, SessionOpened
from deskraft.statemachine.accounts.tokens.model import TokenMade, TokenRevoked
from deskraft.statemachine.accounts.users import rules as users
from deskraft.statemachine.accounts.users.model import PasswordChanged
from deskraft.statemachine.delivery.address_consent.model import DeclineAddress
from deskraft.statemachine.delivery.calendars.model import CalendarClosed, CalendarOpened
from deskraft.statemachine.delivery.notifications.model import AddressConfirmed, NotificationsSet
from deskraft.statemachine.limits import (
    ACCOUNT_RECORDS_PER_DAY,
    ADMIN_RECORDS_PER_DAY,
    MAX_EXPENDABLE_RECORDS,
    RECORDS_PER_USER_AND_DAY,
)
from deskraft.statemachine.outcomes import Outcome
from deskraft.statemachine.protocol import AttributedEnvelope, Envelope
from deskraft.statemachine.registry import rule, timer_handler
from deskraft.statemachine.store.tables import ApplyContext, Tables
from deskraft.statemachine.store.timers import SECURITY_DUE


class Fact(NamedTuple):
    """The content of a security record. No field may contain a person's name. `actor` is used only if the command has no session."""

    what: str
    subject: str
    detail: str = ""
    actor: str = ""
    provider: str = ""
    token: str = ""
    times: int = 1
    session_id: str = ""
    anonymous: bool = False  # True if an unauthenticated client can cause this record.


def _session_ended(event: SessionEnded, _command: object) -> Fact | None:
    if event.reason == "refresh-reused":
        return Fact("refresh-token-reused", event.user_id)
    if event.reason in ("logged-out", "logged-out-everywhere", "ended-by-user", "ended-by-provider"):
        return Fact("logged-out", event.user_id, "" if event.reason == "logged-out" else event.reason)
    return None  # The action that ended the session has its own record.


def _choices_changed(event: ChoicesChanged, command: object) -> Fact | None:
    if not isinstance(command, AddDevice | RemoveDevice):
        return None  # Changes of visibility and deputies are logged through their audit records.
    return Fact("push-allowed" if isinstance(command, AddDevice) else "push-withdrawn", event.user_id)


def _factors_changed(event: FactorsChanged, _command: object) -> Fact | None:
    if event.what == "reset":
        return None  # A reset is logged through its audit record.
    what = f"factor-{event.what}" if event.what in ("added", "removed") else event.what
    return Fact(what, event.user_id, actor=event.user_id)


# Maps an event type to a function that builds a `Fact` from the event and the command.
_EVENTS: dict[type, Callable[[Any, Any], Fact | None]] = {
    UserRegistered: lambda it, _: Fact("registered", it.user_id, actor=it.user_id),
    SessionOpened: lambda it, _: Fact(
        "logged-in", it.session.user_id, actor=it.session.user_id, session_id=it.session.id
    ),
    SessionEnded: _session_ended,
    PasswordChanged: lambda it, command: Fact(
        "password-recovered" if isinstance(command, FinishReset) else "password-changed",
        it.user_id,
        detail="operator-code" if isinstance(command, RecoverAdministrator) else "",
        actor=it.user_id,
    ),
    ResetAsked: lambda it, _: Fact("reset-asked", it.user_id, anonymous=True),
    TokenMade: lambda it, _: Fact("token-made", it.user_id, it.token_id),
    TokenRevoked: lambda it, _: Fact("token-revoked", it.user_id, it.token_id),
    CalendarOpened: lambda it, _: Fact("calendar-opened", it.user_id),
    CalendarClosed: lambda it, _: Fact("calendar-closed", it.user_id),
    AddressConfirmed: lambda it, _: Fact("address-confirmed", it.user_id, actor=it.user_id),
    AddressReplaced: lambda it, _: Fact("address-replaced", it.user_id),
    NotificationsSet: lambda it, command: Fact(
        "address-declined" if isinstance(command, DeclineAddress) else "mail-consent-changed", it.user_id
    ),
    ChoicesChanged: _choices_changed,
    FactorsChanged: _factors_changed,
    FactorChecked: lambda it, _: Fact(
        "factor-accepted" if it.accepted else "factor-refused", it.user_id, it.method, it.user_id
    ),
    CodesThrottled: lambda it, _: Fact("codes-throttled", it.user_id, actor=it.user_id),
}


def observe(
    tables: Tables,
    context: ApplyContext,
    envelope: AttributedEnvelope,
    actor: str,
    events_before: int,
    acts_before: int,
) -> None:
    """Add security records for the events and audit records of the command just applied. `actor` is its session's user, or empty."""
    command = envelope.command
    facts = [
        (position, fact)
        for position, event in context.events[events_before:]
        if type(event) in _EVENTS and (fact := _EVENTS[type(event)](event, command)) is not None
    ]
    if actor:  # A user import is logged once, through its audit record, not once per registered user.
        facts = [positioned_fact for positioned_fact in facts if positioned_fact[1].what != "registered"]
    facts += [
        (act.position, Fact(act.what, act.subject, act.detail)) for act in tables.audit.newer(acts_before)
    ]
    # Typed as `object`, because mypy takes seconds to check the next line against the union of all commands.
    any_command: object = command
    provider = tables.sso.providers.get(
        getattr(getattr(any_command, "claims", any_command), "provider_id", "")
    )
    # The recipient who opts out is a third party, so the user who entered the address must not see the recipient's origin.
    origin = None if isinstance(command, DeclineAddress) else envelope.origin
    for position, fact in sorted(facts, key=lambda each: each[0]):
        completed_fact = fact._replace(
            actor=actor or fact.actor, provider=provider.id if provider else "", token=tables.audit.token
        )
        record(tables, context, completed_fact, origin, position)


def record(
    tables: Tables,
    context: ApplyContext,
    fact: Fact,
    origin: Origin | None = None,
    position: int | None = None,
) -> int:
    """Add a security record and return the position of its event.

    Sinks find records by their events, so emit a `SecurityNoted` event unless `position` refers to an event that has no record yet.
    """
    log = tables.security
    if position is None or position >= len(context.events) or (context.index, position) in log.by_place:
        position = context.record(SecurityNoted(fact.what, context.now_ms))
    owner = tables.accounts.users.get(fact.actor or fact.subject)
    if owner is not None and users.is_erased(owner):
        origin = None
    chain = _chain_of(tables, fact)
    head = log.heads.get(chain) or ChainHead(chain)
    origin_hash = b"" if origin is None else _hash(origin.salt, origin.address, origin.device)
    new = SecurityRecord(
        log.count + 1, chain, context.index, position, context.now_ms, fact.what, fact.actor, fact.subject, fact.detail, fact.provider,
        fact.token, fact.times, fact.session_id, origin, origin_hash, head.hash, head.at_ms,
    )  # fmt: skip
    digest = _hash(
        new.number, chain, f"{new.index}.{position}", new.at_ms, new.what, new.actor, new.subject, new.detail, new.provider, new.token,
        new.count, origin_hash.hex(), head.hash.hex(), head.at_ms,
    )  # fmt: skip
    log.add(replace(new, hash=digest))
    log.heads[chain] = ChainHead(chain, new.number, new.at_ms, digest)
    if chain in ("overflow", "anonymous") and len(log.chains[chain]) > MAX_EXPENDABLE_RECORDS:
        log.drop_oldest(chain)
    return position


def _chain_of(tables: Tables, fact: Fact) -> Chain:
    if fact.anonymous:
        return "anonymous"
    daily_counts, day = tables.security.of_day, tables.now_ms // DAY_MS
    if (
        fact.actor in tables.accounts.administrators
        and daily_counts[day, "admin", None] < ADMIN_RECORDS_PER_DAY
    ):
        return "admin"
    has_share = daily_counts[day, "account", fact.actor or fact.subject] < RECORDS_PER_USER_AND_DAY
    return (
        "account"
        if has_share and daily_counts[day, "account", None] < ACCOUNT_RECORDS_PER_DAY
        else "overflow"
    )


def _hash(*fields: str | int) -> bytes:
    """Return the SHA-256 of the fields, each encoded as a netstring."""
    texts = list(map(str.encode, map(str, fields)))
    netstrings = map(b"%d:%s,".__mod__, zip(map(len, texts), texts, strict=True))
    return sha256(b"".join(netstrings)).digest()


@rule(NoteFailures, session=False, grows=False, waits_for_upgrade=True)
def note_failures(
    tables: Tables, context: ApplyContext, _envelope: Envelope, command: NoteFailures
) -> Outcome:
    """Add a security record for each group of failed attempts that a node has rejected."""
    position = len(context.events)
    for failure in command.failures:
        fact = Fact(
            failure.what,
            failure.user_id,
            failure.detail,
            provider=failure.provider,
            times=failure.count,
            anonymous=True,
        )
        record(tables, context, fact, failure.origin)
    return Outcome("ok", context.index, position)


@rule(
    DisownRecord, by_token=True, step_up=users.is_required_of_everybody, grows=False, waits_for_upgrade=True
)
def disown_record(
    tables: Tables, context: ApplyContext, envelope: Envelope, command: DisownRecord
) -> Outcome:
    """Handle a "This wasn't me" report: revoke the access that an intruder may hold, and notify the administrators."""
    user_id = envelope.scope
    if envelope.session_id in tables.accounts.tokens or command.number not in tables.security.by_party.get(
        user_id, ()
    ):
        return context.refuse("forbidden")
    users.shut_out_others(tables, context, user_id, envelope.session_id)
    origin = envelope.origin if isinstance(envelope, AttributedEnvelope) else None
    position = record(tables, context, Fact("not-me", user_id, str(command.number), user_id), origin)
    return Outcome("ok", context.index, position)


@timer_handler(SECURITY_DUE)
def expire_records(tables: Tables, context: ApplyContext, chain: str) -> None:
    """Delete the next batch of the chain's records that are past their retention period."""
    tables.security.expire(chain, context.now_ms)
