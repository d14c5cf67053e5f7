"""An address is paused at each sign that its mailbox may have changed hands, from rules version 11 on."""

import pytest
from msgspec.structs import replace

from deskraft.statemachine.accounts import address_review, addresses
from deskraft.statemachine.accounts.deletion.model import AccountLapsing, DeleteAccount
from deskraft.statemachine.accounts.password_recovery.model import AskReset, FinishReset
from deskraft.statemachine.accounts.personal_invitations.model import InvitePeople, PersonalLink
from deskraft.statemachine.accounts.registration.model import Invite, RegisterUser
from deskraft.statemachine.accounts.sessions.model import OpenSession
from deskraft.statemachine.accounts.sso.model import AnswerApplicant, Claims, ProviderLogIn
from deskraft.statemachine.accounts.sso_settings.model import PutProvider
from deskraft.statemachine.accounts.users.model import Listing, PasswordChanged, SetBlocked
from deskraft.statemachine.delivery.notifications.model import (
    USUAL_KINDS,
    ConfirmAddress,
    EmailsPaused,
    RequestCode,
    SetNotifications,
)
from deskraft.statemachine.delivery.notifications.rules import addressee, meeting_settings
from deskraft.statemachine.imports.model import HeldRow, HeldRows, ImportPeople, NewPerson
from deskraft.statemachine.limits import ENTRY_WORK
from deskraft.statemachine.store.tables import ApplyContext
from scripts.tools.model.builders import DAY_MS, HOUR_MS
from scripts.tools.model.snapshot_roundtrip import differences
from tests.statemachine.support.account_model import PROVIDER, Life
from tests.statemachine.support.worlds import drain, upgraded

OLD, NEW = "ada@corp.example", "lovelace@corp.example"
before_and_after = pytest.mark.parametrize("version", [10, 11])


def with_ada(version=11, *, has_joined=True):
    life = Life(version)
    assert life.lists("ada", OLD).ok
    assert not has_joined or life.reset("ada").ok
    return life


def settings_of(life, user_id="ada"):
    return life.world.state.notifications.settings[user_id]


def is_trusted(life, user_id="ada"):
    return addresses.identifies_at_sign_on(life.world.state, user_id)


def mailed_to(life, event):
    state = life.world.state
    settings = addressee(state, (state.index + 1, 0), event)
    return settings and settings.address


def gets_booking_emails(life, user_id="ada"):
    return meeting_settings(life.world.state, user_id, "cancelled") is not None


def announced_causes(life):
    events = (event for _, _, event in life.world.state.feed.after((0, 0), 10_000))
    return [event.cause for event in events if isinstance(event, EmailsPaused)]


def block_and_unblock(life, user_id="ada"):
    for blocked in (True, False):
        life.world.now_ms += HOUR_MS
        assert life.do(SetBlocked(user_id, blocked)).ok
    life.world.now_ms += HOUR_MS


def confirm(life, user_id, address):
    assert life.do(SetNotifications(address, "en", ("cancelled",), 0), user_id).ok
    return life.do(ConfirmAddress(address), user_id).code


def sign_on(life, subject, address, *, marked=True, unverified=(), groups=()):
    claims = Claims(
        PROVIDER.id, PROVIDER.issuer, subject, "", subject, subject, address, groups,
        marked_verified=marked, unverified_addresses=unverified,
    )  # fmt: skip
    new_id = life.new_id() if subject in life.world.state.accounts.users else subject
    return life.world.do(ProviderLogIn(life.new_id(), claims, new_id, life.new_id(), HOUR_MS)).code


def with_signed_on_ada(version=11):
    life = Life(version)
    assert life.sign_on(OLD, "ada", marked=True).ok
    return life


def hold(life, *rows):
    assert life.do(ImportPeople((), held=HeldRows(rows))).ok


@before_and_after
def test_unblocking_gives_back_no_trust_from_rules_version_11(version):
    life = with_ada(version)
    block_and_unblock(life)
    is_old = version == 10
    assert (life.reset("ada").ok, gets_booking_emails(life)) == (is_old, is_old)
    assert mailed_to(life, PasswordChanged("ada", 0)) == (OLD if is_old else None)
    assert mailed_to(life, AccountLapsing("ada", 0)) == OLD
    assert life.world.state.user_by_address(OLD).id == "ada"
    assert announced_causes(life) == ([] if is_old else ["block"])


def test_requested_code_ends_the_pause_and_keeps_an_empty_choice_and_muting():
    life = with_ada()
    assert life.do(SetNotifications("", "ru", (), 0), "ada").ok
    block_and_unblock(life)
    outcome = life.do(RequestCode(""), "ada")
    state = life.world.state
    ((index, position, event),) = state.feed.after((outcome.index, -1), 1)
    assert addressee(state, (index, position), event).address == OLD
    assert life.do(ConfirmAddress(OLD), "ada").ok
    assert (settings_of(life).kinds, settings_of(life).muted, life.reset("ada").ok) == ((), True, True)


def test_code_is_requested_only_for_an_address_that_awaits_proof():
    life = with_ada()
    assert life.do(RequestCode(""), "ann").code == "address-changed"
    assert life.do(RequestCode("n" * 1000), "ada").code == "malformed"
    assert (life.do(RequestCode(""), "ada").ok, settings_of(life).asked) == (True, 0)
    block_and_unblock(life)
    assert {life.do(RequestCode(""), "ada").ok for _ in range(12)} == {True, False}


@before_and_after
@pytest.mark.parametrize("leave", [SetBlocked("ada", True), DeleteAccount("ada")])
def test_spare_invitation_ends_with_its_recipients_access_from_rules_version_11(version, leave):
    life = with_ada(version)
    spare = life.secret()
    assert life.do(Invite("spare", spare, "admin", (), 1, DAY_MS, OLD.upper(), "en")).ok
    assert life.do(leave).ok
    assert life.world.do(RegisterUser("axel", "axel", "axel", "hash", invitation=spare)).ok == (version == 10)


@pytest.mark.parametrize("later", [SetBlocked("ada", False), DeleteAccount("ada")])
def test_invitation_to_the_next_owner_of_a_leavers_mailbox_stays(later):
    life = with_ada()
    assert life.do(SetBlocked("ada", True)).ok
    secret = life.secret()
    assert life.do(Invite("next", secret, "user", (), 1, DAY_MS, OLD, "en")).ok
    assert life.do(later).ok
    assert life.world.do(RegisterUser("axel", "axel", "axel", "hash", invitation=secret)).ok
    assert life.world.state.user_by_address(OLD).id == "axel"


@before_and_after
@pytest.mark.parametrize("has_joined", [False, True])
def test_old_list_gives_back_no_trust_from_rules_version_11(version, has_joined):
    life = with_ada(version, has_joined=has_joined)
    for address in (NEW, OLD):
        assert life.lists("ada", address).ok
    assert (gets_booking_emails(life), life.reset("ada").ok) == (version == 10,) * 2


def test_list_gives_a_returner_no_trust_in_the_address_that_she_had_deleted():
    life = with_ada()
    assert life.do(SetNotifications("", "en", (), 0, forget=True), "ada").ok
    assert life.do(SetBlocked("ada", True)).ok
    assert life.lists("ada", OLD).ok
    assert (settings_of(life).address, addresses.is_paused(life.world.state, "ada")) == (OLD, True)


@pytest.mark.parametrize("is_named", [False, True])
def test_paused_unused_account_is_invited_only_by_name(is_named):
    life = with_ada(has_joined=False)
    block_and_unblock(life)
    links = (PersonalLink("ada", life.secret()),)
    outcome = life.do(InvitePeople("batch", links, DAY_MS, True, "en", is_named=is_named))
    assert (outcome.result is not None) == is_named


@before_and_after
def test_proof_by_an_account_with_another_address_takes_the_address_from_rules_version_11(version):
    life = with_ada(version)
    assert confirm(life, "ann", OLD) == "email-taken"
    assert confirm(life, "bob", NEW) == "ok"
    assert confirm(life, "bob", OLD) == ("email-taken" if version == 10 else "ok")
    assert (life.reset("ada").ok, announced_causes(life)) == (
        (True, []) if version == 10 else (False, ["other-account"])
    )


@before_and_after
def test_doubt_stops_booking_emails_until_it_ends_from_rules_version_11(version):
    life = with_ada(version)
    hold(life, HeldRow("row", "question", 2, OLD, doubted_ids=("ada",)))
    assert (gets_booking_emails(life), is_trusted(life)) == (version == 10, False)
    hold(life)
    assert (gets_booking_emails(life), is_trusted(life)) == (True, True)


@pytest.mark.parametrize("passed_on_ids", [(), ("ada",)])
def test_new_code_outlasts_a_repeated_row_but_not_another_one(passed_on_ids):
    life = with_ada()
    row = HeldRow("row", "question", 2, OLD, doubted_ids=("ada",), passed_on_ids=passed_on_ids)
    hold(life, row)
    assert confirm(life, "ada", OLD) == "ok"
    hold(life, replace(row, line=3))
    assert life.reset("ada").ok
    hold(life, row, replace(row, key="other"))
    assert not life.reset("ada").ok
    hold(life)
    assert is_trusted(life) == (not passed_on_ids)


def test_row_that_passes_on_an_address_without_doubting_it_is_malformed():
    row = HeldRow("row", "question", 2, OLD, passed_on_ids=("ada",))
    assert with_ada().do(ImportPeople((), held=HeldRows((row,)))).code == "malformed"


@pytest.mark.parametrize(("linked_under", "version"), [(10, 10), (10, 11), (11, 11)])
def test_providers_verified_new_address_replaces_the_old_one_from_rules_version_11(linked_under, version):
    life = with_signed_on_ada(linked_under)
    upgraded(life.world, version)
    assert sign_on(life, "ada", NEW) == "ok"
    assert (settings_of(life).address, is_trusted(life)) == (OLD if version == 10 else NEW, True)


@pytest.mark.parametrize(
    ("address", "terms"), [(NEW, {"marked": False}), ("", {"marked": False, "unverified": (NEW,)})]
)
def test_providers_unmarked_new_address_only_pauses_the_old_one(address, terms):
    life = with_signed_on_ada()
    assert sign_on(life, "ada", address, **terms) == "ok"
    assert (is_trusted(life), settings_of(life).next_address) == (False, address)
    assert sign_on(life, "ada", NEW) == "ok"
    assert is_trusted(life) == bool(address)


def test_address_that_the_provider_moves_between_two_accounts_is_trusted_in_neither():
    life = with_signed_on_ada()
    assert sign_on(life, "ben", NEW) == sign_on(life, "ben", OLD) == "ok"
    assert (is_trusted(life), is_trusted(life, "ben"), settings_of(life).address) == (False, False, OLD)


def test_sign_on_leaves_an_address_that_the_user_chose():
    life = with_signed_on_ada()
    assert confirm(life, "ada", "private@home.example") == "ok"
    assert sign_on(life, "ada", NEW) == "ok"
    assert (settings_of(life).address, is_trusted(life)) == ("private@home.example", True)


@before_and_after
def test_another_subject_with_the_address_pauses_it_from_rules_version_11(version):
    life = with_signed_on_ada(version)
    assert sign_on(life, "axel", OLD) == "sso-approval-needed"
    assert is_trusted(life) == (version == 10)


@before_and_after
def test_applicant_who_is_approved_as_another_person_takes_the_address_from_rules_version_11(version):
    life = with_ada(version)
    assert life.sign_on(OLD, "axel", marked=True).code == "sso-approval-needed"
    assert is_trusted(life)
    assert life.do(AnswerApplicant("axel", approved=True, login="axel", login_key="axel", existing=False)).ok
    assert (is_trusted(life), is_trusted(life, "axel")) == (version == 10, version == 11)


@pytest.mark.parametrize("marked", [False, True])
def test_only_a_verified_sign_on_ends_the_pause_of_a_deactivation(marked):
    life = with_signed_on_ada()
    assert life.do(PutProvider(replace(PROVIDER, required_group="staff"))).ok
    assert sign_on(life, "ada", OLD) == "sso-not-allowed"
    assert sign_on(life, "ada", OLD, marked=marked, groups=("staff",)) == "ok"
    assert is_trusted(life) == marked


@before_and_after
def test_new_accounts_start_with_the_usual_topics_from_rules_version_11(version):
    life = with_signed_on_ada(version)
    assert life.register(NEW, "ben").ok
    assert {settings_of(life, user_id).kinds for user_id in ("ada", "ben")} == {
        () if version == 10 else USUAL_KINDS
    }


# --- the step into version 11 ---


def upgrade(life):
    drain(upgraded(life.world))
    assert (life.world.state.notifications.reviews, differences(life.world.state)) == ([], [])


def test_upgrade_turns_topics_on_for_those_who_never_chose_and_mails_no_earlier_event():
    life = with_signed_on_ada(10)
    for user_id, addresses_saved in (("ben", ["ben@corp.example"]), ("cy", ["", "cy@corp.example"])):
        assert life.register(f"{user_id}@corp.example", user_id).ok
        for address in addresses_saved:
            assert life.do(SetNotifications(address, "en", (), 0), user_id).ok
    state = life.world.state
    earlier = (state.index, 0)
    upgrade(life)
    assert [settings_of(life, user_id).kinds for user_id in ("ada", "ben", "cy")] == [USUAL_KINDS, (), ()]
    assert addressee(state, earlier, PasswordChanged("ada", 0)) is None
    assert mailed_to(life, PasswordChanged("ada", 0)) == OLD


def test_upgrade_pauses_a_leaver_and_ends_only_the_invitation_from_before_the_block():
    life = with_ada(10)
    for name in ("spare", "next"):
        assert life.do(Invite(name, life.secret(), "admin", (), 1, DAY_MS, OLD, "en")).ok
        assert life.do(SetBlocked("ada", True)).ok
        life.world.now_ms += HOUR_MS
    upgrade(life)
    assert (settings_of(life).pause, list(life.world.state.registration.invitations)) == ("block", ["next"])


def test_upgrade_pauses_a_replaced_address_and_asks_for_a_new_code_in_a_doubt():
    life = with_ada(10)
    assert life.lists("ada", NEW).ok
    assert confirm(life, "bob", "bob@corp.example") == "ok"
    hold(life, HeldRow("row", "question", 2, "", doubted_ids=("bob",)))
    upgrade(life)
    assert (sorted(announced_causes(life)), settings_of(life, "bob").code_epoch) == (["doubt", "list"], 1)


@pytest.mark.parametrize("is_audited", [False, True])
@pytest.mark.parametrize("proof", ["none", "code", "first password", "first sign-on"])
def test_upgrade_pauses_a_returner_who_has_confirmed_no_address_since(proof, is_audited):
    life = with_ada(10, has_joined=not proof.startswith("first"))
    life.world.now_ms += HOUR_MS
    assert life.do(
        ImportPeople((NewPerson("ada", "ada", "ada", blocked=True, listing=Listing(address=OLD)),))
    ).ok
    life.world.now_ms += HOUR_MS
    assert life.do(SetBlocked("ada", False)).ok
    life.world.now_ms += HOUR_MS
    while not is_audited and len(life.world.state.audit):
        life.world.state.audit.evict_one()
    if proof == "code":
        assert confirm(life, "ada", NEW) == "ok"
    elif proof == "first password":
        assert life.reset("ada").ok
    elif proof == "first sign-on":
        assert life.sign_on(OLD, "subject", marked=True).ok
    else:
        assert life.do(SetNotifications(OLD, "en", ("moved",), 0), "ada").ok
    upgraded(life.world)
    drain(life.world)
    assert is_trusted(life) == (proof != "none")


@pytest.mark.parametrize("returns_first", [False, True])
def test_upgrade_pauses_the_listed_address_that_a_leaver_has_lost_to_a_successor(returns_first):
    life = with_ada(10, has_joined=False)
    assert life.do(SetBlocked("ada", True)).ok
    assert life.lists("axel", OLD).ok
    assert life.do(DeleteAccount("axel")).ok
    assert life.do(SetBlocked("ada", not returns_first)).ok
    upgrade(life)
    assert life.do(SetBlocked("ada", False)).ok
    assert life.lists("ada", OLD).ok
    assert (settings_of(life).address, life.reset("ada").ok) == (OLD, False)


@pytest.mark.slow
def test_upgrade_of_many_accounts_continues_in_parts_within_the_work_budget():
    life = Life(10)
    user_ids = [f"user{number}" for number in range(400)]
    people = (NewPerson(name, name, name, address=f"{name}@corp.example") for name in user_ids)
    assert life.do(ImportPeople(tuple(people))).ok
    for user_id in user_ids[::2]:
        assert life.reset(user_id).ok
        block_and_unblock(life, user_id)
    state = upgraded(life.world, 11).state
    assert state.notifications.reviews
    assert differences(state) == []
    while state.notifications.reviews:
        context = ApplyContext(state.index, state.now_ms)
        address_review.review_next(state, context, "")
        assert context.work < ENTRY_WORK // 2
    assert [addresses.is_paused(state, user_id) for user_id in user_ids] == [True, False] * 200


def large_office():
    """Return an office of rules version 10 whose step into version 11 takes several entries."""
    life = Life(10)
    for first in range(0, 3000, 500):
        names = (f"user{number}" for number in range(first, first + 500))
        people = (NewPerson(name, name, name, address=f"{name}@corp.example") for name in names)
        assert life.do(ImportPeople(tuple(people))).ok
    return life


@pytest.mark.slow
def test_import_waits_for_the_upgrades_step():
    world = large_office().world
    password_hash = world.state.accounts.users["root"].password_hash
    assert world.do(OpenSession("before", "root", password_hash, "", HOUR_MS)).ok
    ada = ImportPeople((NewPerson("ada", "ada", "ada", address=OLD),))
    upgraded(world, 11)
    assert world.do(ada, scope="root", session="before").code == "busy"
    drain(world)
    assert world.do(ada, scope="root", session="before").ok


@pytest.mark.slow
def test_reset_link_of_a_returner_waits_for_the_upgrades_step_and_then_fails():
    life = large_office()
    assert life.lists("ada", OLD).ok
    assert life.reset("ada").ok
    assert life.do(
        ImportPeople((NewPerson("ada", "ada", "ada", blocked=True, listing=Listing(address=OLD)),))
    ).ok
    life.world.now_ms += HOUR_MS
    assert life.do(SetBlocked("ada", False)).ok
    world, secret = life.world, life.secret()
    while len(world.state.audit):
        world.state.audit.evict_one()
    assert world.do(AskReset("reset", secret, "ada", "")).ok
    upgraded(world, 12)
    log_in = OpenSession("during", "ada", "hash", "", HOUR_MS)
    outcomes = world.batch(world.envelope(FinishReset(secret, "new hash")), world.envelope(log_in))
    assert [outcome.code for outcome in outcomes] == ["busy", "ok"]
    drain(world)
    assert world.do(FinishReset(secret, "hash")).code == "reset-ended"
