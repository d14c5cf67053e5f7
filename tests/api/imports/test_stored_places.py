"""An import doubles no desk without a question, and names the booking that is in its way."""

import pytest

from tests.api.support.imports import exported_rows, import_table, line_errors, questions, run_job
from tests.api.support.paths import IMPORT

BOTH = {"second-desk": "both"}
ASKED = [("second-desk", ["both"])]


def bookings(*seats, login="admin"):
    return "seat,starts,ends,login\n" + "".join(
        f"{seat},2031-03-10 10:00,2031-03-10 12:00,{login}\n" for seat in seats
    )


def fixed_desks(*seats, weekdays="mon"):
    return "seat,login,weekdays\n" + "".join(f"{seat},admin,{weekdays}\n" for seat in seats)


@pytest.mark.parametrize(("what", "table"), [("bookings", bookings), ("assignments", fixed_desks)])
async def test_corrected_desk_asks_once_and_the_answer_keeps_both(node, what, table):
    await import_table(node, what, table("A1"))
    for dry in (True, False):
        lines = (await import_table(node, what, table("A2", "A3"), dry=dry))["lines"]
        assert questions(lines) == ASKED
        assert lines[0]["value"].startswith("Desk A1, ")
    assert len(await exported_rows(node, f"what={what}")) == 1
    assert (await import_table(node, what, table("A2"), answers=BOTH))["added"] == 1


@pytest.mark.parametrize(("what", "table"), [("bookings", bookings), ("assignments", fixed_desks)])
async def test_file_that_lists_the_stored_desk_asks_nothing(node, what, table):
    await import_table(node, what, table("A1"))
    assert (await import_table(node, what, table("A2", "A1")))["added"] == 1


async def test_job_and_import_of_history_ask_too(node):
    await import_table(node, "bookings", bookings("A1"))
    assert questions((await import_table(node, "bookings", bookings("A2"), history=True))["lines"]) == ASKED
    assert questions((await run_job(node, bookings("A2")))["result"]["lines"]) == ASKED


async def import_for(node, who, *seats, **more):
    return await import_table(node, "bookings", bookings(*seats, login=who).replace("login", "who"), **more)


async def make_rooms(node):
    await import_table(node, "seats", "seat,kind,capacity\nR1,room,4\nR2,room,4\n")


@pytest.mark.parametrize(("who", "again"), [("admin", "admin"), ("Vera Orlova", "vera  orlova")])
@pytest.mark.parametrize(("first", "second"), [("A1", "A2"), ("R1", "R2")])
async def test_corrected_seat_of_a_member_or_guest_asks(node, who, again, first, second):
    await make_rooms(node)
    await import_for(node, who, first)
    assert questions((await import_for(node, again, second))["lines"]) == ASKED
    job = await run_job(node, bookings(second, login=again).replace("login", "who"))
    assert questions(job["result"]["lines"]) == ASKED
    assert (await import_for(node, who, first, second, dry=True))["added"] == 1
    assert (await import_for(node, again, second, answers=BOTH))["added"] == 1


async def test_corrected_desk_of_a_guest_who_has_become_a_member_asks(node):
    await import_for(node, "Vera Orlova", "A1")
    await import_table(node, "people", "login,name\nvera,Vera Orlova\n")
    assert questions((await import_for(node, "Vera Orlova", "A2"))["lines"]) == ASKED


async def test_room_beside_a_desk_other_guests_and_other_weekdays_ask_nothing(node):
    await make_rooms(node)
    for who, seat in (("admin", "A1"), ("admin", "R1"), ("Vera", "A2"), ("Vera", "R2"), ("Nora", "A3")):
        assert (await import_for(node, who, seat))["added"] == 1
    await import_table(node, "assignments", fixed_desks("A1", weekdays="tue"))
    assert (await import_table(node, "assignments", fixed_desks("A2", weekdays="wed")))["added"] == 1


async def test_row_with_a_live_id_and_another_place_is_refused(node):
    await import_table(node, "bookings", bookings("A1"))
    (stored,) = await exported_rows(node, "what=bookings")
    table = f"seat,starts,ends,login,id\nA1,2031-03-11 10:00,2031-03-11 12:00,admin,{stored['id']}\n"
    assert line_errors(await import_table(node, "bookings", table, answers=BOTH)) == [
        (2, "booking-not-moved")
    ]


async def test_refusal_for_a_taken_desk_names_the_booking(node):
    await import_table(node, "bookings", bookings("A1"))
    later = bookings("A1").replace("12:00", "13:00")
    for what, table in (("bookings", later), ("assignments", fixed_desks("A1"))):
        (line,) = (await import_table(node, what, table))["lines"]
        assert (line["code"], line["value"]) == ("seat-taken", "Desk A1, 2031-03-10 10:00–12:00, admin")


async def test_heading_site_names_the_space(node):
    view = await import_table(node, "seats", "Site,Desk\nhq,Z1\n", dry=True)
    assert [column["field"] for column in view["reading"]["columns"]] == ["space", "seat"]


async def test_refusal_names_a_booking_that_began_on_the_previous_utc_day(node):
    async def evening(starts):
        table = f"seat,starts,ends,login\nY1,2031-03-10 {starts},2031-03-10 23:00,admin\n"
        body = {"what": "bookings", "space_id": "york", "csv": table}
        return await (await node.post(IMPORT, body, await node.admin())).json()

    assert (await evening("17:00"))["added"] == 1
    (line,) = (await evening("22:00"))["lines"]
    assert (line["code"], line["value"]) == ("seat-taken", "Desk Y1, 2031-03-10 17:00–23:00, admin")
