"""From rules version 12 on, an address goes back only to its reader, and a listed one makes no second
account.
"""

import pytest

from deskraft.statemachine.accounts import addresses
from deskraft.statemachine.accounts.personal_invitations.model import (
    AcceptInvitation,
    InvitePeople,
    PersonalLink,
)
from deskraft.statemachine.accounts.registration.model import (
    AskToRegister,
    Invite,
    RegisterUser,
    RegistrationRule,
    SetRegistration,
)
from deskraft.statemachine.accounts.sso.model import AnswerApplicant, Claims, ProviderLogIn
from deskraft.statemachine.accounts.users.model import SetBlocked
from deskraft.statemachine.delivery.address_consent.model import DeclineAddress
from deskraft.statemachine.delivery.address_consent.rules import mailbox_of
from deskraft.statemachine.delivery.notifications.model import ConfirmAddress, SetNotifications
from deskraft.statemachine.imports.model import HeldRow, HeldRows, ImportPeople
from scripts.tools.model.builders import DAY_MS, HOUR_MS
from scripts.tools.model.snapshot_roundtrip import differences
from tests.statemachine.support.account_model import ADDRESSES, PROVIDER, Life
from tests.statemachine.support.worlds import upgraded

OLD, NEW = ADDRESSES
OTHER = "other@corp.example"
before_and_after = pytest.mark.parametrize("version", [11, 12])


def with_ada(version=12):
    life = Life(version)
    assert life.lists("ada", OLD).ok and life.reset("ada").ok
    return life


def with_linked_ada(version=12):
    life = with_ada(version)
    assert life.sign_on(OLD, "s-ada", marked=True).code == "sso-approval-needed"
    assert life.do(AnswerApplicant("s-ada", approved=True, login="ada", login_key="ada", existing=True)).ok
    return life


def sign_on(life, address, **more):
    claims = Claims(
        PROVIDER.id, PROVIDER.issuer, "s-ada", "", "ada", "ada", address, (),
        marked_verified=bool(address), **more,
    )  # fmt: skip
    assert life.world.do(ProviderLogIn(life.new_id(), claims, life.new_id(), life.new_id(), HOUR_MS)).ok


def mailed_at(life, user_id="ada"):
    state = life.world.state
    is_mailed = addresses.gets_security_notices(state, user_id)
    return state.notifications.settings[user_id].address if is_mailed else None


def prove(life, user_id, address):
    life.world.now_ms += DAY_MS
    outcome = life.do(SetNotifications(address, "en", (), 0), user_id)
    return life.do(ConfirmAddress(address), user_id).code if outcome.ok else outcome.code


def invite(life, address, **more):
    secret = life.secret()
    return secret, life.do(Invite(life.new_id(), secret, "user", (), 1, DAY_MS, address, "en", **more)).code


def register(life, secret, login="again"):
    return life.world.do(RegisterUser(login, login, login, "hash", invitation=secret)).code


# --- a sign-on ---


def list_replaces(life):
    assert life.lists("ada", NEW).ok


def provider_passes_on(life):
    assert life.sign_on(OLD, "axel", marked=True).code == "sso-approval-needed"


@before_and_after
@pytest.mark.parametrize("sign", [list_replaces, provider_passes_on])
@pytest.mark.parametrize("is_blocked_since", [False, True])
def test_only_a_code_gives_back_an_address_that_was_passed_on(version, sign, is_blocked_since):
    life = with_linked_ada(version)
    sign(life)
    for blocked in (True, False) if is_blocked_since else ():
        assert life.do(SetBlocked("ada", blocked)).ok
    sign_on(life, OLD)
    assert mailed_at(life) == (OLD if version == 11 else None)
    assert (prove(life, "ada", OLD), mailed_at(life)) == ("ok", OLD)
    assert differences(life.world.state) == []


@pytest.mark.parametrize("sign", [list_replaces, provider_passes_on])
def test_sign_on_does_not_undo_a_pause_of_rules_version_11(sign):
    life = with_linked_ada(11)
    sign(life)
    upgraded(life.world)
    sign_on(life, OLD)
    assert mailed_at(life) is None


@before_and_after
def test_provider_cannot_go_back_to_an_address_that_a_list_replaced(version):
    life = with_linked_ada(version)
    list_replaces(life)
    sign_on(life, NEW)
    assert mailed_at(life) == NEW
    sign_on(life, OLD)
    assert mailed_at(life) == (OLD if version == 11 else None)


def test_provider_can_undo_its_own_replacement():
    life = with_linked_ada()
    for address in (NEW, OLD):
        sign_on(life, address)
        assert mailed_at(life) == address


@before_and_after
def test_repeated_claim_does_not_restore_an_address_that_another_account_has_had(version):
    life = with_linked_ada(version)
    assert {prove(life, "ann", address) for address in (OTHER, OLD, OTHER)} == {"ok"}
    sign_on(life, OLD)
    assert mailed_at(life) == (OLD if version == 11 else None)


@before_and_after
def test_dropping_a_stored_login_claim_pauses_nothing(version):
    life = with_linked_ada(version)
    sign_on(life, "", unverified_addresses=(NEW, OLD))
    sign_on(life, "", unverified_addresses=(NEW,))
    assert mailed_at(life) == (None if version == 11 else OLD)


# --- a code ---


@before_and_after
@pytest.mark.parametrize("is_listed", [False, True])
def test_code_takes_back_a_former_address(version, is_listed):
    life = with_ada(version)
    boss = "ada" if is_listed else "bob"
    address = OLD if is_listed else NEW
    assert {prove(life, boss, address), prove(life, "ann", OTHER), prove(life, "ann", address)} == {"ok"}
    assert prove(life, boss, address) == ("email-taken" if version == 11 else "ok")
    assert (mailed_at(life, boss), mailed_at(life, "ann")) == (
        (None, address) if version == 11 else (address, None)
    )


@before_and_after
def test_new_code_takes_back_an_address_that_its_user_had_replaced(version):
    life = with_ada(version)
    steps = ("ann", OTHER), ("ann", OLD), ("bob", OTHER), ("ada", NEW), ("ada", OLD)
    assert {prove(life, *step) for step in steps} == {"ok"}
    settings = life.world.state.notifications.settings
    epoch = settings["ann"].code_epoch
    assert prove(life, "ann", OTHER) == ("email-taken" if version == 11 else "ok")
    assert (settings["ann"].code_epoch > epoch) == (version == 12)


def test_account_that_never_had_an_address_cannot_take_it():
    assert prove(with_ada(), "ann", OLD) == "email-taken"


@before_and_after
def test_opt_out_bars_all_but_the_listed_account(version):
    life = with_ada(version)
    list_replaces(life)
    assert life.world.do(DeclineAddress("ada", mailbox_of(NEW))).ok
    assert life.world.state.notifications.settings["ada"].next_address == ("" if version == 11 else NEW)
    assert prove(life, "ann", NEW) == "address-declined"
    assert prove(life, "ada", NEW) == ("address-declined" if version == 11 else "ok")


# --- a second account ---


def row_waits(life):
    assert life.do(ImportPeople((), held=HeldRows((HeldRow("row", "question", 2, NEW, ("ada",)),)))).ok


@before_and_after
@pytest.mark.parametrize("listing", [list_replaces, row_waits])
@pytest.mark.parametrize("way", ["sign-on", "earlier invitation", "registration"])
def test_listed_address_makes_no_second_account(version, listing, way):
    life = with_ada(version)
    secret, _ = invite(life, NEW)
    listing(life)
    if way == "sign-on":
        assert life.sign_on(NEW, "again", marked=True).code == (
            "ok" if version == 11 else "sso-approval-needed"
        )
        return
    if way == "registration":
        secret = life.secret()
        assert life.do(SetRegistration(RegistrationRule("domain", ("corp.example",)))).ok
        assert life.world.do(AskToRegister(life.new_id(), secret, NEW, "en", "")).ok
    assert register(life, secret) == ("ok" if version == 11 else "email-taken")


@pytest.mark.parametrize("has_lost_old_address", [False, True])
def test_administrator_can_insist_on_inviting_a_listed_address(has_lost_old_address):
    life = with_ada()
    list_replaces(life)
    if has_lost_old_address:
        assert life.register(OLD, "axel").ok
    assert invite(life, NEW)[1] == "email-taken"
    secret, _ = invite(life, NEW, insists=True)
    assert (register(life, secret), mailed_at(life, "again")) == ("ok", NEW)


def test_paused_address_of_a_listed_account_stops_no_invitation():
    life = with_ada()
    for blocked in (True, False):
        assert life.do(SetBlocked("ada", blocked)).ok
    assert life.register(OLD, "axel").ok


@before_and_after
@pytest.mark.parametrize("is_personal", [False, True])
def test_using_an_invitation_ends_the_others_to_its_address(version, is_personal):
    life = Life(version)
    spare, _ = invite(life, OLD.upper())
    if is_personal:
        secret = life.secret()
        assert life.lists("ada", OLD).ok
        assert life.do(InvitePeople("batch", (PersonalLink("ada", secret),), DAY_MS, True, "en")).ok
        assert life.world.do(AcceptInvitation(secret, "hash")).ok
    else:
        assert life.register(OLD, "ada").ok
    assert life.do(SetNotifications(NEW, "en", (), 0), "ada").ok and life.do(ConfirmAddress(NEW), "ada").ok
    assert life.do(SetBlocked("ada", True)).ok
    assert register(life, spare) == ("ok" if version == 11 else "invitation-ended")
