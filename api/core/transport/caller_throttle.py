"""Accounts for each caller's CPU time, and throttles the callers that would delay the others. See `request_budget.py`.

A request needs about a dozen iterations of the event loop, and would wait for another caller's work in each of them. So a
*backlogged* caller, which has several queued steps, is throttled for as long as its steps took, and as long again for each
competing caller. Any other caller whose step overran the budget gets a *penalty* of some iterations.
"""

from collections import Counter
from collections.abc import Callable

from deskraft.api.core.transport.route_queue import Request

FLOOD_SHARE = 0.5  # The most of the node's time that one caller can use while several of its requests wait.
_BURST_SECONDS = (
    0.06  # How much unused time a backlogged caller can save while another caller's long step runs.
)


class CallerThrottle:
    """Decides which callers must wait. It stores nothing about a caller without a queued step or a penalty."""

    def __init__(self, clock: Callable[[], float], iteration_seconds: float) -> None:
        self._clock = clock
        self._iteration_seconds = iteration_seconds
        self.queued_steps: Counter[str] = Counter()  # By caller.
        self.penalties: dict[str, int] = {}  # Remaining iterations by caller.
        self._throttled_until: dict[str, float] = {}  # By caller; only for callers in `queued_steps`.
        self._competitors = 0  # Callers whose only queued step was woken in this iteration.

    def is_throttled(self, caller: str) -> bool:
        """Return whether the caller's steps must wait even if the budget has time left."""
        if caller in self.penalties:
            return True
        return self._is_backlogged(caller) and self._throttled_until[caller] > self._clock()

    def _is_backlogged(self, caller: str) -> bool:
        return self.queued_steps.get(caller, 0) > 1

    def step_queued(self, caller: str, now: float) -> None:
        """Count a step that has begun to wait."""
        self.queued_steps[caller] += 1
        # A caller may run for one iteration before it is throttled, unless it has just overrun the budget.
        overrun_seconds = (self.penalties.get(caller, 0) - 1) * self._iteration_seconds
        self._throttled_until.setdefault(caller, now + overrun_seconds)

    def step_woken(self, caller: str) -> None:
        """Count the caller as a competitor in this iteration, unless it is backlogged."""
        if not self._is_backlogged(caller):
            self._competitors += 1

    def step_dequeued(self, caller: str) -> None:
        """Stop counting a step that runs now, or was refused or cancelled."""
        self.queued_steps[caller] -= 1
        if not self.queued_steps[caller]:
            del self.queued_steps[caller]
            del self._throttled_until[caller]

    def charge(self, request: Request, seconds: float) -> None:
        """Charge the request's caller for the step that has just ended."""
        if self.queued_steps and self._is_backlogged(caller := request.caller()):
            began = self._clock() - seconds
            charged_from = max(self._throttled_until[caller], began - _BURST_SECONDS)
            competitors = min(self._competitors, self.queued_steps[caller])
            self._throttled_until[caller] = charged_from + seconds * (1 / FLOOD_SHARE + competitors)
        elif seconds > self._iteration_seconds:
            self.penalties[request.caller()] = int(seconds / self._iteration_seconds)

    def begin_iteration(self) -> None:
        """Count the penalties down, and reset the number of competitors."""
        self._competitors = 0
        if self.penalties:
            self.penalties = {caller: left - 1 for caller, left in self.penalties.items() if left > 1}
