"""Records the client history that `scripts.tools.checkers` checks at the end of every run.

The history contains only what a client can observe: each request, its timing, its response and the log index in the response.
Any violation found in it would therefore also be visible over HTTP.
"""

import math
import time
from collections import Counter
from dataclasses import replace

from deskraft.statemachine.booking.bookings.model import Booking
from deskraft.statemachine.outcomes import Outcome
from deskraft.statemachine.record import CELLS_PER_DAY
from deskraft.statemachine.state import State
from scripts.tools.checkers.history import Answer, Book, Level, Listed, Operation, ReadSeat, ReadUser, Request
from scripts.tools.checkers.linearizability import check_history
from scripts.tools.checkers.sessions import check_sessions
from scripts.tools.members.virtual import ViolationError
lazy from scripts.tools.simulator.world import World


class Witness:
    """Records the history of client operations. `floors` holds the highest log index that each client's session has seen."""

    def __init__(self, world: World) -> None:
        self._world = world
        self.history: list[Operation] = []
        self.floors: Counter[str] = Counter()
        self.cpu_seconds = 0.0
        self.steps = 0

    def asked(self, process: str, request: Request, level: Level = "linearizable", floor: int = 0) -> int:
        """Record an invocation and return its number."""
        number = len(self.history)
        self.history.append(
            Operation(number, process, self._world.now, math.inf, request, None, level, floor)
        )
        return number

    def answered(self, number: int, outcome: Outcome) -> None:
        """Record the outcome of the command with this history number."""
        operation = self.history[number]
        request = operation.request
        if isinstance(request, Book) and isinstance(outcome.result, Booking):
            operation = replace(operation, request=request._replace(booking=outcome.result.id))
        self._complete(operation, outcome.code, outcome.index, outcome.position)

    def read(self, number: int, state: State, index: int, space_id: str) -> None:
        """Record the result of the read with this history number, computed from a member's state at log index `index`."""
        operation = self.history[number]
        request = operation.request
        answer: Answer
        if isinstance(request, ReadSeat):
            answer = 0
            for day in range(
                request.first // CELLS_PER_DAY, (request.first + request.cells) // CELLS_PER_DAY
            ):
                answer |= state.seat_cells(space_id, request.seat, day) << (
                    day * CELLS_PER_DAY - request.first
                )
        else:
            assert isinstance(request, ReadUser)
            bookings = [state.bookings.by_id[name] for name in state.user_bookings(request.user)]
            if state.booking_positions.archived(request.user):
                bookings = [
                    it for it in self._world.archives.bookings(state).values() if it.user_id == request.user
                ]
            answer = frozenset(Listed(it.id, it.status, it.seat_id, it.start_cell) for it in bookings)
        self._complete(operation, answer, index, 0)

    def _complete(self, operation: Operation, answer: Answer, index: int, position: int) -> None:
        self.history[operation.number] = replace(
            operation, returned=self._world.now, answer=answer, index=index, position=position
        )
        self.floors[operation.process] = max(self.floors[operation.process], index)

    def check(self) -> None:
        """Check the whole history for linearizability and session guarantees, and raise ViolationError if it fails.

        One check at the end also covers the fault phase, because every prefix of a linearizable history is linearizable.
        """
        started = time.process_time()
        report = check_history(self.history)
        complaints = check_sessions(self.history)
        self.cpu_seconds += time.process_time() - started
        self.steps += report.steps
        explanation = [line for line in (*report.explanation.split("\n"), *complaints) if line]
        if explanation:
            for line in explanation:
                self._world.note(line)
            raise ViolationError(f"the history of the clients: {explanation[0]}")
