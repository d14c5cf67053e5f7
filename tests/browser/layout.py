"""The screens whose layout is checked, and sample data with long and similar names. Nothing here depends on a browser.

To check a browser: call `furnish` on an in-memory node, log in as a key of its result, set the page's `Date` to the node's
clock, and evaluate `SCRIPT` with each of that person's screens.
"""

import re
from dataclasses import dataclass
from pathlib import Path

import pytest

from tests.api.conftest import Node
from tests.api.support.accounts import id_of, show_to
from tests.api.support.delivery import open_mail_sink
from tests.api.support.passes import PassOffice, change_seats
from tests.api.support.paths import GROUPS, NOTIFICATIONS
from tests.api.support.responses import expect_ok
from tests.api.support.staff_lists import present_code

SCRIPT = Path(__file__).with_name("layout.js").read_text(encoding="utf-8").rstrip(";\n")
WINDOWS = ((360, 740), (390, 780), (1366, 768))
LANGUAGES = ("ru", "en")
TIGHTEST = ("ru", *min(WINDOWS))  # This case has the longest words on the narrowest phone.
LAPTOP = ("en", *max(WINDOWS))
# A phone on its side and a tablet, where the layouts for wide windows have the least room.
BETWEEN = (("ru", 667, 375), ("ru", 1024, 768))
NARROWEST = ("ru", 320, 568)  # Only a member's journeys must fit here.
JOURNEY_VIEWS = ("book", "mine", "booking", "history")
# The logins, whose password is `PASSWORD` of tests/api/conftest.py.
# The visitor has none, the customer has one booking, and the employee has a team and a habit.
VISITOR = ""
CUSTOMER = "carol"
EMPLOYEE = "alice"
ADMINISTRATOR = "dana"

VIEWS = Path(__file__).resolve().parents[2] / "api" / "web" / "screens"
VIEW_PATH = re.compile(r'^(?:export default \{)?\s*path: "(\w[\w/-]*)"', re.MULTILINE)
SPACE_TABS = ("seats", "plan", "hours", "days", "rules", "rooms", "questions", "general")
# The two names of each pair differ only at their ends.
NAMES = {
    "ru": {
        "space": "Коворкинг на Новослободской, корпус {}",
        "desk": "Стол у панорамного окна {}",
        "room": "Переговорная Константиновская {}",
        "person": "Александра Константинопольская {}",
        "group": "Департамент информационных технологий {}",
        "subject": "Еженедельная производственная планёрка",
        "address": "Москва, Новослободская улица, 23, строение 4",
        "question": "Государственный номер автомобиля {}",
        "option": "Подземная парковка, второй уровень {}",
    },
    "en": {
        "space": "Northumberland Avenue Coworking, wing {}",
        "desk": "Panoramic window workstation {}",
        "room": "Wolverhampton conference room {}",
        "person": "Alexandra Featherstonehaugh {}",
        "group": "Telecommunications infrastructure team {}",
        "subject": "Weekly interdepartmental planning",
        "address": "23 Northumberland Avenue, Westminster, London",
        "question": "Vehicle registration and model {}",
        "option": "Underground car park, lower level {}",
    },
}


@dataclass(frozen=True)
class Screen:
    """A route, the selectors of the controls to tap there in turn, and a selector that must then be shown."""

    route: str
    taps: tuple[str, ...] = ()
    shows: str = ""


def view_paths() -> set[str]:
    """Return the paths of all views declared in the JavaScript sources."""
    sources = (file.read_text(encoding="utf-8") for file in VIEWS.rglob("*.js"))
    paths = {path for source in sources for path in VIEW_PATH.findall(source)}
    assert {"book", "mine", "history", "account", "cluster", "admin/spaces"} <= paths
    return paths


async def furnish(node: Node, language: str) -> dict[str, list[Screen]]:
    """Fill a fresh node with the sample data, and return the screens by login."""
    office = PassOffice(node)
    await office.open()
    administrator_id = await id_of(node, await node.user(ADMINISTRATOR))
    assert (await node.post(f"/api/v1/admin/users/{administrator_id}/promote", None, office.admin)).ok
    await _name_things(office, NAMES[language])
    await _confirm_long_address(office)
    booking_id = await _book(office, NAMES[language]["subject"])
    await _ask_questions(office, NAMES[language])
    return _screens(office.day(3), office.day(10), booking_id)


async def _name_things(office: PassOffice, names: dict[str, str]) -> None:
    node = office.node
    for number, space_id, token in ((1, "hq", office.alice), (2, "berlin", office.bob)):
        space = {"name": names["space"].format(number), "address": names["address"]}
        await expect_ok(await node.patch(f"/api/v1/admin/spaces/{space_id}", space, office.admin))
        assert (
            await node.put("/api/v1/me/display-name", {"display_name": names["person"].format(number)}, token)
        ).ok
        await show_to(node, token, "groups")
        await office.post(GROUPS, {"id": f"g{number}", "name": names["group"].format(number)}, status=201)
        room = {"id": f"M{number}", "label": names["room"].format(number), "kind": "room", "capacity": 8}
        desk = {"id": f"A{number}", "label": names["desk"].format(number)}
        await change_seats(office, add=[room], change=[desk])
    plan = [
        {"id": f"D{number}", "label": names["desk"].format(number), "x": number, "y": 0} for number in (1, 2)
    ]
    await office.post("/api/v1/admin/spaces/berlin/seat-changes", {"change": plan})


async def _confirm_long_address(office: PassOffice) -> None:
    node, address = office.node, "alexandra.featherstonehaugh@accounting.example.org"
    await open_mail_sink(node)
    await expect_ok(await node.put(NOTIFICATIONS, {"address": address, "language": "en"}, office.alice))
    code = present_code(node, EMPLOYEE, address)
    await office.post(f"{NOTIFICATIONS}/confirm", {"code": code}, office.alice)


async def _book(office: PassOffice, subject: str) -> str:
    """Book a week in a space with passes, check-in and a deadline. Stop the clock just before a booking, and return its id."""
    await office.set(policy={"passes_required": False})
    customer = await office.node.user(CUSTOMER)
    await office.book(3, 14, "B1", token=customer, slots=2)
    await office.book(3, 11, "M1", subject=subject, attendees=[{"user_id": office.bob_id}])
    await office.book(3, 9, "A2", token=office.bob, slots=9)
    # The employee's day shows free desks beside her own only if she may take a second one.
    policy = {"passes_required": True, "one_seat_at_a_time": False, "cancel_cutoff_minutes": 120}
    await office.set(policy=policy)
    await office.grant(30)
    await office.grant(30, unit="room_hour")
    await office.grant(5, user_id=await id_of(office.node, customer))
    await office.book(1, 9, "A1", slots=9)
    await office.book(3, 9, "A1", slots=9)
    await office.book(6, 12, "D1", space_id="berlin", slots=2)
    mornings = office.place(5, 9, "A2", slots=4, rrule="FREQ=WEEKLY;COUNT=3")
    await office.post("/api/v1/series", mornings, office.alice, 201)
    await office.post("/api/v1/waitlist", office.place(3, 14, "B1"), office.alice, 201)
    fixed = {"seat_id": "A3", "user_id": office.alice_id, "from": office.day(2), "weekdays": ["mon"]}
    await office.post("/api/v1/spaces/hq/assignments", fixed, status=201)
    await office.go_to(2, 8, 55)
    await office.post("/api/v1/admin/spaces/hq/checkin", {"grace_minutes": 15})
    path = await office.book(2, 9, "A1", slots=9)
    return path.rpartition("/")[2]


async def _ask_questions(office: PassOffice, names: dict[str, str]) -> None:
    """Give the second space a text, a tick box and a list. The employee's booking there answers only one."""
    options = [names["option"].format(number) for number in (1, 2)]
    questions = [
        {"name": names["question"].format(count), "hint": names["address"], "options": options[:count]}
        | {"required": count < 2}
        for count in range(3)
    ]
    await expect_ok(
        await office.node.patch("/api/v1/admin/spaces/berlin", {"questions": questions}, office.admin)
    )
    (booking,) = (await office.get("/api/v1/bookings?space_id=berlin"))["items"]
    answers = {questions[0]["name"]: names["address"]}
    await office.post(f"/api/v1/bookings/{booking['id']}/note", {"answers": answers}, office.alice)


def _screens(date: str, free_date: str, booking_id: str) -> dict[str, list[Screen]]:
    """List the screens. The administrator opens every view that is not listed, so a new view is always checked."""
    day = f"space=hq&date={date}"
    menu = "main [data-act=menu]"
    screens = {
        VISITOR: [
            Screen(f"book?{day}", shows="[data-state=free]"),
            Screen("book", ("#login",), "dialog"),
            Screen("join"),
            Screen("reset"),
        ],
        CUSTOMER: [
            Screen("book", shows=".book-day"),
            Screen(f"book?space=berlin&date={date}", shows="[data-state=free]"),
            Screen(
                f"book?space=berlin&date={free_date}", (".book-bar button.main",), "dialog [name=answer-0]"
            ),
            Screen(f"book?space=hq&date={free_date}", (".book-bar button.main",), ".book-mark"),
            Screen("mine", shows="[data-act=cancel]"),
            Screen("history", (".history-list + details summary",), "[name=space]"),
        ],
        EMPLOYEE: [
            Screen("book", shows=".week-card"),
            Screen("book", (".week-day:nth-child(4) [data-act=menu]",), ".row-menu"),
            Screen("book", (".week-every",), "dialog"),
            Screen("book", (".week-book",), ".week-undo"),
            Screen(
                "book", (".week-day:nth-child(3) [data-act=menu]", ".row-menu [data-act=cancel]"), ".toast"
            ),
            Screen(f"book?{day}", shows="[data-state=free]"),
            Screen(f"rooms?{day}"),
            Screen("mine", (".later summary",), ".later .date"),
            Screen("mine", (menu,), ".row-menu"),
            Screen("mine", ("[data-act=cancel] + [data-act=menu]", "[data-act=move]"), "dialog input"),
            Screen("mine", ("[data-act=release]",), "dialog"),
            Screen("mine", ("[data-act=answers]",), "dialog [name=answer-0]"),
            Screen("mine", ("#account",), "#logout"),
            Screen("mine", ("#bell",), "#bell-panel"),
            Screen("mine/passes"),
            Screen(f"booking?id={booking_id}", shows="[data-booking]"),
            Screen("history", ("[data-booking] summary",), ".steps"),
            Screen("history?status=confirmed", shows="[data-booking]"),
            Screen("door?space=hq&seat=M1"),
            Screen("account"),
            Screen("account?part=notifications"),
            Screen("account?part=security"),
        ],
        ADMINISTRATOR: [
            Screen(f"desk?space=berlin&date={date}", (".view-head .main",), "dialog [name=answer-0]"),
            Screen("admin/space?id=berlin&tab=questions", shows="textarea"),
            Screen(f"desk?{day}&as=seats", shows=".desk-seats"),
            Screen(f"desk?{day}&as=list", shows="[data-booking]"),
            Screen(f"desk?{day}", (".view-head .main",), "dialog"),
            *(Screen(f"admin/space?id=hq&tab={tab}") for tab in SPACE_TABS),
        ],
    }
    listed = {screen.route.partition("?")[0] for own in screens.values() for screen in own}
    screens[ADMINISTRATOR] += [Screen(path) for path in sorted(view_paths() - listed)]
    return screens


def cases(*in_every_run: tuple[str, int, int]) -> list[object]:
    """Return each language with each window's width and height. Only the nightly run has the cases that are not named."""
    combinations = [(language, *size) for language in LANGUAGES for size in WINDOWS]
    return [
        pytest.param(*case, marks=() if case in in_every_run else pytest.mark.nightly)
        for case in combinations
    ]
