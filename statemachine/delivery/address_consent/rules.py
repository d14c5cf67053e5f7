"""Limits on emailed confirmation codes, and opt-outs from them.

The user who enters an address may not own it. So three daily, cluster-wide limits apply to codes: per user, per mailbox and per
network. The recipient of an unsolicited code can opt out by a link in the email, which blocks codes for DECLINED_MS.
It does not bar the account to which a staff list gives the address.

A mailbox is identified by a hash, so that the state does not store the addresses of people who opted out. The hash is unkeyed
because it must survive rotations of the cluster's secret, so anyone with a copy of the state can test for an address. Case,
dots and a `+` suffix are ignored, as on most mail servers.

Counters are never evicted before their day is over, or an attacker could flush them. At MAX_CODE_ROWS counters, no more codes are sent.
"""

from functools import lru_cache
from hashlib import blake2b
from typing import NamedTuple

from msgspec import structs

from deskraft.statemachine import gates
from deskraft.statemachine.delivery.address_consent.model import CodesAsked, DeclineAddress, Declined
from deskraft.statemachine.delivery.notifications.model import NotificationsSet
from deskraft.statemachine.limits import (
    COUNTED_CODES_PER_USER,
    MAX_ADDRESS_CHARS,
    MAX_ADDRESSES_PER_DAY,
    MAX_CODE_ROWS,
    MAX_CODES_PER_ADDRESS,
    MAX_CODES_PER_NETWORK,
    MAX_CODES_PER_OFFICE,
    MAX_DECLINED,
    MAX_ID_CHARS,
)
from deskraft.statemachine.outcomes import Code, Outcome
from deskraft.statemachine.protocol import Envelope
from deskraft.statemachine.registry import rule
from deskraft.statemachine.store.expiry_queue import expired_keys
from deskraft.statemachine.store.tables import ApplyContext, Tables

DAY_MS = 24 * 3600 * 1000
DECLINED_MS = 180 * DAY_MS
ROWS_BESIDE = 50_000  # Extra counter rows beyond MAX_CODE_ROWS, for counted actions that send no code.
_CACHED_HASHES = 512  # A change of a series hashes the same addresses for each of its dates.
_HASH_BYTES = 16


class Violation(NamedTuple):
    """The reason why a code cannot be emailed, and the log time at which the reason ends (0 if unknown)."""

    code: Code
    until_ms: int


@lru_cache(_CACHED_HASHES)
def mailbox_of(address: str) -> str:
    """Return the hash that identifies an email address in counters and opt-outs. Case, dots and a `+` suffix are ignored."""
    name, _, domain = address.lower().rpartition("@")
    plain = f"{name.partition('+')[0].replace('.', '')}@{domain}"
    return blake2b(plain.encode(), digest_size=_HASH_BYTES, person=b"deskraft.mailbox").hexdigest()


@lru_cache(_CACHED_HASHES)
def counter_key(*parts: str) -> str:
    """Return a hash of `parts`, as a key for a daily counter that does not reveal them."""
    return blake2b("\n".join(parts).encode(), digest_size=_HASH_BYTES, person=b"deskraft.counter").hexdigest()


_NOT_IN_ADDRESS = frozenset(' <>,;"\\')


def is_address(text: str) -> bool:
    """Return whether the text passes a basic syntax check for an email address. Nodes do the full validation."""
    name, at, domain = text.rpartition("@")
    return (
        bool(name and at and domain)
        and len(text) <= MAX_ADDRESS_CHARS
        and text.isprintable()
        and _NOT_IN_ADDRESS.isdisjoint(text)
    )


def network_limit(tables: Tables) -> int:
    """Return how many codes and links one client address may request in a day."""
    if tables.version >= gates.CODES_FOR_AN_OFFICE:
        return MAX_CODES_PER_OFFICE
    return MAX_CODES_PER_NETWORK


def check_can_mail(tables: Tables, user_id: str, address: str, network: str, now_ms: int) -> Violation | None:
    """Return the opt-out or limit that forbids emailing a code to the address, or None. An unknown user or network is ""."""
    mailbox = mailbox_of(address)
    declined = tables.notifications.declined.get(mailbox)
    if (
        declined is not None
        and declined.at_ms + DECLINED_MS > now_ms
        and not _is_spared(tables, user_id, address)
    ):
        return Violation("address-declined", declined.at_ms + DECLINED_MS)
    settings = tables.notifications.settings.get(user_id)
    if settings is not None and settings.asked >= MAX_ADDRESSES_PER_DAY:
        until_ms = settings.asked_since_ms + DAY_MS
        if until_ms > now_ms:
            return Violation("too-many-addresses", until_ms)
    limits: tuple[tuple[str, int, Code], ...] = (
        (mailbox, MAX_CODES_PER_ADDRESS, "too-many-codes"),
        (network, network_limit(tables), "too-many-from-network"),
    )
    for key, limit, code in limits:
        if until_ms := spent_until_ms(tables, key, limit, now_ms):
            return Violation(code, until_ms)
    if len(tables.notifications.codes_asked) >= MAX_CODE_ROWS:
        return Violation("too-many-notifications", 0)
    return None


def counted(tables: Tables, key: str) -> CodesAsked | None:
    """Return the key's daily counter, or None if there is none or it has expired."""
    counter = tables.notifications.codes_asked.get(key)
    return None if counter is None or tables.is_expired(_count_ends_ms(counter)) else counter


def spent_until_ms(tables: Tables, key: str, limit: int, now_ms: int) -> int:
    """Return when the key's daily counter resets if it has reached `limit`; otherwise return 0."""
    counter = tables.notifications.codes_asked.get(key)
    is_at_limit = counter is not None and counter.count >= limit and counter.since_ms + DAY_MS > now_ms
    return counter.since_ms + DAY_MS if counter is not None and is_at_limit else 0


def count(tables: Tables, address: str, network: str, now_ms: int, user_id: str = "") -> None:
    """Count an emailed code against the daily limits of its mailbox and network.

    Only a user's first COUNTED_CODES_PER_USER codes of the day count against the mailbox, so that its owner can still get codes.
    """
    mailbox = mailbox_of(address)
    user_mailbox_key = (
        counter_key("code", user_id, mailbox)
        if user_id and tables.version >= gates.MAILED_CODE_SHARES
        else ""
    )
    if not spent_until_ms(tables, user_mailbox_key, COUNTED_CODES_PER_USER, now_ms):
        count_key(tables, mailbox, now_ms)
        count_key(tables, user_mailbox_key, now_ms)
    count_key(tables, network, now_ms)


def count_key(tables: Tables, key: str, now_ms: int) -> None:
    """Increment the key's daily counter. Do nothing if the key is empty, or if it is new and the counter table is full."""
    counters = tables.notifications.codes_asked
    if key in counters and tables.is_expired(_count_ends_ms(counters[key])):
        del counters[key]
    if key and (key in counters or len(counters) < MAX_CODE_ROWS + ROWS_BESIDE):
        counter = counters.get(key) or CodesAsked(key, 0, now_ms)
        tables.notifications.put_codes_asked(structs.replace(counter, count=counter.count + 1))


def has_declined(tables: Tables, address: str, user_id: str = "") -> bool:
    """Return whether an opt-out bars the emails to this address, for this account or for a guest."""
    declined = tables.notifications.declined
    opt_out = declined.get(mailbox_of(address)) if declined else None
    if opt_out is None or tables.is_expired(_opt_out_ends_ms(opt_out)):
        return False
    return not _is_spared(tables, user_id, address)


def _is_spared(tables: Tables, user_id: str, address: str) -> bool:
    is_listed = address.lower() == tables.accounts.address_in_list(user_id)
    return is_listed and tables.version >= gates.OPT_OUT_SPARES_LISTED


def names_unconfirmed(tables: Tables, user_id: str, mailbox: str) -> bool:
    """Return whether the user has entered an address of this mailbox, which an opt-out removes."""
    settings = tables.notifications.settings.get(user_id)
    if settings is None or not settings.unconfirmed or _is_spared(tables, user_id, settings.unconfirmed):
        return False
    return mailbox_of(settings.unconfirmed) == mailbox


# Allowed when disks are full: an opt-out stops unwanted email, and MAX_DECLINED bounds the growth.
@rule(DeclineAddress, session=False, grows=False)
def decline_address(
    tables: Tables, context: ApplyContext, _envelope: Envelope, command: DeclineAddress
) -> Outcome:
    """Block codes to the mailbox for DECLINED_MS, and remove the address from the user who entered it, unless it is confirmed."""
    if not 0 < len(command.mailbox) <= MAX_ID_CHARS:
        return context.refuse("malformed")
    tables.notifications.put_declined(Declined(command.mailbox, context.now_ms))
    while len(tables.notifications.declined) > MAX_DECLINED:
        tables.notifications.declined.popitem(last=False)
    if not names_unconfirmed(tables, command.user_id, command.mailbox):
        return Outcome("ok", context.index, len(context.events))
    before = tables.notifications.settings[command.user_id]
    address = before.address if before.next_address else ""
    tables.notifications.put_settings(
        structs.replace(before, address=address, next_address="", revision=context.revision)
    )
    position = context.record(NotificationsSet(command.user_id, confirm=False, at_ms=context.now_ms))
    return Outcome("ok", context.index, position)


def expire(tables: Tables) -> None:
    """Delete the next batch of expired daily counters and expired opt-outs."""
    store, most = tables.notifications, tables.expired_rows_per_entry
    for key in expired_keys(store.codes_asked, _count_ends_ms, tables.now_ms, most):
        del store.codes_asked[key]
    for mailbox in expired_keys(store.declined, _opt_out_ends_ms, tables.now_ms, most):
        del store.declined[mailbox]


def has_expired(tables: Tables) -> bool:
    """Return whether any daily counter or opt-out has expired and awaits deletion by `expire`."""
    store = tables.notifications
    return bool(
        (store.codes_asked and expired_keys(store.codes_asked, _count_ends_ms, tables.now_ms, 1))
        or (store.declined and expired_keys(store.declined, _opt_out_ends_ms, tables.now_ms, 1))
    )


def _count_ends_ms(asked: CodesAsked) -> int:
    return asked.since_ms + DAY_MS


def _opt_out_ends_ms(declined: Declined) -> int:
    return declined.at_ms + DECLINED_MS
