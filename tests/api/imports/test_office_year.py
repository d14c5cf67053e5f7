"""Runs the model of an office under nightly `sync`, and proves by planted bugs that the model notices what it should."""

from functools import partial

import pytest
from msgspec.structs import replace

from deskraft.api.imports.people import held_rows, matching, people, person_changes
from deskraft.api.imports.people.last_days import LastDays
from deskraft.api.imports.reader import columns, opening
from deskraft.statemachine import gates
from deskraft.statemachine.accounts import addresses
from deskraft.statemachine.accounts.password_recovery import advice
from scripts.tools.model.snapshot_roundtrip import differences
from scripts.tools.seeds import seed_of_run
from tests.api.support.office_mailboxes import office_with_mailboxes
from tests.api.support.office_stayers import OfficeWithStayers
from tests.api.support.office_year import SyncedOffice

WEEKS = 52
TWO_RETURNERS_SEED = 257166662
nightly = partial(pytest.param, marks=pytest.mark.nightly)
with_and_without_ids = pytest.mark.parametrize("has_ids", [True, False])


@pytest.mark.system
@pytest.mark.parametrize(
    ("has_ids", "answers_every"), [(True, 1), (False, 5), nightly(True, 5), nightly(False, 1)]
)
async def test_year_of_weekly_lists_keeps_everybody_in_their_own_account(node, has_ids, answers_every):
    office = SyncedOffice(node, seed=1, has_ids=has_ids, answers_every=answers_every)
    await office.run(WEEKS, days_between=7)
    assert bool(office.held_rows) == (answers_every > 1)
    assert office.old_sheets
    assert differences(node.replica.state) == []


@pytest.mark.nightly
@with_and_without_ids
@pytest.mark.parametrize("answers_every", [1, 14])
@pytest.mark.timeout(900)
async def test_year_of_nightly_lists_keeps_everybody_in_their_own_account(node, has_ids, answers_every):
    await SyncedOffice(node, seed_of_run(), has_ids=has_ids, answers_every=answers_every).run(365)
    assert differences(node.replica.state) == []


@pytest.mark.nightly
@with_and_without_ids
@pytest.mark.timeout(900)
async def test_year_in_which_two_returners_have_had_one_mailbox_keeps_them_apart(node, has_ids):
    await SyncedOffice(node, TWO_RETURNERS_SEED, has_ids=has_ids, answers_every=14).run(365)


@pytest.mark.nightly
@with_and_without_ids
@pytest.mark.timeout(900)
async def test_year_with_two_returners_fails_if_no_address_is_paused(node, monkeypatch, has_ids):
    monkeypatch.setattr(gates, "ADDRESS_PAUSED", 99)
    with pytest.raises(AssertionError, match=r"a link let|locked out in silence"):
        await SyncedOffice(node, TWO_RETURNERS_SEED, has_ids=has_ids, answers_every=14).run(365)


@pytest.mark.system
async def test_two_months_of_nightly_lists_take_nothing_from_those_who_stay(node):
    await OfficeWithStayers(node, seed=1).run(60)
    assert differences(node.replica.state) == []


@pytest.mark.nightly
@pytest.mark.timeout(900)
async def test_year_of_nightly_lists_takes_nothing_from_those_who_stay(node):
    await OfficeWithStayers(node, seed_of_run()).run(365)
    assert differences(node.replica.state) == []


@pytest.mark.nightly
@pytest.mark.parametrize(
    ("target", "planted", "complaint"),
    [
        ("api.imports.people.last_days._is_only_missing", lambda *_: False, "lost a booking"),
        ("api.imports.people.last_days.LastDays.of_missing", LastDays.ending, "lost a booking"),
        ("statemachine.gates.LISTED_DAY_BLOCKS_LATER", 99, "before the morning's list"),
        ("statemachine.gates.LEAVER_REGAINS_STAFF_ROLE", 99, "lost the staff role"),
    ],
)
async def test_model_notices_planted_loss_of_somebody_who_stays(
    node, monkeypatch, target, planted, complaint
):
    monkeypatch.setattr(f"deskraft.{target}", planted)
    with pytest.raises(AssertionError, match=complaint):
        await OfficeWithStayers(node, seed=1).run(60)


def replaced_address_stays_trusted(patch):
    patch.setattr(gates, "ADDRESS_PAUSED", 99)
    patch.setattr(addresses, "is_released", lambda *_: False)
    patch.setattr("deskraft.api.accounts.password_recovery.is_released", lambda *_: False)


def address_is_never_taken(patch):
    patch.setattr("deskraft.api.imports.people.person_changes.Changes._is_taken_from", lambda *_: False)


def other_employee_id_is_no_contradiction(patch):
    agrees = matching.Matcher._agrees
    patch.setattr(
        matching.Matcher,
        "_agrees",
        lambda self, user, identity: (
            agrees(self, user, identity) or agrees(self, user, identity._replace(employee_id=""))
        ),
    )


def similar_heading_says_who_has_left(patch):
    patch.setattr(columns, "_known_leaving_field", lambda _, key: columns._likely_leaving_field(key, ()))


def cut_file_is_imported(patch):
    patch.setattr(opening, "check_last_row", lambda *_: None)


def id_reopens_account_under_another_name(patch):
    patch.setattr(matching.Matcher, "_is_leaver_of_other_name", lambda *_: False)


def block_suspends_nothing(patch):
    patch.setattr(gates, "LIST_BLOCK_SUSPENDS", 99)


@pytest.mark.system
@pytest.mark.parametrize(
    ("plant", "seed", "complaint"),
    [
        (replaced_address_stays_trusted, 1, "a link let"),
        nightly(address_is_never_taken, 1, "is out of date"),
        (other_employee_id_is_no_contradiction, 1, "share an account"),
        nightly(similar_heading_says_who_has_left, 1, "is blocked|has no account"),
        nightly(cut_file_is_imported, 1, "a cut file was imported"),
        nightly(id_reopens_account_under_another_name, 1, "share an account"),
        nightly(block_suspends_nothing, 2, "lost the front desk|wrong role"),
    ],
)
async def test_model_notices_planted_bug(node, monkeypatch, plant, seed, complaint):
    plant(monkeypatch)
    with pytest.raises(AssertionError, match=complaint):
        await SyncedOffice(node, seed).run(WEEKS, days_between=7)


def changed_name_is_no_question(patch):
    patch.setattr(matching.Matcher, "_is_name_changed", lambda *_: False)


def marriage_is_no_question(patch):
    patch.setattr(matching.Matcher, "_missing_beside_new_row", lambda *_: ())


def no_address_is_in_doubt(patch):
    patch.setattr(addresses, "is_in_doubt", lambda *_: False)


def old_sheet_ends_doubts(patch):
    async def without_doubts(_holding, earlier, _people):
        return {row.key: replace(row, doubted_ids=()) for row in earlier}

    patch.setattr(held_rows.Holding, "_with_next_holders", without_doubts)


def no_row_is_held(patch):
    patch.setattr(people, "concerns_whole_file", lambda *_: True)


def nobody_is_missing_while_a_row_waits(patch):
    plans = person_changes.Changes.plans
    patch.setattr(
        person_changes.Changes,
        "plans",
        lambda self, table, ids: plans(self, table, [] if self._state.held_rows.by_key else ids),
    )


def no_advice_is_sent(patch):
    patch.setattr(advice, "recipient", lambda *_: "")


@pytest.mark.system
@pytest.mark.parametrize(
    ("plant", "complaint"),
    [
        (changed_name_is_no_question, "share an account|second account|no answer releases"),
        nightly(marriage_is_no_question, "second account|waits and is blocked"),
        (no_address_is_in_doubt, "a link let"),
        nightly(old_sheet_ends_doubts, "a link let"),
        nightly(no_row_is_held, "one row stopped the list"),
        nightly(nobody_is_missing_while_a_row_waits, "has left and is not blocked"),
        nightly(no_advice_is_sent, "locked out in silence"),
    ],
)
async def test_model_without_ids_and_with_open_questions_notices_planted_bug(
    node, monkeypatch, plant, complaint
):
    plant(monkeypatch)
    with pytest.raises(AssertionError, match=complaint):
        await SyncedOffice(node, seed=1, has_ids=False, answers_every=5).run(WEEKS, days_between=7)


@pytest.mark.system
@pytest.mark.parametrize(("seed", "has_ids"), [(1, True), nightly(2, False)])
async def test_year_with_providers_and_shared_mailboxes_mails_only_true_readers(node, seed, has_ids):
    async with office_with_mailboxes(node, seed, has_ids=has_ids) as office:
        await office.run(WEEKS, days_between=7)
    assert differences(node.replica.state) == []


@pytest.mark.system
@pytest.mark.parametrize(
    ("gate", "complaint"),
    [
        ("LISTED_ADDRESS_HAS_ACCOUNT", "second account"),
        nightly("SIGN_ON_RESTORES_NO_ADDRESS", "a wrong reader"),
        nightly("ADDRESS_TAKEN_BACK", "cannot get the emails back"),
        nightly("OPT_OUT_SPARES_LISTED", "cannot get the emails back"),
    ],
)
async def test_model_of_mailboxes_notices_the_earlier_rule(node, monkeypatch, gate, complaint):
    monkeypatch.setattr(gates, gate, 99)
    async with office_with_mailboxes(node, seed=1) as office:
        with pytest.raises(AssertionError, match=complaint):
            await office.run(WEEKS, days_between=7)
