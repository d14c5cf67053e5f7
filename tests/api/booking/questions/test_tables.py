"""Generated answers in the front desk's file and in the export of bookings."""

import csv
import io
import re
import zipfile
from random import Random

import pytest

from deskraft.api.core.spreadsheet import without_guards
from deskraft.api.imports.reader.vocabulary import HEADINGS
from deskraft.statemachine.limits import MAX_QUESTION_CHARS, MAX_QUESTIONS
from tests.api.support.imports import import_file
from tests.api.support.paths import EXPORT
from tests.api.support.questions import DESKS, ROOM, fitting_answers, some_questions

BOOKINGS_EXPORT = f"{EXPORT}?what=bookings"


async def file_of(office, path):
    response = await office.node.get(path, office.admin)
    assert response.status == 200, await response.text()
    return await response.read()


def rows_of(data, delimiter=","):
    return list(csv.reader(io.StringIO(data.decode()), delimiter=delimiter))


async def assert_import_changes_nothing(office):
    for kind in "csv", "xlsx":
        data = await file_of(office, f"{BOOKINGS_EXPORT}&format={kind}")
        report = await import_file(office.node, "bookings", data, dry=True)
        assert not (report["added"] or report["changed"] or report["lines"]), report
        read = [column["heading"] for column in report["reading"]["columns"] if column["field"]]
        assert read and not any(heading.startswith("answer") for heading in read)


@pytest.mark.parametrize("seed", range(3))
async def test_tables_append_a_column_of_plain_text_for_each_question(office, seed):
    rng, answers_by_id = Random(seed), {}
    tables = BOOKINGS_EXPORT, f"/api/v1/spaces/hq/day?date={office.day(1)}"
    usual = [rows_of(await file_of(office, f"{path}&format=csv"))[0] for path in tables]
    for hour in range(9, 15):
        await office.ask(questions := some_questions(rng, 3))
        seat = rng.choice((*DESKS, ROOM))
        answers = fitting_answers(rng, questions, seat)
        request = office.request(rng.choice(("bookings", "guest")), 1, hour, seat, answers=answers)
        answers_by_id[(await office.post(*request, 201))["id"]] = answers
    names = sorted({name for answers in answers_by_id.values() for name in answers})
    for path, columns in zip(tables, usual, strict=True):
        data = await file_of(office, f"{path}&format=csv")
        head, *rows = ([without_guards(cell) for cell in row] for row in rows_of(data))
        assert head == columns + [f"answer: {name}" for name in names]
        cells_by_id = {row[head.index("id")]: row[len(columns) :] for row in rows}
        assert cells_by_id == {
            key: [texts.get(name, "") for name in names] for key, texts in answers_by_id.items()
        }
        # A spreadsheet may split the file at either separator, and ignore the quotes.
        assert not re.search(r"""(^|[,;\n])[\s"]*[=+\-@]""", data.decode())
        workbook = zipfile.ZipFile(io.BytesIO(await file_of(office, f"{path}&format=xlsx")))
        assert b"<f>" not in workbook.read("xl/worksheets/sheet1.xml")
    await assert_import_changes_nothing(office)


async def test_import_does_not_take_an_answer_for_the_members_address(office):
    await office.ask([{"name": "Email"}])
    await office.book(1, answers={"Email": "bob@example.org"})
    await assert_import_changes_nothing(office)


@pytest.mark.system
async def test_import_reads_no_answer_whose_question_is_named_like_one_of_its_columns(office):
    words = {word.strip() for headings in HEADINGS["bookings"].values() for word in headings.split(",")}
    names = sorted(word for word in words if 0 < len(word) <= MAX_QUESTION_CHARS)
    for number, first in enumerate(range(0, len(names), MAX_QUESTIONS)):
        answers = dict.fromkeys(names[first : first + MAX_QUESTIONS], "bob@example.org")
        await office.ask([{"name": name} for name in answers])
        await office.book(1 + number, answers=answers)
    await assert_import_changes_nothing(office)
