"""Tests of the rules and formats of an owner's questions. The API's tests compare answers with questions."""

from random import Random

import pytest
from msgspec import msgpack
from msgspec.structs import replace

from deskraft.statemachine import limits
from deskraft.statemachine.booking.bookings.model import BookingDetails
from deskraft.statemachine.booking.front_desk.model import BookFor, WriteNote
from deskraft.statemachine.booking.questions import Answer, Question, are_questions_valid, edited
from deskraft.statemachine.booking.rooms.model import Invitations, SeriesTemplate
from deskraft.statemachine.booking.series.model import BookSeries, ChangeSeries
from deskraft.statemachine.booking.waitlist.model import JoinWaitlist
from deskraft.statemachine.protocol import encode_batch
from deskraft.statemachine.record import CELLS_PER_DAY
from deskraft.statemachine.spaces.spaces.model import SpaceRules
from deskraft.statemachine.versions import encode, needed
from scripts.tools.benchmarks.worst.questions import full_answers
from scripts.tools.model.builders import HOUR, OPEN_CELL, World
from tests.statemachine.support.worlds import send_for_code, send_ok

PLATE = Question("Plate", "", (), True, "desks")


def commands(world, text="", answers=()):
    """Return one command of each kind that takes answers. In this order, they succeed."""
    return [
        BookFor("", "", text, world.booking("b1", "A1"), answers=answers),
        WriteNote("b1", text, answers=answers),
        BookSeries("s1", "", True, (world.booking("b2", "A2"),), subject=text, answers=answers),
        ChangeSeries("s1", "", None, None, answers=answers),
        JoinWaitlist("w1", world.booking("b3", "A3"), answers=answers),
    ]


@pytest.mark.parametrize("seed", range(5))
def test_version_13_encodes_records_without_their_new_last_field(seed):
    text = "".join(Random(seed).choices("aя😀", k=seed * 20))
    rows = [BookingDetails("b1", text), SeriesTemplate("s1", "ann", text, Invitations(())), SpaceRules(text)]
    for record in *commands(World(), text), *rows:
        *older_fields, new_field = msgpack.decode(encode(record, 14))
        assert (encode(record, 13), new_field) == (msgpack.encode(older_fields), [])
        assert needed(record, 13) == 13


def test_answers_and_questions_need_version_14():
    records = [*commands(World(), answers=(Answer("Plate", "B 1"),)), SpaceRules("hq", questions=(PLATE,))]
    assert {needed(record, 13) for record in records} == {14}


def test_booking_without_texts_is_accepted_despite_a_required_question_and_stores_no_row():
    world = World()
    world.state.spaces.put_rules(SpaceRules("hq", questions=(PLATE,)))
    for command in commands(world):
        send_ok(world, command)
    assert world.state.bookings.by_id.keys() == {"b1", "b2", "b3"}
    assert (world.state.bookings.details, world.state.waitlist.answers) == ({}, {})


@pytest.mark.parametrize(
    "answers",
    [
        (Answer("", "x"),),
        (Answer("x" * (limits.MAX_QUESTION_CHARS + 1), "x"),),
        (Answer("x", "x" * (limits.MAX_ANSWER_CHARS + 1)),),
        tuple(Answer(str(number), "x") for number in range(limits.MAX_QUESTIONS + 1)),
    ],
)
def test_oversized_answers_are_malformed(answers):
    world = World()
    for command in commands(world):
        assert send_for_code(world, replace(command, answers=answers), "ann") == "malformed"
        send_ok(world, command)


@pytest.mark.parametrize(
    "questions",
    [
        (PLATE, PLATE),
        (replace(PLATE, name=""),),
        (replace(PLATE, hint="x" * (limits.MAX_NOTE_CHARS + 1)),),
        (replace(PLATE, options=("a", "a")),),
        (replace(PLATE, options=tuple(map(str, range(limits.MAX_QUESTION_OPTIONS + 1)))),),
        tuple(replace(PLATE, name=str(number)) for number in range(limits.MAX_QUESTIONS + 1)),
    ],
)
def test_repeated_or_oversized_questions_are_invalid(questions):
    assert are_questions_valid((PLATE,)) and not are_questions_valid(questions)


def test_longest_series_with_full_answers_fits_the_work_budget():
    world, answers = World(), full_answers("question")
    days = [(OPEN_CELL + day * CELLS_PER_DAY, 14) for day in range(limits.MAX_SERIES_BOOKINGS)]
    items = tuple(world.booking(f"b{day[0]}", "A1", day[0] + 6 * HOUR, grid=world.grid(day)) for day in days)
    envelope = world.envelope(
        BookSeries("s1", "", True, items, answers=answers), scope="ann", session="s-ann"
    )
    applied = world.state.apply(world.state.index + 1, encode_batch(world.now_ms, [envelope]))
    assert [row.answers for row in world.state.bookings.details.values()] == len(items) * [answers]
    assert applied.work <= limits.ENTRY_WORK


def test_full_booking_drops_its_oldest_answer_that_the_edit_does_not_name():
    full = tuple(Answer(str(number), "old") for number in range(limits.MAX_ANSWERS))
    first, last = Answer("0", "new"), Answer("another", "new")
    assert edited(full, (first, last)) == (first, *full[2:], last)
