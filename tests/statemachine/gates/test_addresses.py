"""Tests of the rules about email addresses that differ between rules versions 4 and 5, and of their safeguards."""

import pytest

from deskraft.statemachine.accounts.password_recovery.model import AskReset, FinishReset
from deskraft.statemachine.accounts.personal_invitations.model import (
    AcceptInvitation,
    InvitePeople,
    PersonalLink,
)
from deskraft.statemachine.accounts.sso.model import AnswerApplicant, UnlinkIdentity
from deskraft.statemachine.accounts.users.model import SetBlocked, SetRole
from deskraft.statemachine.booking.rooms.model import DeclineMeeting, Invitations, Invitee, SetAttendees
from deskraft.statemachine.booking.series.model import ChangeSeries
from deskraft.statemachine.delivery.notifications.model import (
    ApplicantsWaiting,
    ConfirmAddress,
    SetNotifications,
)
from deskraft.statemachine.delivery.notifications.rules import addressee
from deskraft.statemachine.imports.model import ImportPeople, NewPerson
from deskraft.statemachine.limits import ADDRESS_TRUSTED_AFTER_MS, BURST_MS
from tests.statemachine.support.account_model import PROVIDER, Life
from tests.statemachine.support.meetings import VERA, due_invitations, weekly_meeting
from tests.statemachine.support.worlds import send_ok

ADA = "ada@corp.example"


def with_ada(version: int = 5, address: str = ADA) -> Life:
    life = Life(version)
    assert life.do(ImportPeople((NewPerson("ada", "ada", "ada", address=address),))).ok
    return life


@pytest.mark.parametrize(("version", "user_id"), [(4, "new"), (5, "ada")])
def test_registering_with_an_imported_address_opens_its_account_from_rules_version_5(
    version: int, user_id: str
) -> None:
    life = with_ada(version)
    assert life.register(ADA, "new").ok
    assert life.world.state.accounts.users_by_login["new"] == user_id


def test_an_imported_administrator_is_never_opened_by_address() -> None:
    life = with_ada()
    assert life.do(SetRole("ada", "admin")).ok
    assert life.reset("ada").code == "reset-ended"
    assert life.register(ADA, "new").code == "email-taken"
    assert life.sign_on(ADA, "new", marked=True).code == "sso-approval-needed"


def test_a_provider_opens_no_account_outside_its_trusted_domains() -> None:
    life = with_ada(address="ada@other.example")
    assert life.sign_on("ada@other.example", "new", marked=True).code == "sso-approval-needed"


@pytest.mark.parametrize(("version", "code"), [(5, "ok"), (6, "sso-approval-needed")])
def test_a_leavers_first_sign_on_waits_from_rules_version_6(version: int, code: str) -> None:
    life = with_ada(version)
    assert life.do(SetBlocked("ada", True)).ok
    assert life.sign_on(ADA, "new", marked=True).code == code


@pytest.mark.parametrize(("version", "notified"), [(5, []), (6, ["root"])])
def test_administrators_hear_of_an_applicant_from_rules_version_6(version: int, notified: list[str]) -> None:
    life = with_ada(version)
    assert life.sign_on(ADA, "new", marked=False).code == "sso-approval-needed"
    life.world.now_ms += BURST_MS
    assert life.sign_on(ADA, "new", marked=False).code == "sso-approval-needed"
    events = (event for _, event in life.world.applied.events)
    assert [event.user_id for event in events if isinstance(event, ApplicantsWaiting)] == notified


def test_correcting_an_imported_address_ends_the_invitation() -> None:
    life = with_ada()
    assert life.do(InvitePeople("batch", (PersonalLink("ada", b"s" * 32),), BURST_MS, True, "en")).ok
    assert life.do(ImportPeople((NewPerson("unused", "ada", "ada", address="right@corp.example"),))).ok
    assert not life.world.do(AcceptInvitation(b"s" * 32, "hash")).ok


def test_correcting_an_imported_address_ends_the_reset_link() -> None:
    life = with_ada()
    assert life.world.do(AskReset("reset", b"r" * 32, "ada", "")).ok
    assert addressee(life.world.state, (life.world.state.index, 0), life.world.applied.events[0][1])
    assert life.do(ImportPeople((NewPerson("unused", "ada", "ada", address="right@corp.example"),))).ok
    assert life.world.do(FinishReset(b"r" * 32, "hash")).code == "reset-ended"


@pytest.mark.parametrize("version", [4, 5])
@pytest.mark.parametrize("entered", [ADA, "typo@corp.example"])
def test_waiting_email_survives_a_change_of_settings_from_rules_version_5(version: int, entered: str) -> None:
    world = Life(version).world
    send_ok(world, SetNotifications(ADA, "en", ("confirmed",), 0))
    send_ok(world, ConfirmAddress(ADA))
    world.booked()
    booked = (world.state.index, 0), world.applied.events[0][1]
    send_ok(world, SetNotifications(entered, "en", ("confirmed",), 30))
    recipient = addressee(world.state, *booked)
    assert (recipient and recipient.address) == (ADA if version == 5 else None)


@pytest.mark.parametrize(("version", "invited"), [(4, ()), (5, ("ada",))])
def test_invitations_reach_imported_members_and_no_leavers_from_rules_version_5(
    version: int, invited: tuple[str, ...]
) -> None:
    world = weekly_meeting(version)
    send_ok(world, ImportPeople((NewPerson("ada", "ada", "ada", address=ADA),)), "root")
    send_ok(world, SetBlocked("bob", True), "root")
    send_ok(world, SetAttendees("s1-0", Invitations((Invitee("ada"), Invitee("", "Bob", "bob@example.org")))))
    assert {who for who, notice, _ in due_invitations(world) if notice == "invited"} == {"guest", *invited}
    mailed = (addressee(world.state, (world.state.index, 0), event) for _, event in world.applied.events)
    assert {settings.address for settings in mailed if settings} - {VERA.email} == {ADA for _ in invited}
    # The organiser cannot tell a leaver's address from a stranger's.
    assert not any(attendee.withheld for attendee in world.state.meetings.by_booking["s1-0"].attendees)


@pytest.mark.parametrize("version", [4, 5])
@pytest.mark.parametrize("by_import", [False, True])
def test_a_late_address_gets_the_invitations_that_are_due_from_rules_version_5(
    version: int, by_import: bool
) -> None:
    world = weekly_meeting(version)
    send_ok(world, SetNotifications("", "en", (), 0, forget=version == 5), "bob")
    send_ok(world, ImportPeople((NewPerson("ada", "ada", "ada", address="typo@corp.example"),)), "root")
    send_ok(world, ChangeSeries("s1", "", None, Invitations((Invitee("ada"), Invitee("bob")))))
    send_ok(world, DeclineMeeting("s1-3"), "bob")
    due_invitations(world)
    if by_import:
        send_ok(world, ImportPeople((NewPerson("unused", "ada", "ada", address=ADA),)), "root")
    else:
        send_ok(world, SetNotifications(ADA, "en", ("confirmed",), 0), "bob")
        send_ok(world, ConfirmAddress(ADA), "bob")
    due = ("ada", "invited", 0b1111) if by_import else ("bob", "invited", 0b0111)
    assert due_invitations(world) == ({due} if version == 5 else set())


@pytest.mark.parametrize(("version", "address"), [(4, "other@corp.example"), (5, ADA)])
def test_an_import_leaves_a_confirmed_address_working_from_rules_version_5(
    version: int, address: str
) -> None:
    life = Life(version)
    assert life.sign_on(ADA, "ada", marked=False).ok
    assert life.do(UnlinkIdentity("ada", PROVIDER.id)).ok
    assert life.do(ImportPeople((NewPerson("unused", "ada", "ada", address="other@corp.example"),))).ok
    assert life.world.state.notifications.settings["ada"].address == address


@pytest.mark.parametrize("version", [4, 5])
def test_linking_an_applicant_confirms_the_imported_address_from_rules_version_5(version: int) -> None:
    life = Life(version)
    assert life.do(ImportPeople((NewPerson("imported", "ada", "ada", address=ADA),))).ok
    assert life.sign_on(ADA, "ada", marked=False).code == "sso-approval-needed"
    assert life.do(AnswerApplicant("ada", True, "ada", "ada", True)).ok
    assert life.world.state.notifications.settings["imported"].confirmed == (version == 5)


@pytest.mark.parametrize(("version", "code"), [(4, "ok"), (5, "reset-ended")])
def test_deleting_an_address_ends_its_reset_link_from_rules_version_5(version: int, code: str) -> None:
    life = Life(version)
    assert life.do(SetNotifications(ADA, "en", (), 30), "ann").ok
    assert life.do(ConfirmAddress(ADA), "ann").ok
    life.world.now_ms += ADDRESS_TRUSTED_AFTER_MS
    assert life.world.do(AskReset("reset", b"r" * 32, "ann", "")).ok
    assert life.do(SetNotifications("", "en", (), 30, forget=version == 5), "ann").ok
    assert life.world.do(FinishReset(b"r" * 32, "hash")).code == code


@pytest.mark.parametrize(("version", "code"), [(4, "ok"), (5, "email-taken")])
def test_a_second_account_cannot_confirm_an_address_from_rules_version_5(version: int, code: str) -> None:
    world = weekly_meeting(version)
    send_ok(world, SetNotifications(ADA, "en", ("confirmed",), 0))
    send_ok(world, ConfirmAddress(ADA))
    send_ok(world, SetNotifications(ADA, "en", ("confirmed",), 0), "bob")
    assert world.do(ConfirmAddress(ADA), scope="bob", session="s-bob").code == code
