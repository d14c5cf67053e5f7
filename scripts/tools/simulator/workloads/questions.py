"""Adds questions to changes of spaces, and answers to some of the commands that take them."""

import random
from collections.abc import Iterator

from msgspec.structs import replace

from deskraft.statemachine.accounts.users.model import ERASED
from deskraft.statemachine.booking.front_desk.model import BookFirstFree, BookFor, WriteNote
from deskraft.statemachine.booking.questions import Answer, Question
from deskraft.statemachine.booking.rooms.model import BookRoom
from deskraft.statemachine.booking.series.model import BookSeries, ChangeSeries
from deskraft.statemachine.booking.waitlist.model import JoinWaitlist
from deskraft.statemachine.protocol import Command
from deskraft.statemachine.spaces.spaces.model import ReviseSpace
from deskraft.statemachine.state import State
lazy from scripts.tools.simulator.workloads.product import Act

ANSWERS_SHARE = 0.6
LASTING = Question("Lasting", "", (), True, "desks-and-rooms")  # No edit names this question.
EDITED = Question("Edited", "", (), False, "desks")


def with_answers(command: Command, name: str, rng: random.Random) -> Command:
    """Return the command, often with answers or questions. The lasting answer is the action's name."""
    if rng.random() >= ANSWERS_SHARE:
        return command
    answers = Answer(LASTING.name, name), Answer(EDITED.name, name)
    match command:
        case BookFor() | BookSeries() | JoinWaitlist():
            return replace(command, answers=answers)
        case BookFirstFree() | BookRoom():
            return replace(command, request=replace(command.request, answers=answers))
        case WriteNote() | ChangeSeries():
            return replace(command, answers=(Answer(EDITED.name, rng.choice((name, ""))),))
        case ReviseSpace():
            questions = tuple(rng.sample((LASTING, EDITED), rng.randint(0, 2)))
            return replace(command, rules=replace(command.rules, questions=questions))
    return command


def complaints(acts: list[Act], state: State) -> Iterator[str]:
    """Yield a violation for each booking or waiting entry that has lost its lasting answer."""
    for act in acts:
        command, outcome = act.operation.command, act.operation.outcome
        if outcome is None or not outcome.ok:
            continue
        request = command.request if isinstance(command, BookFirstFree | BookRoom) else command
        if not isinstance(request, BookFor | BookSeries | JoinWaitlist) or not request.answers:
            continue
        wants = request.items if isinstance(request, BookSeries) else (request.want,)
        rows = {
            want.booking_id: state.bookings.details.get(want.booking_id)
            for want in wants
            if (booking := state.bookings.by_id.get(want.booking_id)) and booking.user_id != ERASED
        }
        stored = {row_id: row.answers if row else () for row_id, row in rows.items()}
        if isinstance(request, JoinWaitlist):
            entry = state.waitlist.by_id.get(request.waiter_id)
            if entry is not None and entry.status == "waiting":
                waiting = state.waitlist.answers.get(entry.id)
                stored[entry.id] = waiting.answers if waiting else ()
        for row_id, answers in stored.items():
            texts = [answer.text for answer in answers if answer.name == LASTING.name]
            # Joining again for the same wish replaces an entry's answers.
            if not texts or (texts != [act.operation.key] and not isinstance(request, JoinWaitlist)):
                yield f"{row_id} lacks the answer that {act.operation.key} gave"
