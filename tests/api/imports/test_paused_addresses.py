"""What staff lists, blocks and invitations do to an address whose mailbox may have changed hands."""

import json

import pytest

from deskraft.client._async_client import Client
from deskraft.client.admin.table_files import ReadOptions
from deskraft.client.cli.commands.accounts.personal_invitations import report
from deskraft.client.cli.commands.imports.table_reading import with_saved_answers
from deskraft.node.delivery.mail.accounts import lapsing
from deskraft.statemachine.accounts.addresses import is_paused
from tests.api.support.delivery import open_mail_sink
from tests.api.support.imports import import_table
from tests.api.support.paths import NOTIFICATIONS
from tests.api.support.staff_lists import (
    HEAD,
    IDA,
    MAX,
    NEW_ADDRESS,
    accept_invitation,
    administer,
    advice_for,
    blocked_logins,
    confirm_idas_address,
    id_by_login,
    import_with_answers,
    line_codes,
    people_counts,
    present_code,
    register_outside_the_list,
    reset_goes_to,
    staff_row,
    staff_table,
    sync_list,
    sync_with_hold,
)

INVITE = "/api/v1/admin/invitations/people"


async def read(node, path, token):
    return await (await node.get(path, token)).json()


async def bell_causes(node, token):
    items = (await read(node, "/api/v1/me/inbox", token))["items"]
    return [item["data"]["cause"] for item in items if item["type"] == "deskraft.user.emails-paused"]


async def invite(node, **body):
    return await (await node.post(INVITE, body, node.importer)).json()


async def test_returner_is_told_why_and_only_a_new_code_ends_the_pause(node):
    await sync_list(node, staff_row())
    await accept_invitation(node, "ida")
    old_code = present_code(node, "ida", IDA)
    await administer(node, "ida", "block")
    await administer(node, "ida", "unblock")
    for name in (IDA, "ida"):
        address, text = await advice_for(node, name)
        assert (address, "confirmed again" in text, "ida" in text) == (IDA, True, False)
    token = (await node.tokens(IDA))["access_token"]
    settings = await read(node, NOTIFICATIONS, token)
    assert (settings["confirmed"], settings["paused"], await bell_causes(node, token)) == (
        False,
        "block",
        ["block"],
    )
    assert (await read(node, "/api/v1/me", token))["emails_paused"] == "block"
    assert (await node.post(f"{NOTIFICATIONS}/confirm", {"code": old_code}, token)).status == 422

    headers = {"Authorization": f"Bearer {token}", "Idempotency-Key": "one-press"}
    for _ in range(2):
        assert (await node.client.post(f"{NOTIFICATIONS}/code", headers=headers)).ok
    assert node.replica.state.notifications.settings[id_by_login(node, "ida")].asked == 1
    await confirm_idas_address(node, token, IDA)
    assert (await reset_goes_to(node, IDA), await bell_causes(node, token)) == ("ida", [])


async def test_code_cannot_be_requested_without_an_address(node):
    assert (await node.post(f"{NOTIFICATIONS}/code", {}, await node.user("bob"))).status == 404


@pytest.mark.parametrize("language", ["en", "ru"])
def test_erasure_warning_without_a_login_is_a_whole_sentence(language):
    mail = lapsing(language, "")
    assert ("  " in mail.opening, mail.page) == (False, None)


@pytest.mark.slow
@pytest.mark.parametrize("hold", [False, True])
@pytest.mark.parametrize("sync", [False, True])
async def test_refused_file_raises_a_doubt_that_the_corrected_file_ends(node, sync, hold):
    await sync_with_hold(node, f"Ida Falk,{IDA}")
    token = await accept_invitation(node, "ida")
    terms = {"sync": sync, "hold": False}
    assert (await sync_with_hold(node, f"Max Horn,{IDA}", dry=True, **terms))["emails_paused"] == 1
    assert await bell_causes(node, token) == []
    assert (await sync_with_hold(node, f"Max Horn,{IDA}", **terms))["lines"]
    assert (await reset_goes_to(node, IDA), await bell_causes(node, token)) == (None, ["doubt"])
    await sync_with_hold(node, f"Ida Falk,{IDA}", f"Max Horn,{MAX}", sync=sync, hold=hold)
    assert (await reset_goes_to(node, IDA), await bell_causes(node, token)) == ("ida", [])


async def test_new_code_clears_a_doubt_although_the_row_still_waits(node):
    await sync_with_hold(node, f"Ida Falk,{IDA}")
    token = await accept_invitation(node, "ida")
    old_code = present_code(node, "ida", IDA)
    await sync_with_hold(node, f"Max Horn,{IDA}")
    assert (await node.post(f"{NOTIFICATIONS}/confirm", {"code": old_code}, token)).status == 422
    await confirm_idas_address(node, token, IDA)
    view = await sync_with_hold(node, f"Max Horn,{IDA}")
    assert (len(view["held"]), view["emails_paused"], await reset_goes_to(node, IDA)) == (1, 0, "ida")


async def test_answer_that_gives_away_a_chosen_address_pauses_it_beyond_the_next_list(node):
    await register_outside_the_list(node)
    await import_with_answers(node, HEAD + staff_row(2, "Max Horn", IDA), "new")
    await sync_list(node, staff_row(2, "Max Horn", MAX))
    assert (node.replica.state.held_rows.by_key, await reset_goes_to(node, IDA)) == ({}, None)


@pytest.mark.slow
async def test_unchanged_cell_gives_a_returner_back_the_address_that_a_successor_had(node):
    await sync_list(node, staff_row())
    await accept_invitation(node, "ida")
    await sync_list(node)
    successor = staff_row(2, "Max Horn", IDA)
    (question,) = (await sync_list(node, successor))["held"]
    await sync_list(node, successor, answers={question["question"]: "new"})
    await accept_invitation(node, "ida2")
    await sync_list(node)
    for login in ("ida", "ida2"):
        await administer(node, login, "unblock")
    await sync_list(node, staff_row())
    assert node.replica.state.user_by_address(IDA).login == "ida"
    assert (await advice_for(node, IDA))[0] == IDA


async def sync_addresses(node, *numbers, **terms):
    table = "Email\n" + "".join(f"person{number}@example.com\n" for number in numbers)
    return await import_table(node, "people", table, sync=True, **terms)


@pytest.mark.parametrize(("choice", "added", "blocked"), [("same", 0, 0), ("new", 2, 2)])
async def test_rows_with_only_an_address_wait_for_one_answer(node, choice, added, blocked):
    await sync_addresses(node, *range(12))
    await sync_addresses(node, *range(10))
    view = await sync_addresses(node, *range(13))
    assert (people_counts(view)[0], view["skipped_by_reason"]) == (1, {"held": 2})
    assert (line_codes(view["held"]), len(blocked_logins(node))) == (["ambiguous-returner"], 2)
    view = await sync_addresses(node, *range(13), answers={view["held"][0]["question"]: choice})
    assert (people_counts(view)[0], view["held"], len(blocked_logins(node))) == (added, [], blocked)
    assert (await sync_addresses(node, *range(13)))["held"] == []


async def test_answer_about_returners_is_not_saved_and_lifts_no_later_block(node, tmp_path):
    await sync_addresses(node, *range(11))
    await sync_addresses(node, *range(10))
    answers = {(await sync_addresses(node, *range(11)))["held"][0]["question"]: "same"}
    with_saved_answers(ReadOptions(answers=answers | {"kind": "rooms"}), tmp_path / "answers.json")
    assert json.loads((tmp_path / "answers.json").read_text()) == {"kind": "rooms"}
    await sync_addresses(node, *range(11), answers=answers)
    node.replica.advance(60)
    await sync_addresses(node, *range(10))
    assert (await sync_addresses(node, *range(11), answers=answers))["held"]


@pytest.mark.system
async def test_mistaken_block_of_300_people_is_counted_and_one_request_invites_them_again(node):
    await open_mail_sink(node)
    everybody, few = staff_table(*range(310)).encode(), staff_table(*range(10)).encode()
    node.importer = await node.admin()
    async with Client(str(node.client.make_url("")), token=node.importer) as client:
        terms = {"sync": True, "atomic": False}
        await client.import_table("people", everybody, **terms)
        assert (await client.import_table("people", few, dry_run=True, **terms)).emails_paused == 300
        await client.import_table("people", few, options=ReadOptions(answers={"block-300": "block"}), **terms)
        assert (await client.import_table("people", everybody, **terms)).emails_paused == 300
        for again in (False, True):
            skipped = []
            invited = await client.people.invite_people(again=again, on_skipped=skipped.extend)
            assert (len(invited), len(skipped)) == (10, 300)
    assert "deskraft invitation send -- person10 person11" in report([], skipped, None)[-1]
    view = await invite(node, user_ids=[person.user_id for person in skipped])
    assert ([item["mailed"] for item in view["items"]], (await invite(node))["skipped"]) == ([True] * 300, [])


async def test_new_mail_domain_pauses_those_who_have_joined_and_leaves_the_others_to_be_invited(node):
    await sync_list(node, staff_row(), staff_row(2, "Max Horn", MAX))
    token = await accept_invitation(node, "ida")
    moved = staff_row(address=NEW_ADDRESS), staff_row(2, "Max Horn", "max@example.net")
    assert (await sync_list(node, *moved, dry=True))["emails_paused"] == 1
    await sync_list(node, *moved)
    view = await invite(node)
    assert ([item["email"] for item in view["items"]], view["skipped"]) == (["max@example.net"], [])
    assert await bell_causes(node, token) == ["list"]
    await confirm_idas_address(node, token, NEW_ADDRESS)
    assert not is_paused(node.replica.state, id_by_login(node, "ida"))


async def test_invitations_name_the_people_whose_address_is_in_doubt(node):
    await sync_with_hold(node, f"Ida Falk,{IDA}")
    await sync_with_hold(node, f"Max Horn,{IDA}")
    for body in ({}, {"user_ids": [id_by_login(node, "ida")]}):
        skipped = (await invite(node, **body))["skipped"]
        assert [(person["login"], person["reason"]) for person in skipped] == [("ida", "doubt")]
