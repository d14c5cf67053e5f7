"""Tests for tables whose rows are each packed into one cell."""

import csv
import io

import pytest

from deskraft.api.imports.reader.errors import LineError
from deskraft.api.imports.reader.opening import open_table
from tests.api.support.files import read_table, workbook
from tests.api.support.imports import exported_columns, import_table, line_errors, run_job

STAFF = ["Name;Email;Team;Status", "Ann Berg;ann@example.org;Sales;Active", "Tom Roth;tom@example.org;;Left"]


def as_workbook(lines):
    return workbook(*([line] for line in lines))


def quoted(lines, ending="\r\n"):
    text = io.StringIO()
    csv.writer(text, quoting=csv.QUOTE_ALL, lineterminator=ending).writerows([line] for line in lines)
    return text.getvalue()


def contents(source, what="people", **options):
    table, rows = read_table(source, what, **options)
    return [row.cells for row in rows], [(warning.line, warning.code) for warning in table.warnings]


PACKINGS = {
    "workbook": as_workbook,
    "workbook with a title": lambda lines: as_workbook(["Staff", "", *lines]),
    "second column": lambda lines: workbook(*(["", line] for line in lines)),
    "quoted": quoted,
    "quoted with a title": lambda lines: "Staff, 2027\n" + quoted(lines),
    "quoted with a trailing delimiter": lambda lines: quoted(lines, ";\n"),
    "quoted below a plain heading": lambda lines: f"{lines[0]}\n{quoted(lines[1:])}",
}


@pytest.mark.parametrize("packing", PACKINGS)
@pytest.mark.parametrize("delimiter", ",;\t|")
def test_packed_list_is_read_as_its_table(packing, delimiter):
    lines = [*STAFF, '"Lind; Eva";eva@example.org;Sales;Active']
    cells, warnings = contents(PACKINGS[packing]([line.replace(";", delimiter) for line in lines]))
    assert [(row["email"], row["team"], row["status"]) for row in cells] == [
        ("ann@example.org", "Sales", "Active"),
        ("tom@example.org", "", "Left"),
        ("eva@example.org", "Sales", "Active"),
    ]
    assert cells[2]["display_name"] == f"Lind{delimiter} Eva".replace("\t ", " ")
    assert warnings == []


@pytest.mark.parametrize("pack", [as_workbook, quoted])
@pytest.mark.parametrize(
    ("what", "text"),
    [
        ("people", '"Name","Email"\n"Berg, Ann","ann@example.org"'),
        ("seats", "Desk;Zone\nA1;North"),
        ("bookings", "Desk,Date,Time,Email\nA1,2031-03-10,9:00-11:00,ann@example.org"),
        ("assignments", "Desk;Login\nA1;ann"),
        ("passes", "Email;Amount\nann@example.org;1,5"),
        ("closures", "Date;Reason\n2031-03-10;Repairs"),
    ],
)
def test_every_kind_of_packed_table_reads_like_its_csv(pack, what, text):
    assert contents(pack(text.splitlines()), what) == contents(text, what)


def test_packed_row_among_plain_rows_is_split_but_a_section_heading_is_not():
    cells, warnings = contents(
        'Email,Name\nann@example.org,Ann Berg\n"Sales, EMEA:"\n"tom@example.org,""Roth, Tom"""\n'
    )
    assert cells[1:] == [
        {"email": "Sales, EMEA:"},
        {"email": "tom@example.org", "display_name": "Roth, Tom"},
    ]
    assert warnings == []


@pytest.mark.parametrize("pack", [as_workbook, quoted])
@pytest.mark.parametrize(
    ("lines", "warnings"),
    [
        ([*STAFF, "Eva Lind;eva@example.org"], [(4, "one-column-row")]),
        ([*STAFF, "eva@example.org"], [(4, "one-column-row")]),
        (["Name, Email", "Berg, Ann <ann@example.org>"], [(2, "one-column-address")]),
        (["Wer;Kontakt", "Ann Berg;ann@example.org"], [(2, "one-column-heading")]),
        (["Email", "Ann Berg;ann@example.org;Left"], [(2, "one-column-heading")]),
        (["Email;Phone", "ann@example.org;101"], [(2, "one-column-heading")]),
        (["Email", "ann@example.org", "Tom Roth;tom@example.org"], [(3, "one-column-heading")]),
        (["Email", "ann@example.org", "Questions, hr@example.org"], []),
        (["Email", "Berg, Ann <ann@example.org>"], []),
        (["Contact", "Berg, Ann <ann@example.org>"], []),
        (["Email", "ann@example.org; berg@example.org"], []),
        (["Email, if any", "ann@example.org"], []),
    ],
)
def test_doubtful_or_true_single_column_stays_whole(pack, lines, warnings):
    assert contents(pack(lines)) == ([{"email": line} for line in lines[1:]], warnings)


@pytest.mark.parametrize(
    ("what", "heading", "field", "values"),
    [
        ("seats", "Desk,Zone", "seat", ["Desk 1, window", "Desk 2, door"]),
        ("seats", "Desk,Zone", "seat", ["Desk 1, window", "A2"]),
        ("people", "Name,Email", "display_name", ["Berg, Ann", "Roth, Tom"]),
        ("people", "Email,Name", "email", ["Berg, Ann <ann@example.org>"]),
    ],
)
def test_rows_that_fill_only_the_first_column_keep_their_punctuation(what, heading, field, values):
    assert contents(f"{heading}\n{quoted(values)}", what) == ([{field: value} for value in values], [])


@pytest.mark.parametrize("pack", [as_workbook, quoted])
@pytest.mark.parametrize(
    "rows",
    [
        ["Vera Lind,vera@example.org,User", "Tom Roth,tom@example.org,Editor"],
        ["vera@example.org,User,Active", "tom@example.org,Editor,Active"],
        [*STAFF[1:], "Eva Lind;eva@example.org;;", "Columns: name, email, team", "Ask Ann, Tom, Eva"],
    ],
)
def test_data_row_or_footnote_does_not_become_the_heading(pack, rows):
    assert contents(pack(["Members", *rows])) == (
        [{"email": row} for row in rows],
        [(2, "one-column-heading")],
    )


@pytest.mark.parametrize("pack", [as_workbook, quoted])
def test_refusal_of_a_packed_heading_with_one_known_column_names_the_packing(pack):
    table = open_table(pack(["Desk;Colour", "A1;red"]), "seats")
    with pytest.raises(LineError) as caught:
        table.scan()
    assert [line.code for line in table.refusal(caught.value)] == ["column-missing", "one-column-heading"]


def test_ignoring_one_of_two_known_columns_keeps_the_rows_split():
    book = as_workbook(["Name;Email", "Ann Berg;ann@example.org"])
    assert contents(book, columns={"Name": ""}) == ([{"email": "ann@example.org"}], [])


@pytest.mark.parametrize(
    "lines", [("Name,Email;;", "Ann,a@example.org;;"), ("Name;Email,", "Ann;a@example.org,")]
)
def test_empty_columns_beside_packed_rows_do_not_prevent_the_split(lines):
    assert contents("\n".join(lines)) == ([{"display_name": "Ann", "email": "a@example.org"}], [])


@pytest.mark.parametrize("pack", [as_workbook, quoted])
def test_address_in_the_title_does_not_make_the_heading_a_footnote(pack):
    source = pack(["Exported by hr@example.org", "Desk, Zone", "A1, North"])
    assert contents(source, "seats") == ([{"seat": "A1", "zone": "North"}], [])


def as_csv(rows, **dialect):
    text = io.StringIO()
    csv.writer(text, **dialect).writerows(rows)
    return text.getvalue()


FORMATS = {
    "workbook": lambda rows: workbook(*rows),
    "CSV": lambda rows: as_csv(rows, delimiter=";"),
    "quoted CSV": lambda rows: as_csv(rows, quoting=csv.QUOTE_ALL),
}


def packing_warnings(source, what="people"):
    return [(warning.line, warning.code) for warning in open_table(source, what).warnings]


@pytest.mark.parametrize("save", ["workbook", "CSV"])
@pytest.mark.parametrize(
    "rows",
    [
        [[STAFF[0], "Remarks"], [STAFF[1], "new"], [STAFF[2], ""]],
        [["No", STAFF[0]], ["1", STAFF[1]], ["2", STAFF[2]]],
        [["Employee ID", STAFF[0]], ["1", STAFF[1]], ["2", STAFF[2]]],
        [["Wer;Kontakt", "Remarks"], ["Ann Berg;ann@example.org", "new"]],
        [["Email", "Remarks"], [STAFF[1], "new"], [STAFF[2], ""]],
        [["Name;Status", "Email"], ["Tom Roth;Left", "tom@example.org"]],
    ],
)
def test_packed_rows_beside_another_column_give_a_warning(save, rows):
    (warning,) = open_table(FORMATS[save](rows), "people").warnings
    assert (warning.line, warning.code) == (2, "one-column-heading")
    assert "another column stands beside them" in warning.detail


@pytest.mark.parametrize(
    ("what", "text"),
    [
        ("people", "No;Name,Email,Status\n1;Tom Roth,tom@example.org,Left\n"),
        ("people", "Name,Email,Status;Remarks\nTom Roth,tom@example.org,Left;new\n"),
        ("people", '"Name,Email,Status";"Remarks"\n"Tom Roth,tom@example.org,Left";"new"\n'),
        ("seats", 'Number,"Desk,Zone"\n1,"A1,North"\n'),
    ],
)
def test_csv_with_a_column_added_to_packed_rows_gives_a_warning(what, text):
    assert packing_warnings(text, what) == [(2, "one-column-heading")]


def test_packed_rows_beside_row_numbers_give_a_warning_below_a_title():
    book = workbook(["Staff list"], ["No", STAFF[0]], [1, STAFF[1]], [2, STAFF[2]])
    assert packing_warnings(book) == [(3, "one-column-heading")]


@pytest.mark.parametrize("save", FORMATS)
@pytest.mark.parametrize("heading", [["Email", "Name"], ["Work address", "Name"], ["Email", "Phone", "Room"]])
@pytest.mark.parametrize(
    "footnotes",
    [
        ["Questions, hr@example.org"],
        ["Contact: HR; hr@example.org"],
        ["Columns: name, email, team", "Ask Ann, Tom, Eva"],
    ],
)
def test_footnote_below_a_complete_table_is_not_split_and_gives_no_warning(save, heading, footnotes):
    addresses = ["ann@example.org", "eva@example.org", "tom@example.org"]
    rows = [heading, *([address, "B"] for address in addresses), *([text] for text in footnotes)]
    if save == "CSV" and len(footnotes) > 1:  # Unquoted commas would make this footnote an ordinary heading.
        rows[-2:] = [[text.replace(",", ";")] for text in footnotes]
    cells, warnings = contents(FORMATS[save](rows))
    assert [row["email"] for row in cells[:3]] == addresses
    assert [row["email"] for row in cells[3:]] == [text for (text,) in rows[4:]]
    assert warnings == []


@pytest.mark.parametrize("save", FORMATS)
def test_address_in_a_remark_gives_no_warning(save):
    rows = [["Name", "Work address", "Manager"], ["Ann Berg", "ann@example.org", "Tom, tom@example.org"]]
    assert packing_warnings(FORMATS[save](rows)) == []


def test_export_pasted_below_a_table_does_not_replace_it():
    book = workbook(["Email", "Phone"], ["eva@example.org", "101"], [], *([line] for line in STAFF))
    table = open_table(book, "people")
    assert (table.header.record.line, table.header.fields) == (1, {"email": 0})


def test_rows_without_addresses_are_split_below_a_plain_heading():
    cells, _ = contents('Desk,Zone\n"A1,North"\n"A2,South"\n', "seats")
    assert cells == [{"seat": "A1", "zone": "North"}, {"seat": "A2", "zone": "South"}]


def test_row_that_excel_has_quoted_for_its_inner_quotes_is_split():
    cells, _ = contents('Desk,Zone\nA1,North\n"A2,""South, quiet"""\n', "seats")
    assert cells[1] == {"seat": "A2", "zone": "South, quiet"}


async def test_refusal_of_a_row_that_spills_into_a_second_column_names_the_packing(node):
    book = workbook(*([line] for line in STAFF), ["Lind", " Eva;eva@example.org;;"])
    view = await import_table(node, "people", book)
    assert line_errors(view) == [(4, "extra-cell")] and "packed into one" in view["lines"][0]["detail"]


def test_column_that_the_request_maps_by_its_whole_heading_stays_whole():
    cells, _ = contents(as_workbook(STAFF), columns={STAFF[0]: "email"})
    assert cells == [{"email": line} for line in STAFF[1:]]


async def test_packed_list_keeps_names_and_gives_a_leaver_no_account(node):
    view = await import_table(node, "people", as_workbook(STAFF))
    assert (view["added"], view["new_groups"], view["skipped_by_reason"]) == (1, ["Sales"], {"leaver": 1})
    assert await exported_columns(node, "people", "login", "display_name") == [("ann", "Ann Berg")]


@pytest.mark.usefixtures("small_parts")
async def test_request_and_job_report_why_rows_were_not_split(node):
    people, seats = quoted([*STAFF, "eva@example.org"]), quoted(["Desk;Zone", "N1;North", "N2;North;2"])
    for view in (
        await import_table(node, "people", people),
        (await run_job(node, people, "people"))["result"],
    ):
        assert [(line["line"], line["code"]) for line in view["warnings"]] == [(4, "one-column-row")]
    for view in (await import_table(node, "seats", seats), (await run_job(node, seats, "seats"))["result"]):
        assert line_errors(view) == [(1, "column-missing"), (3, "one-column-row")]
