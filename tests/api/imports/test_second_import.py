"""A file that was imported before undoes nothing that has happened since."""

import json
import random

import pytest

from deskraft.client.admin.table_files import ReadOptions
from deskraft.client.cli.commands.imports.table_reading import with_saved_answers
from deskraft.wire.spaces import WEEKDAYS
from tests.api.support.imports import exported_rows, import_table, line_errors, questions, run_job
from tests.api.support.passes import change_space, close_day
from tests.api.support.paths import BOOKINGS, PASSES, USERS

AGAIN = {"changed-since": "again"}
LOWER = [("sold-passes", ["keep", "lower"])]
LATER = "2026-12-20T14:00:00+03:00"
DESKS = "/api/v1/spaces/hq/assignments"
TEN = "login,amount\nalice,10\n"


async def upload(office, what, table, **more):
    office.node.importer = office.admin
    return await import_table(office.node, what, table, **more)


async def archive(office, days):
    """Let so many days pass that the ended bookings are archived."""
    await office.go_to(days, 9)
    await office.set(name=f"After {days} days")
    assert office.node.replica.state.archive.mark.rows


def skipped(view):
    assert view["lines"] == []
    return view["added"], view["skipped_by_reason"].get("changed-since")


def booking_row(office, days=20, who="alice", seat="A1"):
    return f"{seat},{office.day(days)} 10:00,{office.day(days)} 12:00,{who}\n"


async def import_booking(office, days=20, who="alice"):
    """Import one booking, and return its table and its path."""
    await office.grant(5)
    table = "seat,starts,ends,who\n" + booking_row(office, days, who)
    assert (await upload(office, "bookings", table))["added"] == 1
    (stored,) = await exported_rows(office.node, "what=bookings")
    return table, f"{BOOKINGS}/{stored['id']}"


@pytest.mark.parametrize("seed", range(6))
async def test_repeated_balance_changes_nothing_after_sales_bookings_and_corrections(office, seed):
    rng, booked = random.Random(seed), []
    table = f"login,amount,valid_until\nalice,4,\nalice,2,{office.day(6)}\n"
    if seed % 2:
        await office.grant(rng.choice((1, 7)))
    await upload(office, "passes", table, answers={"sold-passes": "lower"})
    for days in range(1, 11):
        action = rng.choice(("sell", "sell-dated", "book", "book", "cancel", "correct"))
        if action == "sell":
            await office.grant(rng.randint(1, 5))
        elif action == "sell-dated":
            await office.grant(rng.randint(1, 5), expires_on=office.day(6))
        elif action == "cancel" and booked:
            await office.post(booked.pop() + "/cancel", token=office.alice)
        elif action == "correct" and await office.left():
            correction = {"user_id": office.alice_id, "unit": "day", "amount": -1, "reason": "Lost"}
            await office.post(f"{PASSES}/corrections", correction, status=201)
        else:
            await office.node.post(BOOKINGS, office.place(days), office.alice)
            booked = [f"{BOOKINGS}/{row['id']}" for row in (await office.get(BOOKINGS))["items"]]
        before = await office.get("/api/v1/me/passes")
        view = await upload(office, "passes", table)
        assert (view["lines"], view["unchanged"]) == ([], 2)
        assert await office.get("/api/v1/me/passes") == before


async def test_forgotten_row_is_added_beside_a_sold_pack_and_an_expired_row(office):
    table = f"login,amount,valid_until\nalice,10,\nalice,3,{office.day(1)}\n"
    await upload(office, "passes", table)
    await office.grant(20)
    await office.go_to(3, 9)
    view = await upload(office, "passes", table + "bob,5,\n")
    assert (view["added"], view["unchanged"], await office.left()) == (1, 2, 30)
    assert [line["code"] for line in view["warnings"]] == ["passes-not-lowered", "passes-not-refilled"]


async def test_refill_tops_up_but_asks_before_it_takes_a_sold_pack(office):
    table, refill = "login,amount\nalice,2\n", {"spent-passes": "refill"}
    await upload(office, "passes", table)
    await office.book(1)
    await office.book(2)
    await office.grant(1)
    await upload(office, "passes", table, answers=refill)
    assert await office.left() == 2
    await office.grant(20)
    assert questions((await upload(office, "passes", table, answers=refill))["lines"]) == LOWER


@pytest.mark.parametrize(("answer", "left"), [("keep", 30), ("lower", 8)])
async def test_other_rows_that_would_take_sold_passes_ask_once(office, answer, left):
    await upload(office, "passes", TEN + "bob,10\n")
    await office.grant(20)
    await office.grant(20, user_id=office.bob_id)
    table = "login,amount\nalice,8\nbob,8\n"
    assert questions((await upload(office, "passes", table))["lines"]) == LOWER
    assert await office.left() == 30
    assert (await upload(office, "passes", table, answers={"sold-passes": answer}))["lines"] == []
    assert await office.left() == left


async def test_corrected_amount_asks_nothing_without_a_later_sale(office):
    await office.grant(3)
    await upload(office, "passes", TEN)
    assert (await upload(office, "passes", "login,amount\nalice,8\n"))["changed"] == 1


def test_answers_that_undo_changes_are_not_saved(tmp_path):
    answers = AGAIN | {"sold-passes": "lower", "struck-rows": "skip"}
    with_saved_answers(ReadOptions(answers=answers), tmp_path / "answers.json")
    assert json.loads((tmp_path / "answers.json").read_text()) == {"struck-rows": "skip"}


async def test_retried_import_of_balances_gets_its_first_answer(office):
    headers = {"Idempotency-Key": "balances"}
    for _ in range(2):
        answer = await office.node.post(f"{PASSES}/import", {"csv": TEN}, office.admin, **headers)
        assert (await answer.json())["added"] == 1
        await office.grant(1)


@pytest.mark.parametrize("is_archived", [False, True])
@pytest.mark.parametrize("who", ["alice", "Vera Orlova"])
async def test_cancelled_booking_is_skipped_until_the_answer_imports_it(office, who, is_archived):
    table, path = await import_booking(office, 60, who)
    await office.post(path + "/cancel")
    if is_archived:
        await archive(office, 40)
    for options in ({"dry": True}, {}, {"history": True}):
        view = await upload(office, "bookings", table, **options)
        assert skipped(view) == (0, 1)
        assert questions(view["warnings"]) == [("changed-since", ["skip", "again"])]
    assert skipped((await run_job(office.node, table))["result"]) == (0, 1)
    assert await office.left() == 5
    assert skipped(await upload(office, "bookings", table, answers=AGAIN)) == (1, None)
    assert (await upload(office, "bookings", table))["unchanged"] == 1


@pytest.mark.parametrize("move", [{"seat_id": "A2"}, {"starts_at": LATER}, {"slots": 1}, {"slots": 3}])
async def test_moved_booking_is_not_doubled_and_a_forgotten_row_is_added(office, move):
    table, path = await import_booking(office)
    await office.post(path + "/move", move, office.alice)
    assert skipped(await upload(office, "bookings", table + booking_row(office, 21))) == (1, 1)


async def test_one_answer_imports_a_moved_booking_beside_its_new_desk(office):
    table, path = await import_booking(office)
    await office.post(path + "/move", {"seat_id": "A2"}, office.alice)
    assert skipped(await upload(office, "bookings", table, answers=AGAIN)) == (1, None)


async def test_skipped_row_is_not_refused_for_its_taken_seat_or_closed_day(office):
    table, path = await import_booking(office)
    await office.post(path + "/cancel")
    await office.grant(1, user_id=office.bob_id)
    await office.book(20, token=office.bob)
    assert skipped(await upload(office, "bookings", table)) == (0, 1)
    await close_day(office, 20, "cancel")
    assert skipped(await upload(office, "bookings", table)) == (0, 1)


async def test_cancellation_by_somebody_else_skips_no_row(office):
    table, path = await import_booking(office)
    await office.post(path + "/cancel")
    assert skipped(await upload(office, "bookings", table.replace("alice", "Vera Orlova"))) == (1, None)


@pytest.mark.parametrize("days", [4, 9, 20])
@pytest.mark.parametrize("is_seat_taken", [False, True])
async def test_cancelled_booking_does_not_return_as_history(office, days, is_seat_taken):
    table, path = await import_booking(office, 3)
    await office.post(path + "/cancel")
    if is_seat_taken:
        await office.grant(1, user_id=office.bob_id)
        await office.book(3, token=office.bob)
    await (archive(office, days) if days > 7 else office.go_to(days, 9))
    view = await upload(office, "bookings", table, history=True)
    assert skipped(view) == (0, 1)
    assert questions(view["warnings"]) == [("changed-since", ["skip", "again"])]
    again = await upload(office, "bookings", table, history=True, answers=AGAIN)
    assert bool(again["lines"]) if is_seat_taken else again["added"] == 1


@pytest.mark.parametrize("has_first_day", [False, True])
@pytest.mark.parametrize(("last_day", "days"), [(None, 0), (None, 10), (5, 0), (5, 10)])
async def test_ended_fixed_desk_is_not_given_back(office, has_first_day, last_day, days):
    table = f"seat,login,from\nA1,alice,{office.day(0) * has_first_day}\n"
    await upload(office, "assignments", table)
    (desk,) = (await office.get(DESKS, office.admin))["items"]
    path = f"{DESKS}/{desk['id']}"
    if last_day:
        assert (await office.node.patch(path, {"until": office.day(last_day)}, office.admin)).ok
    else:
        assert (await office.node.delete(path, office.admin)).ok
    await office.go_to(days, 20)
    assert skipped(await upload(office, "assignments", table + "A2,bob,\n")) == (1, 1)
    if days:
        assert skipped(await upload(office, "assignments", table, answers=AGAIN)) == (1, None)
        assert (await upload(office, "assignments", table))["unchanged"] == 1


@pytest.mark.parametrize("way", ["ended", "shortened and ended", "holder left", "handed over"])
async def test_fixed_desk_that_never_began_is_not_given_back_or_shown(office, way):
    table = f"seat,login,from\nA1,alice,{office.day(30)}\n"
    await upload(office, "assignments", table)
    (desk,) = (await office.get(DESKS, office.admin))["items"]
    alice = f"{USERS}/{office.alice_id}"
    if way == "holder left":
        assert (await office.node.post(f"{alice}/last-day", {"last_day": office.day(0)}, office.admin)).ok
        for days in (1, 8):  # The block comes first, and the desks are freed seven days later.
            office.node.replica.advance(days * 24 * 3600)
            office.admin = await office.node.admin()
        assert (await office.node.post(f"{alice}/unblock", {}, office.admin)).ok
    else:
        if way == "handed over":
            await office.post(f"{alice}/transfer", {"to": "bob"})
        if way == "shortened and ended":
            shorter = {"until": office.day(40)}
            assert (await office.node.patch(f"{DESKS}/{desk['id']}", shorter, office.admin)).ok
        assert (await office.node.delete(f"{DESKS}/{desk['id']}", office.admin)).ok
    assert skipped(await upload(office, "assignments", table)) == (0, 1)
    assert await exported_rows(office.node, "what=assignments") == []
    assert (await office.get(f"{DESKS}?when=past", office.admin))["items"] == []
    corrected = table.replace(office.day(30), office.day(31))
    assert skipped(await upload(office, "assignments", corrected, dry=True)) == (1, None)
    assert skipped(await upload(office, "assignments", table, answers=AGAIN)) == (1, None)
    assert (await upload(office, "assignments", table))["unchanged"] == 1


async def test_fixed_desk_that_never_began_is_added_with_a_corrected_end(office):
    table = f"seat,login,from,until\nA1,alice,{office.day(30)},{office.day(40)}\n"
    await upload(office, "assignments", table)
    (desk,) = (await office.get(DESKS, office.admin))["items"]
    assert (await office.node.delete(f"{DESKS}/{desk['id']}", office.admin)).ok
    corrected = table.replace(office.day(40), office.day(60))
    assert skipped(await upload(office, "assignments", corrected)) == (1, None)


async def test_later_period_of_an_ended_fixed_desk_is_added(office):
    await upload(office, "assignments", f"seat,login,until\nA1,alice,{office.day(1)}\n")
    await office.go_to(5, 9)
    view = await upload(office, "assignments", f"seat,login,from\nA1,alice,{office.day(5)}\n")
    assert skipped(view) == (1, None)


@pytest.mark.parametrize("has_first_day", [False, True])
async def test_row_that_prolongs_a_fixed_desk_is_not_skipped(office, has_first_day):
    def until(days):
        return f"seat,login,from,until\nA1,alice,{office.day(0) * has_first_day},{office.day(days)}\n"

    await upload(office, "assignments", until(5))
    assert line_errors(await upload(office, "assignments", until(40))) == [(2, "seat-assigned")]
    await office.go_to(8, 9)
    assert skipped(await upload(office, "assignments", until(40))) == (1, None)


async def test_shortened_fixed_desk_is_skipped_after_the_audit_log_has_lost_the_act(office, monkeypatch):
    table = "seat,login\nA1,alice\n"
    await upload(office, "assignments", table)
    (desk,) = (await office.get(DESKS, office.admin))["items"]
    assert (await office.node.patch(f"{DESKS}/{desk['id']}", {"until": office.day(5)}, office.admin)).ok
    audit = office.node.replica.state.audit
    monkeypatch.setattr("deskraft.statemachine.accounts.audit.rules.MAX_AUDIT_RECORDS", len(audit))
    while any(record.what == "desk-unassigned" for record in audit):
        await office.grant(1)
    await office.go_to(8, 9)
    assert skipped(await upload(office, "assignments", table)) == (0, 1)


async def test_fixed_desk_that_a_successor_has_shortened_is_skipped(office):
    table = "seat,login\nA1,alice\n"
    await upload(office, "assignments", table)
    last_day = {"last_day": office.day(5)}
    assert (await office.node.post(f"{USERS}/{office.alice_id}/last-day", last_day, office.admin)).ok
    await office.post(DESKS, {"seat_id": "A1", "user_id": office.bob_id, "from": office.day(6)}, status=201)
    assert skipped(await upload(office, "assignments", table)) == (0, 1)


@pytest.mark.parametrize("is_cancelled", [False, True])
@pytest.mark.parametrize("change", ["week", "short day", "holiday"])
async def test_whole_day_row_finds_its_booking_after_the_hours_have_changed(office, change, is_cancelled):
    await office.grant(5)
    table = f"seat,date,who\nA1,{office.day(9)},alice\n"
    await upload(office, "bookings", table)
    if is_cancelled:
        (stored,) = await exported_rows(office.node, "what=bookings")
        await office.post(f"{BOOKINGS}/{stored['id']}/cancel")
    await office.go_to(1, 9)
    hours = {"opens": "09:00", "closes": "15:00"}
    if change == "week":
        await change_space(office, "", {"hours": dict.fromkeys(WEEKDAYS, hours)})
    else:
        await change_space(
            office, "/days", {"first": office.day(9)} | (hours if change == "short day" else {})
        )
    left = await office.left()
    view = await upload(office, "bookings", table)
    assert (skipped(view), view["unchanged"]) == (((0, 1), 0) if is_cancelled else ((0, None), 1))
    assert await office.left() == left
    if is_cancelled and change != "holiday":
        await upload(office, "bookings", table, answers=AGAIN)
        (booking,) = (await office.get(f"{BOOKINGS}?status=confirmed"))["items"]
        assert (booking["starts_at"][11:16], booking["ends_at"][11:16]) == ("09:00", "15:00")


@pytest.mark.parametrize("is_cancelled", [False, True])
@pytest.mark.parametrize("change", [{"opens": "09:00", "closes": "14:00"}, {"usual": True}, {}])
async def test_whole_day_row_finds_its_booking_after_special_hours_have_changed(office, change, is_cancelled):
    await office.grant(5)
    period = {"first": office.day(8), "last": office.day(10), "opens": "09:00", "closes": "15:00"}
    await change_space(office, "/days", period)
    table = f"seat,date,who\nA1,{office.day(9)},alice\n"
    await upload(office, "bookings", table)
    if is_cancelled:
        (stored,) = await exported_rows(office.node, "what=bookings")
        await office.post(f"{BOOKINGS}/{stored['id']}/cancel")
    await change_space(office, "/days", {"first": office.day(9)} | change)
    expected = ((0, 1), 0) if is_cancelled else ((0, None), 1)
    view = await upload(office, "bookings", table)
    assert (skipped(view), view["unchanged"]) == expected
    if change:  # A closed date refuses the row as history.
        await archive(office, 20)
        view = await upload(office, "bookings", table, history=True)
        assert (skipped(view), view["unchanged"]) == expected


async def test_cancelled_hour_does_not_skip_a_whole_day_row(office):
    _, path = await import_booking(office)
    await office.post(path + "/cancel")
    view = await upload(office, "bookings", f"seat,date,who\nA1,{office.day(20)},alice\n")
    assert skipped(view) == (1, None)
