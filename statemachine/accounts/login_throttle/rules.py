"""Backoff after failed log-ins. Failures are counted in the replicated state, so the backoff applies on every node.

**Keys.** A failure counts under keys of four classes, identified by the first letter. The rest of a key is a keyed hash made by
the node, so that the state reveals neither logins nor addresses. Logins that do not exist are counted in the same way.

- `d…`: one login from one known device, which has logged in to that account before (OWASP's *device cookies*, "Slow Down Online
  Guessing Attacks with Device Cookies"). A known device is throttled by its own failures only, so attackers cannot lock it out.
- `n…`: one login from one coarse network address, for unknown devices.
- `l…`: one login from anywhere, for unknown devices. This limits distributed guessing.
- `a…`: any login from one address, for unknown devices. This limits password spraying. A successful log-in does not reset this
  count; otherwise an attacker could reset it by logging in to their own account.

**Delay.** The first failures cause no delay. Each further failure doubles the time until the next attempt, up to a short cap.
So an attacker can slow down a user who logs in from a new device, but cannot lock the user out for long. The resulting guessing
rates are in `docs/operating/sign-in.md`. All times are log time.

**Bounded.** MAX_FAILURE_ROWS keys are kept; a new key evicts the least recently used. A key expires PURGE_MS after its last failure.
"""

from typing import NamedTuple

from deskraft.statemachine.accounts.login_throttle.model import CountLogIns, LoginFailures, LogInsFailed
from deskraft.statemachine.limits import MAX_FAILURE_ROWS, MAX_ID_CHARS, MAX_KEYS_COUNTED
from deskraft.statemachine.outcomes import Outcome
from deskraft.statemachine.protocol import Envelope
from deskraft.statemachine.registry import rule
from deskraft.statemachine.store.expiry_queue import expired_keys
lazy from deskraft.statemachine.store.tables import ApplyContext, Tables

PURGE_MS = 3600 * 1000
MAX_COUNT = 1_000  # A key's failure count stops here; every delay reaches its cap long before.


class Terms(NamedTuple):
    """Backoff parameters of a key class: the failure count at which delays start, the first delay and the maximum delay."""

    free: int
    base_ms: int
    cap_ms: int


TERMS = {
    "d": Terms(5, 2_000, 60_000),
    "n": Terms(5, 2_000, 60_000),
    "l": Terms(20, 1_000, 15_000),
    "a": Terms(100, 500, 5_000),
}


def delay_ms(key: str, count: int) -> int:
    """Return the delay between a key's last failure and its next allowed attempt."""
    terms = TERMS[key[0]]
    if count < terms.free:
        return 0
    return min(terms.cap_ms, terms.base_ms << min(count - terms.free, 16))


def until_ms(failures: LoginFailures | None) -> int:
    """Return the log time from which the next attempt under a key is allowed; 0 if the key has no failures."""
    return 0 if failures is None else failures.last_ms + delay_ms(failures.key, failures.count)


@rule(CountLogIns, session=False, grows=False, waits_for_upgrade=False)
def count_log_ins(
    tables: Tables, context: ApplyContext, _envelope: Envelope, command: CountLogIns
) -> Outcome:
    """Count log-in attempts under all their keys, or refuse them if any key is still in backoff.

    The check is in the state machine, not in a node, so that concurrent attempts on different nodes cannot all pass it at once.
    """
    attempts = command.attempts
    if not 0 < len(attempts) <= MAX_KEYS_COUNTED or not all(_is_valid(*attempt) for attempt in attempts):
        return context.refuse("malformed")
    if any(until_ms(tables.accounts.login_failures.get(key)) > context.now_ms for key, _ in attempts):
        return context.refuse("too-many-attempts")
    delayed = 0
    for key, count in attempts:
        before = tables.accounts.login_failures.get(key)
        previous_count = 0 if before is None or tables.is_expired(_ends_ms(before)) else before.count
        failures = LoginFailures(key, min(MAX_COUNT, previous_count + count), context.now_ms)
        tables.accounts.put_login_failures(failures)
        delayed += until_ms(failures) > context.now_ms
    while len(tables.accounts.login_failures) > MAX_FAILURE_ROWS:
        tables.accounts.drop_oldest_login_failures()
    position = context.record(LogInsFailed(delayed, context.now_ms)) if delayed else len(context.events)
    return Outcome("ok", context.index, position)


def expire(tables: Tables) -> None:
    """Delete the next batch of throttle keys that have had no failure for PURGE_MS."""
    for key in expired_keys(
        tables.accounts.login_failures, _ends_ms, tables.now_ms, tables.expired_rows_per_entry
    ):
        tables.accounts.drop_login_failures(key)


def has_expired(tables: Tables) -> bool:
    """Return whether any throttle key has expired and awaits deletion by `expire`."""
    failures = tables.accounts.login_failures
    return bool(failures and expired_keys(failures, _ends_ms, tables.now_ms, 1))


def _ends_ms(failures: LoginFailures) -> int:
    return failures.last_ms + PURGE_MS


def _is_valid(key: str, count: int) -> bool:
    return 1 < len(key) <= MAX_ID_CHARS and key[0] in TERMS and 0 < count <= MAX_COUNT
