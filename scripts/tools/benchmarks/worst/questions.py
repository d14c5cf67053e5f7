"""Worst cases of the commands that carry a space's questions, or answers to them."""

from msgspec.structs import replace

from deskraft.statemachine import limits
from deskraft.statemachine.booking.bookings.model import BookingDetails
from deskraft.statemachine.booking.front_desk.model import WriteNote
from deskraft.statemachine.booking.questions import Answer, Answers, Question
from deskraft.statemachine.booking.series.model import BookSeries, ChangeSeries
from deskraft.statemachine.protocol import Command
from deskraft.statemachine.spaces.spaces.model import ReviseSpace
from scripts.tools.benchmarks.worst.booking_commands import revision_of, wants_of
from scripts.tools.benchmarks.worst.office import REGULAR, SPACE, Office
from scripts.tools.benchmarks.worst.registry import command


def full_answers(prefix: str, count: int = limits.MAX_QUESTIONS) -> Answers:
    """Return the longest answers to questions with the longest names."""
    names = (f"{prefix}{number}".ljust(limits.MAX_QUESTION_CHARS, "я") for number in range(count))
    return tuple(Answer(name, "я" * limits.MAX_ANSWER_CHARS) for name in names)


def _series(office: Office) -> BookSeries:
    items = wants_of(office, limits.MAX_SERIES_BOOKINGS, office.size.seats - 4, 1)
    return BookSeries("new", "FREQ=DAILY", False, items, answers=full_answers("new"))


command(BookSeries, "with full answers", by=REGULAR)(_series)


def _series_with_most_answers(office: Office) -> BookSeries:
    """Book the longest series, and give each date the most answers, so that an edit drops the oldest."""
    series = _series(office)
    office.prepare(series, REGULAR)
    for booking_id in office.state.series.by_id[series.series_id].booking_ids:
        answers = full_answers("old", limits.MAX_ANSWERS)
        office.state.bookings.put_details(BookingDetails(booking_id, "", answers=answers))
    return series


@command(ChangeSeries, "replaces the most answers", by=REGULAR)
def _change_series(office: Office) -> Command:
    series = _series_with_most_answers(office)
    return ChangeSeries(series.series_id, "", None, None, answers=series.answers)


@command(WriteNote, "replaces the most answers", by=REGULAR)
def _write_answers(office: Office) -> Command:
    series = _series_with_most_answers(office)
    booking_id = office.state.series.by_id[series.series_id].booking_ids[0]
    return WriteNote(booking_id, None, answers=series.answers)


@command(ReviseSpace, "with the most options")
def _ask(office: Office) -> Command:
    options = tuple(str(at).ljust(limits.MAX_ANSWER_CHARS, "я") for at in range(limits.MAX_QUESTION_OPTIONS))
    hint = "я" * limits.MAX_NOTE_CHARS
    questions = tuple(Question(answer.name, hint, options, True, "desks") for answer in full_answers("new"))
    return revision_of(office, replace(office.state.spaces.rules[SPACE], questions=questions))
