"""What the proof of an address changes besides confirming it, where rules versions 10 and 11 differ."""

import pytest

from deskraft.statemachine.accounts.personal_invitations.model import (
    AcceptInvitation,
    InvitePeople,
    PersonalLink,
)
from deskraft.statemachine.accounts.sso.model import AnswerApplicant
from deskraft.statemachine.accounts.sso_settings.model import RemoveProvider
from deskraft.statemachine.delivery.notifications.model import USUAL_KINDS, ConfirmAddress, SetNotifications
from deskraft.statemachine.imports.model import HeldRow, HeldRows, ImportPeople
from deskraft.statemachine.limits import ADDRESS_TRUSTED_AFTER_MS
from scripts.tools.model.builders import DAY_MS
from tests.statemachine.support.account_model import ADDRESSES, PROVIDER, Life

OLD, NEW = ADDRESSES


def with_imported_ada(version):
    life = Life(version)
    assert life.lists("ada", OLD).ok
    return life


def prove(life, address):
    assert life.do(SetNotifications(address, "en", ("cancelled",), 0), "ada").ok
    outcome = life.do(ConfirmAddress(address), "ada")
    assert outcome.ok
    return outcome.result


@pytest.mark.parametrize(("version", "waits"), [(10, True), (11, False)])
def test_second_proof_of_an_address_starts_no_new_wait_from_rules_version_11(version, waits):
    life = with_imported_ada(version)
    assert life.reset("ada").ok
    assert life.lists("ada", NEW).ok
    settings = prove(life, OLD)
    assert settings.trusted_from_ms == (life.world.now_ms + ADDRESS_TRUSTED_AFTER_MS if waits else 0)


@pytest.mark.parametrize(("version", "gets_link"), [(10, False), (11, True)])
def test_proof_of_another_address_clears_a_doubt_from_rules_version_11(version, gets_link):
    life = with_imported_ada(version)
    assert life.reset("ada").ok
    row = HeldRow("row", "question", 2, OLD, doubted_ids=("ada",))
    assert life.do(ImportPeople((), held=HeldRows((row,)))).ok
    prove(life, NEW)
    life.world.now_ms += ADDRESS_TRUSTED_AFTER_MS
    assert life.reset("ada").ok == gets_link


@pytest.mark.parametrize(("version", "kinds"), [(10, USUAL_KINDS), (11, ("moved",))])
def test_first_proof_of_an_imported_address_keeps_chosen_topics_from_rules_version_11(version, kinds):
    life = with_imported_ada(version)
    assert life.lists("ben", NEW).ok
    assert life.sign_on(NEW, "subject", marked=False).code == "sso-approval-needed"
    assert life.do(AnswerApplicant("subject", approved=True, login="ada", login_key="ada", existing=True)).ok
    assert life.do(SetNotifications(OLD, "en", ("moved",), 0), "ada").ok
    assert life.do(RemoveProvider(PROVIDER.id)).ok
    secret = life.secret()
    assert life.do(InvitePeople("batch", (PersonalLink("ada", secret),), DAY_MS, True, "en")).ok
    assert life.world.do(AcceptInvitation(secret, "hash")).ok
    assert life.world.state.notifications.settings["ada"].kinds == kinds
