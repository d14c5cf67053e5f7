"""Unit tests for the table reader: encodings, workbooks, headers, dates and times."""

import csv
import io
import zipfile
from datetime import date, datetime, time, timedelta

import pytest
from hypothesis import given, settings
from hypothesis import strategies as st

from deskraft.api.core.spreadsheet import with_guards, without_guards
from deskraft.api.imports.bookings import end_of, start_of
from deskraft.api.imports.reader.errors import LineError
from tests.api.support.files import read_table, reader_refusal, workbook


def starts(*cells, **options):
    text = "seat;start;end\n" + "".join(f"A1;{each};\n" for each in cells)
    return [start_of(row).isoformat(timespec="minutes") for row in read_table(text, "bookings", **options)[1]]


def list_of(*names):
    return "login;name\r\n" + "".join(f"user{at};{name}\r\n" for at, name in enumerate(names))


def names_in(data, **options):
    return [row.get("display_name") for row in read_table(data, **options)[1]]


@pytest.mark.parametrize(
    ("names", "encoding"),
    [
        *((["Олег Ёлкин", "Dvořák"], name) for name in ("utf-8", "utf-8-sig", "utf-16", "utf-32")),
        (["Иван Юдин", "Мария Петрова"], "windows-1251"),
        (["ИВАНОВ ПЁТР ИЛЬИЧ", "СМИРНОВА АННА ОЛЕГОВНА"], "windows-1251"),
        (["Jürgen Müller", "Jörg Weiß", "Käthe Schäfer", "Sören Köhler", "Günther Böhm"] * 5, "windows-1252"),
    ],
)
def test_unicode_russian_and_western_files_are_read_without_a_question(names, encoding):
    assert names_in(list_of(*names).encode(encoding)) == names


@pytest.mark.parametrize(
    ("names", "encoding"),
    [
        (["Ondřej Dvořák", "Ann Lee", "Věra Procházková"], "windows-1250"),
        (["Ayşe Yılmaz", "Barış Öztürk"], "windows-1254"),
        (["Олег Жуков", "Анна Орлова"], "cp866"),
        (["Олег Жуков", "Анна Орлова"], "koi8-r"),
        (["Олег Жуков", "Анна Орлова"], "utf-16-be"),
    ],
)
def test_other_encoding_is_a_question_that_shows_the_first_and_last_name(names, encoding):
    data = list_of(*names).encode(encoding)
    with pytest.raises(LineError) as refusal:
        read_table(data)
    question = refusal.value.view()
    assert (question.code, question.question) == ("unclear-encoding", "encoding")
    assert dict(zip(question.choices, question.samples, strict=True))[encoding] == f"{names[0]} … {names[-1]}"
    assert names_in(data, answers={"encoding": encoding}) == names


@pytest.mark.parametrize(
    "text",
    [
        "<table><tr><td>login</td><td>name</td></tr><tr><td>ada</td><td>Věra Dvořáková</td></tr></table>",
        "login;note\nada;" + "a long note, " * 9 + "x" * 50 + " Věra Dvořáková",
    ],
)
def test_question_about_the_encoding_quotes_the_letters_that_differ(text):
    with pytest.raises(LineError) as refusal:
        read_table(text.encode("windows-1250"))
    samples = dict(zip(refusal.value.choices, refusal.value.samples, strict=True))
    assert samples["windows-1250"].endswith("Věra Dvořáková")


def test_saved_answer_about_the_encoding_does_not_garble_a_later_unicode_file():
    assert names_in(list_of("Dvořák").encode(), answers={"encoding": "windows-1250"}) == ["Dvořák"]


@pytest.mark.parametrize("encoding", ["utf-8", "utf-8-sig"])
def test_damaged_utf_8_is_refused_with_its_line(encoding):
    data = list_of(*["Jürgen Müller"] * 20).encode(encoding) + "joerg;Jörg\r\n".encode("cp1252")
    assert reader_refusal(data) == (22, "wrong-encoding")


def test_explicit_encoding_is_used():
    _, (row,) = read_table("login;name\nzoe;Ζωή\n".encode("cp1253"), encoding="cp1253")
    assert row.get("display_name") == "Ζωή"


@pytest.mark.parametrize(
    ("source", "line", "code"),
    [
        (b"", 1, "empty-file"),
        ("\ufeff \n\n", 1, "empty-file"),
        ("name\nada\n", 1, "column-missing"),
        ('login\n"ada\n', 2, "broken-csv"),
        ('login,name\nada,"Ada\nbob,"Bob"\n', 2, "broken-csv"),
        ("login\nada\n\nb\u202eb\n", 4, "invisible"),
        ("login\nada;Ada\n", 2, "extra-cell"),
        ("login,name\nada,#N/A\n", 2, "cell-error"),
        ("login\n" + "ada\n" * 1_001, 1_002, "too-many-rows"),
        ("login;name\nvera;Вера\n".encode() + b"olga;\xce\n", 3, "wrong-encoding"),
        (b"\xd0\xcf\x11\xe0\xa1\xb1\x1a\xe1" + bytes(500), 1, "unsupported-file"),
        (b"PK\x03\x04 and no archive", 1, "unsupported-file"),
        (b"\x89PNG\r\n\x1a\n" + bytes(range(256)), 1, "unsupported-file"),
    ],
    ids=lambda value: str(value)[:20],
)
def test_malformed_file_is_rejected_with_line_and_code(source, line, code):
    assert reader_refusal(source) == (line, code)


@pytest.mark.parametrize(
    ("source", "name"),
    [
        ("\ufeffBEGIN:VCALENDAR\r\nVERSION:2.0\r\nEND:VCALENDAR\r\n".encode("utf-16-le"), "iCalendar"),
        ("begin:vcard\nFN:Ada\nend:vcard\n", "vCard"),
        ('[\n  {"login": "ada"}\n]', "JSON"),
        ('<?xml version="1.0"?>\n<Workbook/>', "XML"),
    ],
    ids=lambda value: str(value)[:12],
)
def test_file_of_another_format_is_named(source, name):
    with pytest.raises(LineError, match=f"this file is {name}"):
        read_table(source, "closures")


@pytest.mark.parametrize(
    ("what", "header", "advice"),
    [
        ("people", "login", "send it as an import job"),
        ("closures", "first", "split it, and give consecutive days as one row"),
        ("passes", "login,amount,unit", "split it"),
    ],
)
def test_long_table_is_sent_to_import_job_only_if_one_takes_it(what, header, advice):
    with pytest.raises(LineError, match=f"at most 1000 rows: {advice}"):
        read_table(header + "\n2027-01-01" * 1_001, what)


@pytest.mark.parametrize(
    ("text", "line"),
    [
        ("seat;starts_at;ends_at\r\nA1;01.12.2026 9:00;01.12.2026 13:00\r\n;;\r\n ; ;\r\n", 2),
        ("sep=;\nseat;starts_at;ends_at\nA1;2026-12-01 9:00;2026/12/01 13:00:00\n", 3),
        ("Bookings, December\r\rSeat ID\tStarts at\tEnds at\rA1\t1.12.26 09:00\t1.12.26 1:00 PM\r", 4),
        ("seat,starts_at,ends_at\nA1,12/1/2026 9:00,12/1/2026 13:00\nA1,12/14/2026 9:00,\n", 2),
        ("seat,starts_at,ends_at\nA1,01/12/2026 9:00,01/12/2026 13:00\nA1,14/12/2026 9:00,\n", 2),
        (',Area,Space,Enter,Leave,\n,hq,A1,"2026-12-01, 9:00 AM","2026-12-01, 1:00 PM",\n', 2),
        ('Место;;\nМЕСТО;Дата;"Время\nначала";Время окончания (чч:мм)\nA1;1 дек. 2026;9;13\n', 4),
        ("Platz|Datum|Uhrzeit\nA1|Di., 01.12.2026|9-13 Uhr\n", 2),
        ("Desk,Start Date,Start Time,End Date,End Time\nA1,1-Dec-26,9 AM,1-Dec-26,1:00:00 PM\n", 2),
        ("Raum;Anfangsdatum;Enddatum\nA1;Dienstag, 1. Dezember 2026 um 09:00;1. Dez. 2026, 13:00\n", 2),
    ],
)
def test_common_spreadsheet_csv_layouts_are_parsed(text, line):
    _, rows = read_table(text, "bookings")
    assert all(row.get("seat") == "A1" for row in rows) and rows[0].line == line
    begins = start_of(rows[0])
    assert (begins, end_of(rows[0], begins)) == (datetime(2026, 12, 1, 9), datetime(2026, 12, 1, 13))


@pytest.mark.parametrize(
    ("text", "moment"),
    [
        *((each, "2031-02-03T09:00") for each in (
            "2031-02-03 9:00", "2031-02-03T09:00:00.000", "20310203T0900", "3.2.31 9.00", "03.02.2031, 09-00", "03.02.2031г. 9:00",
            "09:00:00 - Monday 03 February 2031", "Monday, February 3, 2031 at 9:00\u202fAM", "Feb 3rd 2031 9am",
            "Mon Feb  3 09:00:00 2031", "пн, 3 февраля 2031 г. в 9:00", "3 ФЕВ 2031 9:00", "3. Februar 2031 9 Uhr", "03.02.2031 (пн) 9:00",
        )),
        ("3 марта 2031 12:00 AM", "2031-03-03T00:00"),
        ("3. März 2031 24:00", "2031-03-04T00:00"),
        ("2031-02-03T09:00-11:00", "2031-02-03T09:00-11:00"),
        ("2031-02-03 09:00-05:00", "2031-02-03T09:00-05:00"),
        ("Mon, 03 Feb 2031 09:00:00 +0100", "2031-02-03T09:00+01:00"),
        ("03.02.2031 09:00 МСК", "2031-02-03T09:00+03:00"),
        ("Mon Feb 03 2031 09:00:00 GMT+0300 (Moscow Standard Time)", "2031-02-03T09:00+03:00"),
        ("03/03/2031 9:00", "2031-03-03T09:00"),
        ("14-12-26 9:00", "2026-12-14T09:00"),
    ],
)  # fmt: skip
def test_supported_date_time_formats_are_parsed(text, moment):
    assert starts(text) == [moment]


@pytest.mark.parametrize(
    "text",
    [
        "Febuary 3 2031 9:00", "3 February 9:00", "tomorrow", "9:00", "47882.375", "31.02.2031 9:00", "02.14.2031 9:00",
        "Tuesday, 3 February 2031 9:00", "2031-02-03 09:00-11:00", "2031-02-03 9-11 am", "03.02.2031 9:60", "03.02.2031 13:00 AM",
        "03.02.2031 9:00 EST", "03.02.2031 about 9:00", "03.02.2031 9.5", "Tue, 12/1 10:00 AM", "03.02.203 9:00",
    ],
)  # fmt: skip
def test_unsupported_date_time_is_rejected_with_line_and_column(text):
    with pytest.raises(LineError) as caught:
        starts(text)
    assert (caught.value.code, caught.value.line, caught.value.column, caught.value.value) == (
        "invalid-time",
        2,
        "start",
        text,
    )


@pytest.mark.parametrize(
    "cells", [["03/02/2031"], ["26-12-01"], ["14/02/2031", "02/14/2031"], ["14.02.2031", "03/02/2031"]]
)
def test_ambiguous_day_month_order_is_rejected(cells):
    with pytest.raises(LineError) as caught:
        starts(*cells)
    assert caught.value.code == "ambiguous-date"


def test_explicit_date_order_is_used():
    assert starts("03/02/2031", "03.02.2031", "2031-02-03", date_order="mdy") == [
        "2031-03-02T00:00", "2031-03-02T00:00", "2031-02-03T00:00",
    ]  # fmt: skip
    assert starts("26-12-01", date_order="ymd") == ["2026-12-01T00:00"]


def test_columns_can_be_mapped_by_heading_or_number():
    text = "Our team\nBadge;Name;;Name\nada;Ada;x;Lovelace\n"
    table, (row,) = read_table(text, columns={"badge": "login", "#2": "", "#4": "display_name"})
    assert row.cells == {"login": "ada", "display_name": "Lovelace"}
    assert [(each.number, each.field) for each in table.reading().columns] == [
        (1, "login"), (2, ""), (3, ""), (4, "display_name"),
    ]  # fmt: skip
    assert reader_refusal(text, columns={"badge": "password"})[1] == "unknown-field"
    assert reader_refusal(text, columns={"badge": "login", "#2": "login"})[1] == "field-twice"
    assert reader_refusal(text, columns={"badge": "login", "Team": "groups"})[1] == "column-missing"


@pytest.mark.system
def test_workbook_typed_and_merged_cells_are_read():
    def change(sheet):
        sheet["A3"].number_format = "000"
        sheet.merge_cells("B3:B4")
        sheet.parent.create_sheet("Notes", 0).append(["Read me"])

    data = workbook(
        ["Bookings"],
        ["Desk", "Date", "From", "To"],
        [7, date(2031, 2, 3), time(8, 59, 59, 999_000), timedelta(hours=24)],
        [12.0, None, datetime(2031, 2, 3, 9), "11:00"],
        change=change,
    )
    table, rows = read_table(data, "bookings")
    assert [(row.line, row.get("seat"), start_of(row), end_of(row, start_of(row))) for row in rows] == [
        (3, "007", datetime(2031, 2, 3, 9), datetime(2031, 2, 4)),
        (4, "12", datetime(2031, 2, 3, 9), datetime(2031, 2, 3, 11)),
    ]
    assert rows[1].get("date") == "2031-02-03", "a merged cell counts in each of its rows"
    assert (table.reading().sheet, table.reading().sheets) == ("Sheet", ["Notes", "Sheet"])
    assert reader_refusal(data, "bookings", sheet="Notes")[1] == "column-missing"
    assert reader_refusal(data, "bookings", sheet="March")[1] == "unknown-sheet"


def test_workbook_with_formula_or_mixed_date_types_is_rejected():
    assert reader_refusal(workbook(["login", "name"], ["ada", "=A2"])) == (2, "cell-error")
    half_converted = workbook(["date"], [date(2031, 3, 2)], ["14/02/2031"])
    with pytest.raises(LineError) as caught:
        read_table(half_converted, "closures")[1][1].when("first")
    assert caught.value.code == "mixed-dates"


@pytest.mark.slow
def test_workbook_that_decompresses_beyond_limit_is_rejected():
    out = io.BytesIO(workbook(["login"], ["ada"]))
    with zipfile.ZipFile(out, "a", zipfile.ZIP_DEFLATED) as archive:
        archive.writestr("xl/media/large", bytes(17 * 2**20))
    assert reader_refusal(out.getvalue()) == (1, "workbook-too-large")


@pytest.mark.system
@settings(max_examples=300, deadline=None)
@given(st.lists(st.text("=+-@,;\t\r\n\"' a", max_size=6), min_size=2, max_size=3), st.sampled_from(",;"))
def test_escaped_csv_cell_is_not_a_formula_under_any_separator(texts, written_with):
    out = io.StringIO()
    csv.writer(out, delimiter=written_with).writerow(map(with_guards, texts))
    for separator in ",;\t":
        rows = csv.reader(io.StringIO(out.getvalue(), newline=""), delimiter=separator)
        assert not [cell for row in rows for cell in row if cell.lstrip().startswith(tuple("=+-@"))]
    assert [without_guards(with_guards(each)) for each in texts] == texts
