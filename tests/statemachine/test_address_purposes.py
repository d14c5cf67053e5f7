"""One table says what each state of an address allows."""

import pytest

from deskraft.statemachine.accounts import addresses
from deskraft.statemachine.accounts.users.model import SetBlocked
from deskraft.statemachine.delivery.address_consent.model import DeclineAddress
from deskraft.statemachine.delivery.address_consent.rules import mailbox_of
from deskraft.statemachine.delivery.notifications.model import ConfirmAddress, SetNotifications
from deskraft.statemachine.imports.model import HeldRow, HeldRows, ImportPeople
from tests.statemachine.support.account_model import ADDRESSES, Life

OLD, NEW = ADDRESSES

STEPS = {
    "joins": lambda life: life.reset("ada"),
    "mutes": lambda life: life.do(SetNotifications("", "en", (), 0), "ada"),
    "enters": lambda life: life.do(SetNotifications(NEW, "en", (), 0), "ada"),
    "confirms": lambda life: life.do(ConfirmAddress(NEW), "ada"),
    "blocked": lambda life: life.do(SetBlocked("ada", True)),
    "unblocked": lambda life: life.do(SetBlocked("ada", False)),
    "relisted": lambda life: life.lists("ada", NEW),
    "doubted": lambda life: life.do(
        ImportPeople((), held=HeldRows((HeldRow("row", "question", 2, OLD, doubted_ids=("ada",)),)))
    ),
    "opts-out": lambda life: life.world.do(DeclineAddress("", mailbox_of(OLD))),
}


def purposes_of(state):
    is_invitable = addresses.invitation_address(state, "ada") and not addresses.has_joined(state, "ada")
    answers = {
        "reset": addresses.gets_reset_link(state, "ada", state.now_ms),
        "invitation": is_invitable and addresses.gets_invitation(state, "ada", is_named=False),
        "named-invitation": is_invitable and addresses.gets_invitation(state, "ada", is_named=True),
        "sign-on": addresses.identifies_at_sign_on(state, "ada") or addresses.opens_by_address(state, "ada"),
        "security": addresses.gets_security_notices(state, "ada"),
        "accounts": addresses.gets_notices_about_accounts(state, "ada"),
        "booking": addresses.gets_booking_emails(state, "ada"),
        "meeting": addresses.gets_meeting_emails(state, state.notifications.settings["ada"]),
    }
    return " ".join(purpose for purpose, is_allowed in answers.items() if is_allowed)


@pytest.mark.parametrize(
    ("steps", "purposes"),
    [
        ("", "reset invitation named-invitation sign-on meeting"),
        ("relisted", "reset invitation named-invitation sign-on meeting"),
        ("opts-out", "reset invitation named-invitation sign-on meeting"),
        ("doubted", ""),
        ("blocked unblocked", "named-invitation"),
        ("joins", "reset sign-on security accounts booking meeting"),
        ("joins opts-out", "reset sign-on security accounts booking meeting"),
        ("joins enters", "reset sign-on security accounts booking meeting"),
        ("joins enters confirms", "sign-on security accounts booking meeting"),
        ("joins mutes", "reset sign-on security"),
        ("joins doubted", "security"),
        ("joins relisted", ""),
        ("joins blocked", ""),
        ("joins blocked unblocked", ""),
    ],
)
def test_state_of_an_imported_address_allows_exactly_these_purposes(steps, purposes):
    life = Life()
    assert life.lists("ada", OLD).ok
    for step in steps.split():
        assert STEPS[step](life).ok
    assert purposes_of(life.world.state) == purposes
