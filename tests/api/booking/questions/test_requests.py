"""Generated requests: which answers pass, and what questions leave unchanged."""

from random import Random

import pytest
from msgspec.json import encode

from deskraft.statemachine import limits
from tests.api.conftest import bootstrap_cluster, expect_problem, serving
from tests.api.fake_replica import FakeReplica
from tests.api.support.passes import change_space
from tests.api.support.paths import BOOKINGS, GROUPS, HQ, SERIES, USERS
from tests.api.support.questions import (
    DESKS,
    NAMES,
    ROOM,
    TEXTS,
    WAYS,
    AskingOffice,
    asked_on,
    booking_ids,
    fitting_answers,
    some_questions,
)

seeds = pytest.mark.parametrize("seed", range(3))


async def outcomes_without_answers(office, rng):
    """Send a random history of requests that have no answers, and return what became of each."""
    outcomes, ids = [], []
    for _ in range(50):
        where = rng.randint(1, 2), rng.randint(10, 11), rng.choice((*DESKS, ROOM))
        path, body, token = office.request(rng.choice(WAYS), *where)
        if ids and rng.random() < 0.5:
            changes = {"move": {"seat_id": where[2]}, "cancel": {}, "restore": {}, "note": {"note": "late"}}
            action, body = rng.choice(list(changes.items()))
            path = f"{BOOKINGS}/{rng.choice(ids)}/{action}"
        elif rng.random() < 0.1:
            path, body, token = f"{BOOKINGS}/basket", {"items": [office.place(*where)]}, office.bob
        response = await office.node.post(path, body, token)
        view = await response.json()
        outcomes.append((response.status, *map(view.get, ("type", "status", "seat_id", "starts_at"))))
        ids += [view["id"]] if response.status == 201 and "seat_label" in view else []
    return outcomes


@seeds
async def test_request_without_answers_has_the_same_outcome_whatever_the_questions(office, seed):
    await bootstrap_cluster(replica := FakeReplica())
    async with serving(replica, 2.0) as node:
        expected = await outcomes_without_answers(await AskingOffice(node).open(), Random(seed))
    await office.ask([question | {"required": True} for question in some_questions(Random(seed), 4)])
    assert await outcomes_without_answers(office, Random(seed)) == expected
    assert {200, 201, 409} <= {status for status, *_ in expected}
    assert all(row.note or row.guest for row in office.node.replica.state.bookings.details.values())


def spoiled(rng, answers):
    """Return the answers with up to two changes, which may or may not make them wrong."""
    answers = dict(answers)
    for _ in range(rng.randrange(3)):
        name = rng.choice([*answers, rng.choice(NAMES)])
        answers[name] = rng.choice(("", "  ", rng.choice(TEXTS), f" {TEXTS[0]} ", None))
    return dict([(name, text) for name, text in answers.items() if text is not None][: limits.MAX_QUESTIONS])


def wrong_names(asked, texts):
    missing = {name for name, question in asked.items() if question["required"] and name not in texts}
    return missing | {
        name
        for name, text in texts.items()
        if name not in asked or text not in (asked[name]["options"] or [text])
    }


@seeds
async def test_answers_pass_exactly_if_each_fits_and_no_required_one_is_missing(office, seed):
    rng, statuses = Random(seed), set()
    for step in range(48):
        if step % 8 == 0:
            await office.ask(questions := some_questions(rng))
        way = rng.choice(WAYS)
        seat = rng.choice(DESKS if way == "any" else (*DESKS, ROOM))
        answers = spoiled(rng, fitting_answers(rng, questions, seat))
        texts = {name: text.strip() for name, text in answers.items() if text.strip()}
        request = office.request(way, 1 + step // 12 * 3, 9 + step % 12, seat, answers=answers)
        response = await office.node.post(*request)
        statuses.add(response.status)
        if wrong := wrong_names(asked_on(questions, seat), texts):
            errors = (await expect_problem(response, 422, "invalid-body"))["errors"]
            pointers = {"/answers/" + name.replace("~", "~0").replace("/", "~1") for name in wrong}
            assert {error["pointer"] for error in errors} == pointers
        else:
            assert response.status == 201, await response.text()
            for booking_id in booking_ids(await response.json()):
                assert await office.answers_of(booking_id) == texts
    assert statuses == {201, 422}


@seeds
async def test_changed_questions_alter_no_answer_and_no_repeated_request(office, seed):
    rng, sent = Random(seed), []
    for hour, way in enumerate(WAYS, 9):
        await office.ask(questions := some_questions(rng, 4))
        answers = fitting_answers(rng, questions, "A1")
        request = office.request(way, 1, hour, "A1", answers=answers)
        response = await office.node.post(*request, Idempotency_Key=way)
        sent.append((way, request, answers, booking_ids(await response.json())))
    await office.ask(some_questions(rng) if seed else [])
    for way, request, answers, ids in sent:
        repeated = await office.node.post(*request, Idempotency_Key=way)
        assert (repeated.status, booking_ids(await repeated.json())) == (201, ids)
        assert await office.answers_of(ids[-1]) == answers


async def hide_room(office):
    await office.post(GROUPS, {"id": "board", "name": "Board"}, status=201)
    await change_space(office, f"/seats/{ROOM}", {"zone": "Top"})
    await change_space(office, "", {"zone_rules": [{"zone": "Top", "groups": ["board"], "hidden": True}]})


@seeds
async def test_hidden_room_is_refused_like_an_unknown_seat_whatever_the_answers(office, seed):
    rng = Random(seed)
    await hide_room(office)
    await office.ask(questions := some_questions(rng, 6))
    for way in 4 * ("bookings", "local", "series", "waitlist", "deputy", "preview"):
        answers = spoiled(rng, fitting_answers(rng, questions, rng.choice((ROOM, "A1"))))
        refusals = []
        for seat in ROOM, "B9":
            path, body, token = office.request(way.replace("preview", "series"), 1, 10, seat, answers=answers)
            response = await office.node.post(f"{SERIES}/preview" if way == "preview" else path, body, token)
            problem = await expect_problem(response, 422, "unknown-seat")
            refusals.append((problem["detail"].replace(seat, ""), problem.get("errors")))
        assert refusals[0] == refusals[1]


async def test_deputy_of_a_member_of_the_hidden_zone_has_the_answers_checked(office):
    await hide_room(office)
    await office.ask([{"name": "Catering", "asked_for": "rooms"}])
    await office.node.post(f"{GROUPS}/board/members", {"add": [office.alice_id]}, office.admin)
    wrong = await office.node.post(*office.request("deputy", 1, 10, ROOM, answers={"Plate": "B 1"}))
    await expect_problem(wrong, 422, "invalid-body")
    made = await office.post(*office.request("deputy", 1, 10, ROOM, answers={"Catering": "Tea"}), 201)
    assert made["answers"] == {"Catering": "Tea"}


async def test_edit_by_a_stranger_reveals_neither_the_booking_nor_the_series(office):
    series = await office.post(*office.request("series", 1, 10, "A1"), 201)
    edit = {"answers": {"Unknown": "x"}}
    response = await office.node.post(f"{BOOKINGS}/{booking_ids(series)[0]}/note", edit, office.bob)
    await expect_problem(response, 404, "booking-not-found")
    response = await office.node.patch(f"{SERIES}/{series['id']}", edit, office.bob)
    await expect_problem(response, 404, "series-not-found")


@pytest.mark.parametrize("name", ["Plate", "password", "opening"])
async def test_answer_is_one_short_line_of_text(office, name):
    await office.ask([{"name": name}])
    for text in "a\nb", "a\x00b", "a\u202eb", "x" * (limits.MAX_ANSWER_CHARS + 1), 7, True, None:
        response = await office.node.post(*office.request("bookings", 1, 10, "A1", answers={name: text}))
        await expect_problem(response, 422, "invalid-body")


async def test_required_answer_can_be_added_later_but_not_removed(office):
    await office.ask([{"name": "Plate", "required": True}, {"name": "Team", "required": True}])
    path = f"{await office.book(1)}/note"
    assert (await office.post(path, {"answers": {"Plate": "B 1"}}))["answers"] == {"Plate": "B 1"}
    await expect_problem(
        await office.node.post(path, {"answers": {"Plate": ""}}, office.alice), 422, "invalid-body"
    )


@pytest.mark.parametrize(
    ("questions", "pointer"),
    [
        ([{"name": " "}], "/questions/0/name"),
        ([{"name": "Plate"}, {"name": " plate"}], "/questions/1/name"),
        ([{"name": "x" * (limits.MAX_QUESTION_CHARS + 1)}], "/questions/0/name"),
        ([{"name": "Team", "options": ["Sales", " "]}], "/questions/0/options"),
        ([{"name": "Team", "asked_for": "cars"}], "/questions/0/asked_for"),
        ([{"name": str(number)} for number in range(limits.MAX_QUESTIONS + 1)], "/questions"),
    ],
)
async def test_wrong_questions_are_refused_with_their_position(office, questions, pointer):
    response = await office.node.patch(HQ, {"questions": questions}, office.admin)
    assert [
        error["pointer"] for error in (await expect_problem(response, 422, "invalid-body"))["errors"]
    ] == [pointer]


async def test_longest_questions_in_russian_fit_one_request_and_outlast_other_changes(office):
    options = [str(at).ljust(limits.MAX_ANSWER_CHARS, "я") for at in range(limits.MAX_QUESTION_OPTIONS)]
    questions = [
        {"name": str(at), "hint": "", "options": options, "required": True, "asked_for": "rooms"}
        for at in range(limits.MAX_QUESTIONS)
    ]
    body = encode({"questions": questions})
    headers = {"Authorization": f"Bearer {office.admin}", "Content-Type": "application/json"}
    assert (await office.node.client.patch(HQ, data=body, headers=headers)).status == 200
    await office.set(contact="Ring twice")
    assert (await office.get("/api/v1/spaces/hq"))["questions"] == questions


async def test_staff_and_deputies_can_read_the_members_last_answers(office):
    await office.ask([{"name": "Plate"}])
    await office.book(1, answers={"Plate": "B 1"})
    path = f"{BOOKINGS}?space_id=hq&role=owner&user_id={office.alice_id}"
    for token in office.carol, office.dave:
        assert [item["answers"] for item in (await office.get(path, token))["items"]] == [{"Plate": "B 1"}]


async def test_hand_over_keeps_the_answers_of_a_room_but_not_of_a_desk(office):
    await office.ask([{"name": "Team"}])
    for seat in "A1", ROOM:
        await office.book(1, 10, seat, answers={"Team": "Sales"})
    await office.post(f"{USERS}/{office.alice_id}/transfer", {"to": "bob"})
    received = (await office.get(BOOKINGS, office.bob))["items"]
    assert {item["seat_id"]: item["answers"] for item in received} == {"A1": {}, ROOM: {"Team": "Sales"}}
