"""An office that asks questions on its bookings, and generators of questions and answers."""

from deskraft.statemachine import limits
from tests.api.support.accounts import id_of
from tests.api.support.passes import PassOffice, change_space
from tests.api.support.paths import BOOKINGS, HQ, SERIES, USERS
from tests.api.support.responses import expect_ok

WAITLIST = "/api/v1/waitlist"
DESKS, ROOM = ("A1", "A2", "A3"), "B1"
# Most of these names mean something else to a request's body, a JSON Pointer, an import or a spreadsheet.
NAMES = (
    "Plate", "Номер машины", "password", "opening", "answers", "Email", "Date", "login", "x;=1+1", "=A1",
    "a/b~c", "__proto__", "я" * limits.MAX_QUESTION_CHARS,
)  # fmt: skip
TEXTS = ("B 123", "=1+1,@x", "-2", "<b>", "bob@example.org", "'+7", "я" * limits.MAX_ANSWER_CHARS)
WAYS = ("bookings", "any", "local", "series", "waitlist", "staff", "guest", "deputy")


class AskingOffice(PassOffice):
    """A free space with three desks and a room. Carol is Alice's deputy, and Dave is staff."""

    async def open(self):
        await super().open()
        await self.set(policy={"passes_required": False})
        await change_space(self, f"/seats/{ROOM}", {"kind": "room", "capacity": 4})
        self.carol, self.dave = await self.node.user("carol"), await self.node.user("dave")
        assert (await self.node.put("/api/v1/me/deputies", {"logins": ["carol"]}, self.alice)).ok
        staff_path = f"{USERS}/{await id_of(self.node, self.dave)}/staff"
        assert (await self.node.post(staff_path, {"staff_of": ["hq"]}, self.admin)).ok
        return self

    async def ask(self, questions):
        await expect_ok(await self.node.patch(HQ, {"questions": questions}, self.admin))

    def request(self, way, days, hour, seat, **more):
        """Return the path, body and token of one of the ways to book. The booking is Alice's or a guest's."""
        place = self.place(days, hour, seat, **more)
        local = {"space": "hq", "seat": seat, "date": self.day(days), "time": f"{hour:02}:00", **more}
        return {
            "bookings": (BOOKINGS, place, self.alice),
            "any": (BOOKINGS, place | {"seat_id": None, "any": {}}, self.alice),
            "local": ("/book", local, self.alice),
            "series": (SERIES, place | {"rrule": "FREQ=DAILY;COUNT=3"}, self.alice),
            "waitlist": (WAITLIST, place, self.alice),
            "staff": (BOOKINGS, place | {"user_id": self.alice_id}, self.dave),
            "guest": (BOOKINGS, place | {"guest": {"name": "Vera"}}, self.dave),
            "deputy": (BOOKINGS, place | {"user_id": self.alice_id}, self.carol),
        }[way]

    async def answers_of(self, booking_id):
        return (await self.get(f"{BOOKINGS}/{booking_id}", self.admin))["answers"]


def booking_ids(created):
    """Return the ids of the bookings in the response to any of the ways to book."""
    if "items" in created:
        return [item["booking"]["id"] for item in created["items"]]
    return [created.get("booking_id") or created["id"]]


def some_questions(rng, at_least=0):
    return [
        {
            "name": name,
            "options": rng.sample(TEXTS, rng.choice((0, 0, 1, 3))),
            "required": rng.random() < 0.3,
            "asked_for": rng.choice(("desks", "rooms", "desks-and-rooms")),
        }
        for name in rng.sample(NAMES, rng.randint(at_least, limits.MAX_QUESTIONS))
    ]


def asked_on(questions, seat):
    kind = "rooms" if seat == ROOM else "desks"
    return {question["name"]: question for question in questions if kind in question["asked_for"]}


def fitting_answers(rng, questions, seat, texts=TEXTS):
    """Answer the required questions for the seat, and most others."""
    return {
        name: rng.choice(question["options"] or texts)
        for name, question in asked_on(questions, seat).items()
        if question["required"] or rng.random() < 0.7
    }
