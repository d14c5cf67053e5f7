"""Browser tests of a space's questions: the owner's editor, every way to book, prefilling and missing answers.

The node's clock stands at 15:00 on Sunday, 22 November. B1 is a room.
"""

import asyncio
import csv

import pytest
import pytest_asyncio

from deskraft.node.replica import NotYetError
from tests.api.conftest import PASSWORD
from tests.api.support.accounts import show_to
from tests.api.support.passes import PassOffice, change_space
from tests.api.support.paths import BOOKINGS
from tests.browser.assertions import expect
from tests.browser.booking import bar, close_ticket, start_chip
from tests.browser.owners import TUESDAY, own_screen
from tests.browser.pages import accept_dates, hold_requests, row_action, unfold_dates
from tests.browser.support.dialogs import dialog, expect_no_dialog, press_in_dialog, submit_dialog
from tests.browser.support.front_desk import booking_row, open_desk
from tests.browser.support.navigation import assert_usable, open_admin_view, open_book_as_visitor
from tests.browser.support.rooms import room_cell

PLATE = {"name": "Plate", "required": True, "asked_for": "desks"}
LUNCH = {"name": "Lunch", "options": ["Soup", "Salad"]}
LOCKER = {"name": "Locker", "options": ["Yes"], "asked_for": "desks"}
CATERING = {"name": "Catering", "required": True, "asked_for": "rooms"}
BOOK_TUESDAY = f"book?space=hq&date={TUESDAY}&hours=12:00-13:00"


@pytest_asyncio.fixture(loop_scope="session")
async def office(node):
    office = PassOffice(node)
    await office.open()
    await change_space(office, "/seats/B1", {"kind": "room", "capacity": 4})
    await office.set(policy={"passes_required": False}, questions=[PLATE, LUNCH, LOCKER, CATERING])
    return office


async def stored(office, path=BOOKINGS):
    """Return the answers of Alice's bookings or waitlist entries, by their start."""
    items = (await office.get(path))["items"]
    return [item["answers"] for item in sorted(items, key=lambda item: item["starts_at"])]


def line(scope):
    return scope.locator(".answers-line:visible")


async def book(page):
    await bar(page).locator("button.main").click()


async def expect_ticket(page):
    await expect(page.locator(".book-mark")).to_be_visible()


async def test_owner_edits_questions_and_keeps_a_colleagues(office, page):
    await office.set(questions=[PLATE, LOCKER])
    await open_admin_view(page, "space?id=hq&tab=questions")
    rows, save = page.locator(".admin-question"), page.get_by_role("button", name="Save")
    await rows.last.get_by_role("button", name="Remove").click()
    await page.get_by_role("button", name="Add a question").click()
    await page.keyboard.type("plate")
    await rows.last.get_by_label("Type").select_option("list")
    await rows.last.locator("textarea").fill("Tea, hot\nTea, hot")
    await save.click()
    await expect(page.get_by_role("alert")).to_contain_text("needs 2 to 50 different options")
    await rows.last.locator("textarea").fill("Tea, hot\n\n Coffee ")
    await save.click()
    await expect(page.get_by_role("alert")).to_contain_text("“plate” is asked twice")
    await rows.last.locator("[name=question]").fill("Drinks")
    await rows.last.get_by_label("Asked for").select_option("rooms")
    await assert_usable(page)

    await office.set(questions=[PLATE, LOCKER, LUNCH])
    await save.click()
    await expect(dialog(page)).to_contain_text("Questions: Lunch")
    await submit_dialog(page)
    await expect(rows).to_have_count(3)
    questions = (await office.get("/api/v1/spaces/hq"))["questions"]
    assert [(item["name"], item["options"], item["required"], item["asked_for"]) for item in questions] == [
        ("Plate", [], True, "desks"),
        ("Drinks", ["Tea, hot", "Coffee"], False, "rooms"),
        ("Lunch", ["Soup", "Salad"], False, "desks-and-rooms"),
    ]


async def test_held_version_says_why_a_question_is_not_saved(node, page):
    await open_admin_view(page, "space?id=hq&tab=questions")
    await page.get_by_role("button", name="Add a question").click()
    await page.keyboard.type("Plate")
    node.replica.failure = NotYetError(14, [])
    await page.get_by_role("button", name="Save").click()
    await expect(page.get_by_role("alert")).to_contain_text("lift the hold on the version")
    await expect(page.locator("[name=question]")).to_have_value("Plate")


async def test_seat_without_questions_gains_no_element_request_or_field(office, open_page):
    await office.set(questions=[CATERING])
    page = await own_screen(office.node, open_page, "history")
    requests = []
    page.on("request", lambda request: requests.append(request))
    await page.evaluate("(hash) => { location.hash = hash; }", f"#/{BOOK_TUESDAY}")
    await expect(bar(page).locator("button.main")).to_be_visible()
    await expect(line(page)).to_have_count(0)
    await book(page)
    await expect_ticket(page)
    (sent,) = [request.post_data_json for request in requests if request.url.endswith(BOOKINGS)]
    assert "answers" not in sent
    assert not [request.url for request in requests if f"{BOOKINGS}?space_id" in request.url]


async def test_book_asks_for_a_required_answer_and_then_prefills_it(office, open_page):
    page = await own_screen(office.node, open_page, BOOK_TUESDAY, device="phone")
    await book(page)
    await dialog(page).get_by_label("Plate").fill("  ")
    await submit_dialog(page)
    await expect(dialog(page).get_by_role("alert")).to_have_text("“Plate” needs an answer.")
    await dialog(page).get_by_label("Plate").fill("<b>B 123</b>")
    await dialog(page).get_by_label("Yes").check()
    await expect(dialog(page).get_by_label("Catering")).to_have_count(0)
    await assert_usable(page)
    await press_in_dialog(page, "Book")
    await expect(bar(page)).to_contain_text("Locker: Yes")
    await close_ticket(page)

    await start_chip(page, "15:00").check()
    await expect(line(page)).to_contain_text("Plate: <b>B 123</b>")
    await assert_usable(page)
    await book(page)
    await expect_ticket(page)
    assert await stored(office) == [{"Plate": "<b>B 123</b>", "Locker": "Yes"}, {"Plate": "<b>B 123</b>"}]


async def test_optional_questions_add_no_press_and_can_be_answered(office, open_page):
    await office.set(questions=[LUNCH, {"name": "constructor"}])
    page = await own_screen(office.node, open_page, BOOK_TUESDAY)
    await book(page)
    await close_ticket(page)
    await start_chip(page, "15:00").check()
    await line(page).get_by_role("button", name="Answer").click()
    await dialog(page).get_by_label("Lunch").select_option("Soup")
    await press_in_dialog(page, "Save")
    await bar(page).get_by_role("button", name="Repeat").click()
    await bar(page).get_by_label("Every week until").fill(office.day(9))
    await book(page)
    await accept_dates(page)
    await expect(page.locator(".book-series")).to_be_visible()
    assert await stored(office) == [{}, {"Lunch": "Soup"}, {"Lunch": "Soup"}]


async def test_long_options_are_radio_buttons_that_are_prefilled_and_can_be_cleared(office, open_page):
    options = [f"Underground car park, lower level {level}" for level in (1, 2)]
    await office.set(questions=[PLATE, {"name": "Parking", "options": options}])
    await office.book(1, 9, answers={"Plate": "B 123", "Parking": options[1]})
    page = await own_screen(office.node, open_page, BOOK_TUESDAY, device="phone")
    await line(page).get_by_role("button", name="Change").click()
    await expect(dialog(page).get_by_role("radio", name=options[1])).to_be_checked()
    await assert_usable(page)
    await dialog(page).get_by_role("radio", name="—").check()
    await submit_dialog(page)
    await book(page)
    await expect_ticket(page)
    assert (await stored(office))[-1] == {"Plate": "B 123"}


async def test_prefill_skips_rooms_and_answers_that_no_longer_fit(office, open_page):
    await office.book(1, 9, answers={"Plate": "B 123", "Lunch": "Soup"})
    meetings = office.place(
        3, 9, "B1", rrule="FREQ=WEEKLY;COUNT=6", answers={"Catering": "Tea", "Lunch": "Salad"}
    )
    await office.post("/api/v1/series", meetings, office.alice, 201)
    await office.set(questions=[PLATE, LUNCH | {"options": ["Stew", "Salad"]}])
    page = await own_screen(office.node, open_page, BOOK_TUESDAY)
    await expect(line(page).locator("span")).to_have_text(["Plate: B 123", "Lunch: —"])


async def test_prefilled_answer_that_arrives_after_the_press_is_not_sent_unseen(office, open_page):
    await office.book(1, 9, answers={"Plate": "B 123"})
    page = await own_screen(office.node, open_page, "history")
    may_answer = await hold_requests(page, f"{BOOKINGS}?space_id")
    await page.evaluate("(hash) => { location.hash = hash; }", f"#/{BOOK_TUESDAY}")
    await bar(page).locator("button.main").hover()
    await page.mouse.down()
    may_answer.set()
    await expect(line(page)).to_contain_text("B 123")
    await page.mouse.up()
    await expect(dialog(page).get_by_label("Plate")).to_have_value("B 123")
    await expect(dialog(page)).to_contain_text("From the last booking")
    await submit_dialog(page)
    await expect_ticket(page)
    assert await stored(office) == [{"Plate": "B 123"}] * 2


async def test_visitors_press_sends_no_optional_answer_that_was_not_shown(office, open_page):
    await office.set(questions=[LUNCH])
    await office.book(1, 9, answers={"Lunch": "Soup"})
    page = await open_book_as_visitor(office.node, open_page, "hq", TUESDAY)
    await book(page)
    await dialog(page).locator("[name=username]").fill("alice")
    await dialog(page).locator("[name=password]").fill(PASSWORD)
    await page.keyboard.press("Enter")
    await expect_ticket(page)
    assert await stored(office) == [{"Lunch": "Soup"}, {}]


async def test_deputy_gets_the_answers_of_the_represented_person(office, open_page):
    assert (await office.node.put("/api/v1/me/deputies", {"logins": ["alice"]}, office.bob)).ok
    await office.book(1, 9, answers={"Plate": "ALICE"})
    await office.book(1, 9, "A2", token=office.bob, answers={"Plate": "BOB"})
    page = await own_screen(office.node, open_page, BOOK_TUESDAY)
    await expect(line(bar(page))).to_contain_text("Plate: ALICE")
    await bar(page).locator("select").select_option(office.bob_id)
    await expect(line(bar(page))).to_contain_text("Plate: BOB")
    await book(page)
    await expect_ticket(page)
    assert await stored(office, f"{BOOKINGS}?user_id={office.bob_id}") == [{"Plate": "BOB"}] * 2


async def test_week_asks_once_for_its_days_and_repeats(office, open_page):
    for token in (office.alice, office.bob):
        await show_to(office.node, token, "groups")
    await office.book(1, 9, "A2", slots=9)
    page = await own_screen(office.node, open_page, "book", device="phone")
    await page.locator(".week-book").first.click()
    await dialog(page).get_by_label("Plate").fill("B 123")
    await dialog(page).get_by_label("Yes").check()
    await submit_dialog(page)
    await expect(page.locator(".week-undo")).to_have_count(1)
    await page.locator(".week-book").first.click()
    await expect(page.locator(".week-undo")).to_have_count(2)
    await page.locator(".week-every").click()
    await expect(page.locator(".toast")).to_be_visible()
    answers = await stored(office)
    answers.remove({})
    assert len(answers) > 2
    assert answers == [{"Plate": "B 123", "Locker": "Yes"}] * len(answers)


async def test_qr_page_takes_a_desk_with_one_press_and_the_shown_answer(office, open_page):
    await office.book(1, 9, answers={"Plate": "B 123"})
    page = await own_screen(office.node, open_page, "door?space=hq&seat=A2", device="phone")
    await expect(line(page)).to_contain_text("Plate: B 123")
    await page.locator("[data-act=take]").click()
    await expect(page.locator(".toast")).to_be_visible()
    assert await stored(office) == [{"Plate": "B 123"}] * 2


async def test_waitlist_asks_for_a_required_answer(office, open_page):
    for seat in ("A1", "A2", "A3"):
        await office.book(2, 12, seat, token=office.bob)
    page = await own_screen(office.node, open_page, BOOK_TUESDAY)
    await bar(page).get_by_role("button", name="Wait for any desk").click()
    await dialog(page).get_by_label("Plate").fill("B 123")
    await press_in_dialog(page, "Join waitlist")
    await expect(page.locator(".toast")).to_be_visible()
    assert await stored(office, "/api/v1/waitlist") == [{"Plate": "B 123"}]


async def test_room_dialog_and_waitlist_ask_the_rooms_questions_and_start_empty(office, open_page):
    await office.book(1, 9, answers={"Plate": "B 123", "Lunch": "Soup"})
    await office.book(2, 12, "B1", token=office.bob)
    page = await own_screen(office.node, open_page, f"rooms?space=hq&date={TUESDAY}&hours=12:00-13:00")
    await page.locator("[data-taken-room=B1] button").click()
    await dialog(page).get_by_label("Catering").fill("Tea")
    await submit_dialog(page)
    await expect(page.locator(".toast")).to_be_visible()
    assert await stored(office, "/api/v1/waitlist") == [{"Catering": "Tea"}]

    await room_cell(page, "B1", "15:00").click()
    await expect(dialog(page).get_by_label("Plate")).to_have_count(0)
    await dialog(page).get_by_label("Catering").fill("Coffee")
    await submit_dialog(page)
    await expect_no_dialog(page)
    assert (await stored(office))[-1] == {"Catering": "Coffee"}


async def test_my_bookings_marks_missing_answers_and_adds_them_to_a_series(office, open_page):
    series = office.place(1, rrule="FREQ=WEEKLY;COUNT=3")
    await office.post("/api/v1/series", series, office.alice, 201)
    await office.book(2, 9, "B1", token=office.bob, attendees=[{"user_id": office.alice_id}])
    page = await own_screen(office.node, open_page, "mine", device="phone")
    await unfold_dates(page)
    marks = page.get_by_text("Answer needed")
    await expect(marks).to_have_count(3)  # An attendee's meeting has no mark.
    await page.locator("[data-act=answers]").first.click()
    await dialog(page).get_by_label("Plate").fill("B 123")
    await dialog(page).locator("[name=scope]").select_option("rest")
    await assert_usable(page)
    await submit_dialog(page)
    await expect(marks).to_have_count(0)
    assert await stored(office, f"{BOOKINGS}?role=owner") == [{"Plate": "B 123"}] * 3


async def test_edit_keeps_the_answers_of_changed_questions_until_they_are_removed(office, open_page):
    await office.book(1, answers={"Plate": "B 123", "Lunch": "Soup", "Locker": "Yes"})
    await office.set(questions=[PLATE, LUNCH | {"options": ["Stew", "Salad"]}])
    page = await own_screen(office.node, open_page, "mine")
    row = page.locator("[data-booking]")
    await expect(row).to_contain_text("Locker: Yes")
    await row_action(row, "answers")
    await expect(dialog(page).get_by_label("Lunch")).to_have_value("Soup")
    await dialog(page).get_by_label("Plate").fill("B 456")
    await dialog(page).get_by_label("Yes").uncheck()
    await submit_dialog(page)
    await expect(row).to_contain_text("Plate: B 456")
    assert await stored(office) == [{"Plate": "B 456", "Lunch": "Soup"}]


async def test_front_desk_prefills_for_the_chosen_member_and_never_for_a_guest(office, open_page):
    await office.book(2, 9, answers={"Plate": "B 123"})
    await office.book(2, 9, "A2", token=office.admin, guest={"name": "Eve"}, answers={"Plate": "GUEST"})
    page = await open_desk(office.node, open_page)
    await page.get_by_role("button", name="New booking").click()
    who, plate = dialog(page).locator("[name=who]"), dialog(page).get_by_label("Plate")
    await who.fill("alice")
    await expect(plate).to_have_value("B 123")
    await who.fill("Eve")
    await expect(dialog(page).locator("[data-person=guest] input")).to_be_checked()
    await expect(plate).to_have_value("")
    await who.fill("alice")
    await expect(plate).to_have_value("B 123")
    await submit_dialog(page)
    await expect_no_dialog(page)
    assert await stored(office) == [{"Plate": "B 123"}] * 2


@pytest.mark.parametrize("is_required", [True, False])
async def test_prefilled_field_below_a_dialogs_edge_counts_as_missing(office, open_page, is_required):
    await office.set(
        questions=[*({"name": f"Other {n}"} for n in range(7)), PLATE | {"required": is_required}]
    )
    await office.book(2, 9, answers={"Plate": "B 123"})
    page = await open_desk(office.node, open_page, device="phone")
    await page.get_by_role("button", name="New booking").click()
    await dialog(page).locator("[name=who]").fill("alice")
    await expect(dialog(page).get_by_label("Plate")).to_have_value("B 123")
    await page.keyboard.press("Enter")  # Playwright's click would scroll the dialog to its end.
    if is_required:
        await expect(dialog(page).get_by_role("alert")).to_contain_text("Check it, and press again")
        await submit_dialog(page)
    await expect_no_dialog(page)
    assert (await stored(office))[0] == ({"Plate": "B 123"} if is_required else {})


async def test_front_desk_marks_adds_finds_and_exports_answers(office, open_page):
    await office.book(1, 9)
    await office.book(1, 9, "A2", token=office.bob, answers={"Plate": "X 9", "Lunch": "Soup"})
    page = await open_desk(office.node, open_page)
    marked = page.get_by_role("button", name="Answer needed: Plate")
    await expect(marked).to_contain_text("? alice")
    await assert_usable(page)
    await marked.click()
    await press_in_dialog(page, "Answers")
    await dialog(page).get_by_label("Plate").fill("=1+1")
    await submit_dialog(page)
    await expect_no_dialog(page)
    await expect(marked).to_have_count(0)
    await page.get_by_role("button", name="List", exact=True).click()
    await expect(booking_row(page, "alice")).to_contain_text("Plate: =1+1")
    await page.get_by_role("searchbox").fill("x 9")
    await expect(page.locator("[data-booking] strong")).to_have_text(["bob"])

    await page.locator("#desk-more").click()
    async with page.expect_download() as download:
        await page.get_by_role("button", name="Download CSV").click()
    text = await asyncio.to_thread((await (await download.value).path()).read_text, encoding="utf-8-sig")
    cells = [row[-2:] for row in csv.reader(text.splitlines())]
    assert cells == [["answer: Lunch", "answer: Plate"], ["", "'=1+1"], ["Soup", "X 9"]]


async def test_front_desks_series_and_waitlist_take_answers_and_a_change_keeps_them(office, open_page):
    await office.book(1, 8, "B1", token=office.bob, slots=2)
    page = await open_desk(office.node, open_page)
    await page.get_by_role("button", name="Series and waitlist").click()
    await page.locator("dialog [name=who]").fill("alice")
    await submit_dialog(page)
    await page.locator("[data-act=newSeries]").click()
    await dialog(page).get_by_label("Plate").fill("B 123")
    await submit_dialog(page)
    await accept_dates(page)
    await expect(page.locator("[data-series]")).to_be_visible()
    assert await stored(office) == [{"Plate": "B 123"}] * 4

    await page.locator("[data-act=join]").click()
    await dialog(page).locator("[name=seat]").select_option("B1")
    await start_chip(page, "08:00").check()
    await dialog(page).get_by_label("Catering").fill("Tea")
    await submit_dialog(page)
    entry = page.locator("[data-waiting]")
    await entry.locator("[data-act=change]").click()
    await start_chip(page, "09:00").check()
    await submit_dialog(page)
    await expect(entry).to_contain_text("09:00–10:00")
    assert await stored(office, "/api/v1/waitlist") == [{"Catering": "Tea"}]
