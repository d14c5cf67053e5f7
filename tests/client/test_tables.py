"""Tests of `deskraft import`, `deskraft export` and `deskraft space holidays`."""

import base64
import json
from pathlib import Path

import pytest

from deskraft.client.admin import import_jobs
from tests.client.fake import FakeNode, ok, problem
from tests.client.support.samples import HQ, space_change
from tests.client.support.shell import Shell, stdout_of

IMPORT = "POST /api/v1/admin/import"
NOTHING = {
    "dry_run": False, "rows": 0, "added": 0, "changed": 0, "unchanged": 0, "skipped": 0, "as_guests": 0, "lines": [],
}  # fmt: skip
WRONG = [{"line": 3, "code": "unknown-seat", "detail": "hq has no seat A9", "value": "A9", "column": ""}]


def test_import_sends_raw_file_with_parsing_options(deskraft: Shell, node: FakeNode, tmp_path: Path) -> None:
    node.on(IMPORT, ok(NOTHING | {"rows": 2, "added": 2, "as_guests": 1}))
    file = tmp_path / "a.csv"
    file.write_text("Кто;Стол\nВера;A1\n", encoding="cp1251")
    flags = ("--column", "Кто=guest", "--column", "#3=", "--date-order", "MDY", "--encoding", "cp1251")
    output = stdout_of(deskraft("import", "bookings", str(file), "--space", "hq", *flags))
    assert "2 added" in output and "as guests" in output
    assert node.asked(IMPORT)[-1].body == {
        "what": "bookings",
        "file": base64.b64encode(file.read_bytes()).decode(),
        "space_id": "hq",
        "columns": {"Кто": "guest", "#3": ""},
        "date_order": "mdy",
        "encoding": "cp1251",
    }
    assert deskraft("import", "people", str(file), "--column", "login").exit_code == 2


def test_import_dry_run_prints_detected_format_and_preview(
    deskraft: Shell, node: FakeNode, tmp_path: Path
) -> None:
    columns = [
        {"number": 1, "heading": "Стол", "field": "seat"},
        {"number": 2, "heading": "Цена", "field": ""},
    ]
    reading = {
        "format": "csv", "encoding": "windows-1251", "delimiter": ";", "sheet": "", "sheets": [], "header_line": 2,
        "date_order": "", "columns": columns, "fields": [],
    }  # fmt: skip
    preview = [
        {"line": 3, "action": "changed", "values": {"seat": "A1", "zone": "North"}, "before": {"zone": ""}},
        {"line": 4, "action": "skipped", "values": {"seat": "Итого"}, "reason": "total"},
    ]
    warnings = [{"line": 3, "code": "seat-not-retired", "detail": "A1 stays in use", "column": "Статус"}]
    counts = {"dry_run": True, "rows": 2, "changed": 1, "skipped": 1}
    node.on(IMPORT, ok(NOTHING | counts | {"reading": reading, "preview": preview, "warnings": warnings}))
    (tmp_path / "a.csv").touch()
    result = deskraft("import", "seats", str(tmp_path / "a.csv"), "--dry-run")
    assert stdout_of(result).splitlines() == [
        "Read as CSV in windows-1251 with semicolons; the header is on line 2.",
        "Columns used: Стол as seat.",
        "Columns ignored: Цена.",
        "  line 3: change  seat: A1; zone: – → North",
        "  line 4: skip (total)  seat: Итого",
        "0 would be added, 1 would be changed, 0 there already.",
        "1 would be skipped.",
    ]
    assert "warning, line 3, column Статус: A1 stays in use" in result.stderr


def test_invalid_import_lines_are_reported_with_exit_code_1(
    deskraft: Shell, node: FakeNode, tmp_path: Path
) -> None:
    """A dry run and a refused import report the lines in the same way."""
    file = tmp_path / "a.csv"
    file.write_text("seat\nA9\n", encoding="utf-8")
    node.on(IMPORT, ok(NOTHING | {"dry_run": True, "lines": WRONG}))
    looked = deskraft("import", "seats", str(file), "--dry-run")
    assert node.asked(IMPORT)[-1].query == {"dry_run": "true"}
    node.on(IMPORT, problem(422, "import-refused", lines=WRONG))
    refused = deskraft("import", "seats", str(file))
    for result in (looked, refused):
        assert result.exit_code == 1
        assert "line 3: hq has no seat A9" in result.stderr
    answer = deskraft("import", "seats", str(file), "--json")
    assert json.loads(answer.stdout)["lines"] == [WRONG[0] | {"question": "", "choices": []}]


@pytest.mark.slow
def test_ambiguous_import_row_prompts_on_terminal_or_else_prints_option_to_resolve_it(
    deskraft: Shell, node: FakeNode, tmp_path: Path, monkeypatch
) -> None:
    file = tmp_path / "a.csv"
    file.write_text("desk,zone\nLoft,\n", encoding="utf-8")
    asking = problem(
        422, "import-refused", lines=[WRONG[0] | {"question": "line-2", "choices": ["skip", "data"]}]
    )
    node.on(IMPORT, asking)
    assert "[--answer line-2=skip|data]" in deskraft("import", "seats", str(file)).stderr
    node.on(IMPORT, ok(NOTHING))
    assert deskraft("import", "bookings", str(file), "--answer", "line-2=data", "--paid").exit_code == 0
    assert {"answers": {"line-2": "data"}, "paid": True}.items() <= node.asked(IMPORT)[-1].body.items()
    node.on(IMPORT, asking, ok(NOTHING))
    monkeypatch.setattr("deskraft.client.cli.commands.imports.table_reading.can_prompt", bool)
    assert deskraft("import", "seats", str(file), typed="skip\n").exit_code == 0
    assert node.asked(IMPORT)[-1].body["answers"] == {"line-2": "skip"}


def test_unclear_encoding_shows_names_and_is_asked_in_a_terminal_and_explained_to_a_script(
    deskraft: Shell, node: FakeNode, tmp_path: Path, monkeypatch
) -> None:
    file = tmp_path / "a.csv"
    file.write_text("seat\nDvořák\n", encoding="cp1250")
    question = WRONG[0] | {
        "code": "unclear-encoding",
        "question": "encoding",
        "choices": ["windows-1252", "windows-1250"],
        "samples": ["Dvoøák", "Dvořák"],
    }
    refusal = problem(422, "import-refused", lines=[question])
    node.on(IMPORT, refusal, refusal, ok(NOTHING))
    script = deskraft("import", "seats", str(file))
    assert script.exit_code == 1
    assert "windows-1250  Dvořák" in script.stderr and "--encoding" in script.stderr
    monkeypatch.setattr("deskraft.client.cli.commands.imports.table_reading.can_prompt", bool)
    assert "Dvořák" in deskraft("import", "seats", str(file), typed="windows-1250\n").stderr
    assert node.asked(IMPORT)[-1].body["answers"] == {"encoding": "windows-1250"}


def test_table_of_closed_days_asks_for_its_encoding_and_then_its_next_question(
    deskraft: Shell, node: FakeNode, tmp_path: Path, monkeypatch
) -> None:
    file = tmp_path / "a.csv"
    file.write_text("first,reason\n2031-03-10,Dvořák\n", encoding="cp1250")
    question = WRONG[0] | {
        "code": "unclear-encoding",
        "question": "encoding",
        "choices": ["windows-1252", "windows-1250"],
        "samples": ["Dvoøák", "Dvořák"],
    }
    later = WRONG[0] | {"question": "line-2", "choices": ["skip", "data"]}
    refusals = [problem(422, "import-refused", lines=[line]) for line in (question, later)]
    node.on(f"POST {HQ}/closures", *refusals, ok(space_change()))
    monkeypatch.setattr("deskraft.client.cli.commands.imports.table_reading.is_interactive", lambda: True)
    result = deskraft("space", "closures", "hq", str(file), typed="windows-1250\nskip\n")
    assert result.exit_code == 0 and "Dvořák" in result.stderr
    assert node.asked(f"POST {HQ}/closures")[-1].body["answers"] == {
        "encoding": "windows-1250",
        "line-2": "skip",
    }


def test_export_writes_private_csv_with_bom_or_xlsx(deskraft: Shell, node: FakeNode, tmp_path: Path) -> None:
    node.on("GET /api/v1/admin/export", ok({"any": "thing"}))
    file = tmp_path / "b.csv"
    stdout_of(deskraft("export", str(file), "--table", "bookings", "--space", "hq", "--from", "2026-12-01"))
    assert node.asked("GET /api/v1/admin/export")[0].query == {
        "what": "bookings",
        "space_id": "hq",
        "from": "2026-12-01",
    }
    assert file.stat().st_mode & 0o777 == 0o600 and b"thing" in file.read_bytes()
    assert file.read_text(encoding="utf-8").startswith("\ufeff"), "or Excel takes it for another encoding"
    stdout_of(deskraft("export", str(tmp_path / "b.xlsx"), "--table", "people"))
    assert node.asked("GET /api/v1/admin/export")[1].query == {"what": "people", "format": "xlsx"}
    assert (tmp_path / "b.xlsx").read_bytes().startswith(b"{"), "a workbook gets no byte-order mark"
    assert deskraft("export", "--space", "hq").exit_code == 2


@pytest.mark.parametrize("dry_run", [True, False])
def test_space_holidays_sends_closures_and_lists_countries(
    deskraft: Shell, node: FakeNode, dry_run: bool
) -> None:
    node.on(f"POST {HQ}/closures", ok(space_change()))
    days = [{"date": "2027-01-01", "name": "New Year"}]
    node.on("GET /api/v1/admin/holidays", ok({"countries": [], "days": days, "warning": "No moved days"}))
    result = deskraft("space", "holidays", "hq", "ru", "2027", *(["--dry-run"] if dry_run else []))
    stdout_of(result)
    assert ("2027-01-01  New Year" in result.stderr) == dry_run
    assert "No moved days" in result.stderr
    (asked,) = node.asked(f"POST {HQ}/closures")
    assert asked.body | {"country": "RU", "year": 2027, "region": "", "language": "en"} == asked.body
    node.on("GET /api/v1/admin/holidays", ok({"countries": [{"code": "RU", "regions": []}], "days": []}))
    assert stdout_of(deskraft("space", "holidays")) == "RU\n"
    assert deskraft("space", "holidays", "hq").exit_code == 2


@pytest.mark.parametrize(("year", "is_over"), [(2020, True), (2099, False)])
def test_space_holidays_does_not_claim_to_have_closed_past_days(deskraft, node, year, is_over):
    node.on(f"POST {HQ}/closures", ok(space_change()))
    days = [{"date": f"{year}-12-25", "name": "Christmas Day"}]
    node.on("GET /api/v1/admin/holidays", ok({"countries": [], "days": days}))
    output = stdout_of(deskraft("space", "holidays", "hq", "DE", str(year)))
    assert ("are over" in output) == is_over
    assert ("hq is closed" in output) != is_over


def test_large_import_runs_as_job_with_progress_and_resume_hint(deskraft, node, tmp_path, monkeypatch):
    monkeypatch.setattr(import_jobs, "POLL_SECONDS", 0)
    job = {"id": "j1", "status": "importing", "done": 1_000, "total": 2_000}
    node.on(IMPORT, ok(NOTHING | {"lines": [{"line": 1002, "code": "too-many-rows", "detail": ""}]}))
    node.on(f"{IMPORT}-jobs", ok(job | {"status": "receiving", "done": 0}))
    node.on("PUT /api/v1/admin/import-jobs/j1/file", ok(job))
    poll = "GET /api/v1/admin/import-jobs/j1"
    node.on(poll, ok(job | {"status": "stopped", "error_code": "no-room", "error": "The disks are full"}))
    file = tmp_path / "a.csv"
    file.write_text("seat")

    stopped = deskraft("import", "bookings", str(file), "--history")

    assert stopped.exit_code != 0
    for text in (
        "4/4 Importing [############------------]  50%  1,000 of 2,000 rows",
        "The disks are full",
        "same command again",
    ):
        assert text in stopped.stderr
    assert node.asked(f"{IMPORT}-jobs")[-1].body == {
        "what": "bookings",
        "history": True,
        "dry_run": False,
        "size": 4,
    }
    node.on(poll, ok(job | {"status": "done", "result": NOTHING | {"added": 2_000}}))
    assert "2000 added" in stdout_of(deskraft("import", "bookings", str(file)))


def test_import_saves_answers_except_the_confirmation_to_block(
    deskraft: Shell, node: FakeNode, tmp_path: Path
) -> None:
    node.on(IMPORT, ok(NOTHING | {"added": 3, "changed": 2, "left": 1}))
    file = tmp_path / "staff.csv"
    file.write_text("login\nada\n")
    command = ("import", "people", str(file), "--sync", "--answers", str(tmp_path / "answers.json"))
    output = stdout_of(deskraft(*command, "--answer", "row-sales=skip", "--answer", "block-1=block"))
    assert "3 new, 2 changed, 1 has left" in output
    stdout_of(deskraft(*command))
    body = node.asked(IMPORT)[-1].body
    assert (body["sync"], body["answers"]) == (True, {"row-sales": "skip"})


def test_import_saves_an_earlier_answer_about_a_column_by_its_heading(
    deskraft: Shell, node: FakeNode, tmp_path: Path
) -> None:
    reading = {
        "format": "csv", "encoding": "utf-8", "delimiter": ",", "sheet": "", "sheets": [], "header_line": 1, "date_order": "",
        "columns": [{"number": 2, "heading": "Office", "field": "email"}], "fields": [],
    }  # fmt: skip
    node.on(IMPORT, ok(NOTHING | {"reading": reading}))
    file, answers = tmp_path / "staff.csv", tmp_path / "answers.json"
    file.write_text("Home,Office\n")
    answers.write_text('{"column-email": "#2"}', encoding="utf-8-sig")
    stdout_of(deskraft("import", "people", str(file), "--add-only", "--answers", str(answers)))
    assert (node.asked(IMPORT)[-1].body["update"], '"Office"' in answers.read_text()) == (False, True)


def test_refused_invitations_do_not_hide_that_the_list_is_imported(
    deskraft: Shell, node: FakeNode, tmp_path: Path, monkeypatch: pytest.MonkeyPatch
) -> None:
    monkeypatch.setenv("DESKRAFT_TOKEN", "dk_token")
    node.on(IMPORT, ok(NOTHING | {"added": 3}))
    node.on(
        "POST /api/v1/admin/invitations/people", problem(403, "step-up-needed", detail="Nothing was done.")
    )
    file = tmp_path / "staff.csv"
    file.write_text("login\nada\n")
    result = deskraft("import", "people", str(file), "--sync", "--adopt", "--invite")
    assert (result.exit_code, node.asked(IMPORT)[-1].body["adopt"]) == (1, True), result.output
    assert "3 added" in result.output and "admin:staff-list" in result.output
    assert "Nothing was done" not in result.output


def test_long_staff_list_is_sent_as_a_job_only_on_request(
    deskraft: Shell, node: FakeNode, tmp_path: Path
) -> None:
    job = {"id": "j1", "status": "done", "done": 0, "total": 0, "result": NOTHING | {"added": 900}}
    node.on("POST /api/v1/admin/import-jobs", ok(job, 201))
    file = tmp_path / "staff.csv"
    file.write_text("login\n" + "".join(f"user{number}\n" for number in range(900)))
    assert "900 added" in stdout_of(deskraft("import", "people", str(file), "--in-parts"))
    assert not node.asked(IMPORT)
    node.on(IMPORT, ok(NOTHING))
    stdout_of(deskraft("import", "people", str(file)))
    assert len(node.asked(IMPORT)) == 1
