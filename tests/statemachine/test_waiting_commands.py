"""Pins the released commands that wait for deferred work, because a change would alter the replay of logs."""

import pytest
from msgspec import defstruct

from deskraft.statemachine.dispatch import RULES
from deskraft.statemachine.registry import rule
from deskraft.statemachine.versions import SINCE

PINNED_VERSION = 11
WAITING_FOR_CLOSURES = """
    AdjustPasses AnswerRequest AnswerSeries AssignSeat BookFor BookRoom BookSeat BookSeries BookTogether
    CancelBooking CancelSeries ChangeSeries CheckIn DeclineAsGuest DeclineMeeting EditAttendees
    EndAssignment EndBooking ExtendSeries FreeSeat GiveUpDays ImportAssignments ImportBookings JoinWaitlist
    LeaveWaitlist MarkNoShow MoveBooking MoveSeries ReclaimDays ReleaseDays RestoreBooking SetAttendees
    SetCheckIn StartPlan StopPlan WriteNote
"""
WAITING_FOR_UPGRADE = """
    AcceptInvitation AddDevice AddFactor AddServiceAccount AnswerApplicant AskReset AskToRegister
    ChangeGroup ChangePassword DeleteAccount DisownRecord EndAllSessions EndSessions EndSessionsOf
    EraseAccount FinishReset Follow ImportBookings ImportPeople ImportSeats Invite InvitePeople KeepFactor
    LinkIdentity MakeToken MarkInboxRead NoteAct NoteFailures NoteTokenUse PasskeyLogIn ProviderLogIn
    ProviderLogOut PutGroup PutProvider RecoverAdministrator RegisterUser RemoveDevice RemoveFactor
    RemoveGroup RemoveProvider RemoveServiceAccount RenewRecoveryCodes RequireFactors ResealSecret
    ResetFactors ResetPassword RevokeToken SeedProviders SeedRegistration SetBlocked SetBreakGlass
    SetDeputies SetDisplayName SetFavourites SetLastDay SetLimits SetListed SetLocale SetRegistration
    SetRole SetStaff ShowTo StepUp TransferHoldings UnlinkIdentity WithdrawInvitation
"""


@pytest.mark.parametrize(
    ("trait", "names"),
    [("waits_for_closures", WAITING_FOR_CLOSURES), ("waits_for_upgrade", WAITING_FOR_UPGRADE)],
    ids=["closures", "upgrade"],
)
def test_released_commands_wait_as_they_did(trait, names):
    waiting = [command.__name__ for command, traits in RULES.items() if getattr(traits, trait)]
    assert sorted(name for name in waiting if SINCE.get(name, 1) <= PINNED_VERSION) == names.split()


@pytest.mark.parametrize(
    ("package", "trait"),
    [("booking", "waits_for_closures"), ("accounts", "waits_for_upgrade"), ("imports", "waits_for_upgrade")],
)
def test_new_command_must_state_whether_it_waits(package, trait):
    command = defstruct("Ping", [], module=f"deskraft.statemachine.{package}.pings.model")
    with pytest.raises(TypeError, match=f"must state {trait}"):
        rule(command, session=False)
