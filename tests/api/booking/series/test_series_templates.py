"""An extension repeats the changes of the series, and no change of a single date."""

import random

import pytest

from tests.api.support.paths import BOOKINGS, SERIES, USERS
from tests.api.support.responses import expect_ok
from tests.api.support.rooms import december_at

NAMES = ("Vera", "Nora", "Victor", "Olga")


def guests(*names):
    return [{"name": name, "email": f"{name.lower()}@example.org"} for name in names]


class Weekly:
    """Alice's weekly meeting "Budget" with four dates."""

    async def open(self, office, attendees, seat_id="B1"):
        self.office = office
        self.token = office.alice
        body = {"space_id": "hq", "seat_id": seat_id, "starts_at": december_at(10), "subject": "Budget"}
        body |= {"rrule": "FREQ=WEEKLY;COUNT=4", "attendees": attendees}
        series = await self.send("post", SERIES, body)
        self.path = f"{SERIES}/{series['id']}"
        self.ids = [item["booking"]["id"] for item in series["items"]]
        return self

    async def send(self, method, path, body=None, token=None):
        response = await getattr(self.office.node, method)(path, body, token or self.token)
        assert response.ok, await response.text()
        return await response.json()

    async def change_date(self, at, subject, *names):
        await self.send("post", f"{BOOKINGS}/{self.ids[at]}/note", {"subject": subject})
        await self.send("put", f"{BOOKINGS}/{self.ids[at]}/attendees", {"attendees": guests(*names)})

    async def extend(self, until="2026-12-29"):
        """Return the title and the names of the new dates, which the preview must have shown."""
        preview = await self.send("post", f"{self.path}/extend/preview", {"until": until})
        shown = preview["subject"], {person["name"] for person in preview["attendees"]}
        items = (await self.send("post", f"{self.path}/extend", {"until": until}))["items"]
        assert items
        for item in items:
            booking = await self.office.get(f"{BOOKINGS}/{item['booking']['id']}", self.token)
            assert (booking["subject"], {person["name"] for person in booking["attendees"]}) == shown
            self.ids.append(booking["id"])
        return shown


@pytest.mark.parametrize("seed", range(8))
async def test_extension_has_exactly_the_changes_of_the_series(room_office, seed):
    rng = random.Random(seed)
    weekly = await Weekly().open(room_office, guests("Vera"))
    subject, names = "Budget", {"Vera"}
    for until in ("2026-12-29", "2027-01-05"):
        for step in range(rng.randint(1, 4)):
            added, removed = rng.sample(NAMES, 2)
            scope = rng.choice(({}, {"from_booking_id": weekly.ids[-1]}, {"from_booking_id": weekly.ids[1]}))
            match rng.choice(("one date", "one date", "title", "edit", "list")):
                case "one date":
                    await weekly.change_date(rng.choice((-1, -1, -2)), "Once", added)
                case "title":
                    subject = f"Title {step}"
                    await weekly.send("patch", weekly.path, scope | {"subject": subject})
                case "edit":
                    names = names - {removed} | {added}
                    edit = {"add_attendees": guests(added), "remove_attendees": guests(removed)}
                    await weekly.send("patch", weekly.path, scope | edit)
                case "list":
                    names = {added}
                    await weekly.send("patch", weekly.path, scope | {"attendees": guests(added)})
        assert await weekly.extend(until) == (subject, names)


async def test_change_of_later_dates_continues_after_those_dates_are_cancelled(room_office):
    weekly = await Weekly().open(room_office, guests("Vera"))
    later = {"from_booking_id": weekly.ids[2]}
    await weekly.send("patch", weekly.path, later | {"subject": "Plans", "attendees": guests("Nora")})
    await weekly.send("post", f"{weekly.path}/cancel", later)
    assert await weekly.extend() == ("Plans", {"Nora"})


@pytest.mark.parametrize("is_whole_series", [False, True])
async def test_member_who_declined_the_series_stays_out_of_every_extension(room_office, is_whole_series):
    weekly = await Weekly().open(room_office, [{"user_id": room_office.bob_id}])
    path = f"{BOOKINGS}/{weekly.ids[2]}/attendees/decline"
    await weekly.send("post", path, {"series": is_whole_series}, room_office.bob)
    await weekly.change_date(-1, "Once", "Vera")
    for until in ("2027-02-28", "2027-03-09"):
        assert await weekly.extend(until) == ("Budget", set() if is_whole_series else {"bob"})


@pytest.mark.parametrize(("seat_id", "expected"), [("B1", ("Budget", {"Vera"})), ("A2", (None, set()))])
async def test_hand_over_keeps_the_series_own_people_and_no_private_purpose(room_office, seat_id, expected):
    people = [*guests("Vera"), {"user_id": room_office.bob_id}] if seat_id == "B1" else []
    weekly = await Weekly().open(room_office, people, seat_id)
    await weekly.change_date(-1, "Once", *["Nora"] * bool(people))
    await weekly.send("post", f"{USERS}/{room_office.alice_id}/transfer", {"to": "bob"}, room_office.admin)
    (series,) = (await room_office.get(SERIES, room_office.bob))["items"]
    weekly.path = f"{SERIES}/{series['id']}"
    weekly.token = room_office.bob
    assert await weekly.extend() == expected


async def test_preview_hides_the_title_from_staff(room_office):
    weekly = await Weekly().open(room_office, [])
    response = await room_office.node.post(
        f"{weekly.path}/extend/preview", {"until": "2026-12-29"}, room_office.admin
    )
    assert (await expect_ok(response))["subject"] is None
