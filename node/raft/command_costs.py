"""The leader's estimates of how long commands take to apply.

`node.raft.proposals.ProposalQueue` uses them for admission control.

The estimates are not replicated, so they may depend on a clock. A command costs the CPU time that it took, or
the work that its rule charged if that is more. So a rule that charges nothing is still measured, and the
simulator, whose clock does not advance while an entry is applied, gets deterministic costs.

Costs are kept by account, command type and size class. An estimate rises immediately and decays slowly. The
*window* limits how many such commands may be in flight. Like TCP's congestion window it starts small, grows
only as far as it is used, and is reset after a pause (RFC 5681, 4.1; RFC 7661). So sending cheap commands one
at a time does not entitle an account to a burst.
"""

from collections import OrderedDict
from collections.abc import Callable

from deskraft.statemachine.accounts.security_log.model import DisownRecord
from deskraft.statemachine.accounts.sessions.model import CloseSession
from deskraft.statemachine.accounts.tokens.model import RevokeToken
from deskraft.statemachine.accounts.users.model import EndAllSessions, EndSessions, EndSessionsOf, SetBlocked
from deskraft.statemachine.context import ApplyContext
from deskraft.statemachine.dispatch import RULES
from deskraft.statemachine.protocol import Envelope, decode_envelope

WORK_SECONDS = 1e-6  # Cost of one unit of `ApplyContext.work`.
UNKNOWN_SECONDS = 0.001  # Assumed cost of a command type that no account has sent yet.
# Each measured command multiplies the gap between the estimate and the measured cost by this factor.
DECAY = 0.9
# Commands of one account and type that may be in flight before their cost is measured. Bulk commands always
# have this limit.
INITIAL_WINDOW = 2
MAX_WINDOW = 256
WINDOW_GROWTH = 4  # The window grows to this multiple of the number of commands in flight.
WINDOW_IDLE_SECONDS = 1.0  # The window is reset to INITIAL_WINDOW after this long without a command.
# Cost estimates that the leader keeps. The least recently used estimate is evicted, and its commands count as
# unmeasured.
MAX_COST_ROWS = 20_000

_REVOCATIONS = frozenset(
    {CloseSession, DisownRecord, EndAllSessions, EndSessions, EndSessionsOf, RevokeToken, SetBlocked}
)


def account_name(envelope: Envelope) -> str:
    """Return the account that admission control charges for a command.

    Without a session the caller chooses the scope, as in `login:ann`, so all scopes with the same prefix
    count as one account. Each of the nodes' background tasks has its own prefix. An account's revocations
    count as a second account, so that they do not queue behind the flood that they are meant to stop.
    """
    name = envelope.scope if envelope.session_id else ":" + envelope.scope.partition(":")[0]
    return name + " revoking" if type(envelope.command) in _REVOCATIONS else name


class Cost:
    """The cost estimate and in-flight limit for the commands of one account, type and size class."""

    __slots__ = ("account", "bulk", "in_flight", "measured_at", "seconds", "shared", "window")

    def __init__(self, account: str, *, bulk: bool, shared: Cost | None = None) -> None:
        self.account = account
        self.bulk = bulk
        self.shared = shared  # The average cost over all accounts.
        self.seconds: float | None = None  # None until measured
        self.window = INITIAL_WINDOW
        self.in_flight = 0
        self.measured_at = 0.0

    def estimate(self) -> float:
        """Return the expected cost of the next command, in seconds."""
        if self.seconds is not None:
            return self.seconds
        return UNKNOWN_SECONDS if self.shared is None else self.shared.estimate()

    def has_room(self, now: float) -> bool:
        """Return whether the window allows another command to be in flight."""
        if not self.in_flight and now > self.measured_at + WINDOW_IDLE_SECONDS:
            self.window = INITIAL_WINDOW
        return self.in_flight < self.window

    def record(self, count: int, seconds: float, now: float) -> None:
        """Update the estimate and window after `count` commands took `seconds` in total.

        The commands must still count as in flight.
        """
        mean = seconds / count
        self.seconds = max(mean, _moved(self.seconds, mean, count))
        self.measured_at = now
        if not self.bulk:
            self.window = min(MAX_WINDOW, max(self.window, WINDOW_GROWTH * self.in_flight))
        if self.shared is not None:
            self.shared.seconds = _moved(self.shared.seconds, mean, count)


def _moved(average: float | None, mean: float, count: int) -> float:
    return mean if average is None else mean + (average - mean) * DECAY**count


class CostTable:
    """An LRU cache of command cost estimates, by account, command type and size class."""

    def __init__(self) -> None:
        self._rows: OrderedDict[tuple[str, type, int], Cost] = OrderedDict()
        self._shared: dict[tuple[type, int], Cost] = {}
        self._malformed = Cost(account="", bulk=False)

    def __len__(self) -> int:
        return len(self._rows)

    def row(self, data: bytes) -> Cost:
        """Return the cost estimate for an encoded command envelope, creating the estimate if necessary."""
        try:
            envelope = decode_envelope(data)
        except ValueError:
            return self._malformed
        account = account_name(envelope)
        kind = type(envelope.command)
        size_class = len(data).bit_length()
        key = (account, kind, size_class)
        if (cost := self._rows.get(key)) is not None:
            self._rows.move_to_end(key)
            return cost
        bulk = RULES[kind].bulk
        if (shared := self._shared.get((kind, size_class))) is None:
            shared = Cost(account="", bulk=bulk)
            self._shared[kind, size_class] = shared
        cost = Cost(account, bulk=bulk, shared=shared)
        self._rows[key] = cost
        if len(self._rows) > MAX_COST_ROWS:
            self._rows.popitem(last=False)
        return cost


class EntryMeter:
    """Measures how long each command of a log entry takes to apply. Observes `statemachine.steps.Steps`."""

    __slots__ = ("_clock", "_position", "_started_at", "_work", "expiring", "over_budget", "seconds")

    def __init__(self, clock: Callable[[], float]) -> None:
        self._clock = clock
        self._position: int | None = None
        self._started_at = 0.0
        self._work = 0
        self.seconds: dict[int, float] = {}  # Cost of each command, by its position in the entry.
        # Positions of the commands at which the entry's work budget was exhausted.
        self.over_budget: set[int] = set()
        # True if expired sessions or tokens must be deleted before any command can run
        # (`ApplyContext.expiring`).
        self.expiring = False

    def observe(self, context: ApplyContext, position: int | None) -> None:
        """Finish timing the previous command and start timing the command at `position`.

        None marks a step that is not a command.
        """
        self.expiring = context.expiring
        if position is None and self._position is None:
            return
        now = self._clock()
        if self._position is not None:
            charged = (context.work - self._work) * WORK_SECONDS
            self.seconds[self._position] = max(now - self._started_at, charged)
            if not context.may_start:
                self.over_budget.add(self._position)
        self._position = position
        self._started_at = now
        self._work = context.work
