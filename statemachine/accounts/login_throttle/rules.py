"""Backoff after failed log-ins. Counted in the replicated state, so that it applies on every node.

**Keys.** A failure counts under keys of three classes, identified by the first letter. The rest of a key is a keyed hash made
by the node, so that the state reveals neither logins nor addresses; whether a login exists makes no difference.

- `d…`: one login from one device that has logged in as it before (OWASP's *device cookies*, "Slow Down Online Guessing Attacks with
  Device Cookies"). Such a device is throttled by its own failures only, so attackers cannot lock it out.
- `n…`: one login from one coarse network address, for devices that are not known.
- `l…`: one login from anywhere, for devices that are not known: limits distributed guessing.
- `a…`: any login from one address, for devices that are not known: limits password spraying. Its count is not reset by a successful
  log-in, or a guesser would need nothing but an account.

**Delay.** The first failures are free; from then on each doubles the time until the next attempt, up to a cap that is short: an
attacker can slow down a user who logs in from a new device, and not lock them out for long. The resulting guessing rates are in
`docs/operating/sign-in.md`. All time is log time.

**Bounded.** MAX_FAILURE_ROWS keys are kept; a new one evicts the least recently used. A key expires PURGE_MS after its last failure.
"""

from __future__ import annotations

from typing import TYPE_CHECKING, NamedTuple

from deskraft.statemachine.accounts.login_throttle.model import CountLogIns, LoginFailures, LogInsFailed
from deskraft.statemachine.limits import MAX_FAILURE_ROWS, MAX_ID_CHARS, MAX_KEYS_COUNTED
from deskraft.statemachine.outcomes import Outcome
from deskraft.statemachine.protocol import Envelope
from deskraft.statemachine.registry import rule
from deskraft.statemachine.store.expiry_queue import expired_keys

if TYPE_CHECKING:
    from deskraft.statemachine.store.tables import ApplyContext, Tables

PURGE_MS = 3600 * 1000
MAX_COUNT = 1_000  # a row counts no further; every delay has reached its cap long before


class Terms(NamedTuple):
    """How many failures are free, how long one waits after the next, and at most."""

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
    """How long after its last failure the next attempt under a key may come."""
    terms = TERMS[key[0]]
    if count < terms.free:
        return 0
    return min(terms.cap_ms, terms.base_ms << min(count - terms.free, 16))


def until_ms(failures: LoginFailures | None) -> int:
    """The log time at which the next attempt under a key may be made; 0: at once."""
    return 0 if failures is None else failures.last_ms + delay_ms(failures.key, failures.count)


@rule(CountLogIns, session=False, grows=False)
def count_log_ins(
    tables: Tables, context: ApplyContext, _envelope: Envelope, command: CountLogIns
) -> Outcome:
    """Admit attempts and count them under all of their keys, or refuse them while the delay of one lasts.

    Checked here and not by a node, so that attempts which arrive together, on any nodes, cannot all use the same free moment.
    """
    counted = command.attempts
    if not 0 < len(counted) <= MAX_KEYS_COUNTED or not all(_is_valid(*each) for each in counted):
        return context.refuse("malformed")
    if any(until_ms(tables.accounts.login_failures.get(key)) > context.now_ms for key, _ in counted):
        return context.refuse("too-many-attempts")
    delayed = 0
    for key, count in counted:
        before = tables.accounts.login_failures.get(key)
        known = 0 if before is None or tables.is_expired(_ends_ms(before)) else before.count
        failures = LoginFailures(key, min(MAX_COUNT, known + count), context.now_ms)
        tables.accounts.put_login_failures(failures)
        delayed += until_ms(failures) > context.now_ms
    while len(tables.accounts.login_failures) > MAX_FAILURE_ROWS:
        tables.accounts.drop_oldest_login_failures()
    position = context.record(LogInsFailed(delayed, context.now_ms)) if delayed else len(context.events)
    return Outcome("ok", context.index, position)


def expire(tables: Tables) -> None:
    """Take the next step in deleting the keys that have been quiet for long enough."""
    for key in expired_keys(
        tables.accounts.login_failures, _ends_ms, tables.now_ms, tables.expired_rows_per_entry
    ):
        tables.accounts.drop_login_failures(key)


def has_expired(tables: Tables) -> bool:
    """Whether `expire` has something to delete."""
    return bool(expired_keys(tables.accounts.login_failures, _ends_ms, tables.now_ms, 1))


def _ends_ms(failures: LoginFailures) -> int:
    return failures.last_ms + PURGE_MS


def _is_valid(key: str, count: int) -> bool:
    return 1 < len(key) <= MAX_ID_CHARS and key[0] in TERMS and 0 < count <= MAX_COUNT
