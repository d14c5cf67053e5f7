"""Which commands are still accepted when the members' disks are nearly full: see `node.storage.disk_space`.

This is an allowlist: any other command may grow the state, so new commands are refused by default. A listed command stores nothing
lasting, frees something, or is bounded (`statemachine.limits`) and needed in order to free something.
"""

from __future__ import annotations

from typing import get_args

from deskraft.statemachine import protocol as c
from deskraft.statemachine.accounts.audit.model import NoteAct
from deskraft.statemachine.accounts.choices.model import RemoveDevice
from deskraft.statemachine.accounts.deletion.model import DeleteAccount
from deskraft.statemachine.accounts.factors.model import FactorCommand
from deskraft.statemachine.accounts.groups.model import ChangeGroup, RemoveGroup
from deskraft.statemachine.accounts.login_throttle.model import CountLogIns
from deskraft.statemachine.accounts.password_recovery.model import AskReset, FinishReset
from deskraft.statemachine.accounts.registration.model import SetRegistration, WithdrawInvitation
from deskraft.statemachine.accounts.security_log.model import DisownRecord, NoteFailures
from deskraft.statemachine.accounts.service_accounts.model import RemoveServiceAccount
from deskraft.statemachine.accounts.sessions.model import CloseSession, OpenSession, RotateSession
from deskraft.statemachine.accounts.sso.model import SsoCommand
from deskraft.statemachine.accounts.sso_settings.model import SsoSettingsCommand
from deskraft.statemachine.accounts.tokens.model import NoteTokenUse, RevokeToken
from deskraft.statemachine.accounts.users.model import (
    ChangePassword,
    EndAllSessions,
    EndSessions,
    EndSessionsOf,
    EraseAccount,
    ResetPassword,
    SetBlocked,
    SetRole,
    SetStaff,
)
from deskraft.statemachine.booking.approval.model import AnswerRequest
from deskraft.statemachine.booking.bookings.model import CancelBooking
from deskraft.statemachine.booking.checkin.model import CheckIn
from deskraft.statemachine.booking.front_desk.model import WriteNote
from deskraft.statemachine.booking.series.model import CancelSeries, GiveUpDays
from deskraft.statemachine.booking.waitlist.model import LeaveWaitlist
from deskraft.statemachine.cluster.backups.model import ScheduleBackups, SeedBackups
from deskraft.statemachine.cluster.bootstrap.model import BirthCluster
from deskraft.statemachine.cluster.keys.model import KeyCommand
from deskraft.statemachine.cluster.lost_segments.model import GiveUpSegment
from deskraft.statemachine.cluster.peer_tls.model import RequirePeerTls
from deskraft.statemachine.cluster.upgrades.model import HoldUpgrades, RaiseVersion
from deskraft.statemachine.delivery.address_consent.model import DeclineAddress
from deskraft.statemachine.delivery.calendars.model import CloseCalendar
from deskraft.statemachine.delivery.notifications.model import AnnounceReports
from deskraft.statemachine.delivery.sinks.model import DropLetters, RemoveSink, ReplayLetters, SetSink, Settle
from deskraft.statemachine.spaces.kiosks.model import RemoveKiosk
from deskraft.statemachine.spaces.pictures.model import RemovePicture

WITHOUT_GROWTH: frozenset[type] = frozenset(
    {
        # Once in a cluster's life; without it nobody could log in and see what is wrong.
        BirthCluster,
        # Giving back, and saying that one is there: a seat would be released otherwise. A booking has one note at most.
        CancelBooking,
        CancelSeries,
        GiveUpDays,
        LeaveWaitlist,
        CheckIn,
        WriteNote,
        AnswerRequest,
        CloseCalendar,
        RemoveKiosk,
        RemovePicture,
        # Sessions: cancelling needs one. A user has MAX_SESSIONS_PER_USER at most.
        OpenSession,
        RotateSession,
        CloseSession,
        EndSessions,
        ChangePassword,
        # The same by single sign-on, with its settings; MAX_IDENTITIES bounds the accounts that it makes.
        *get_args(SsoCommand | SsoSettingsCommand),
        # A user who must enrol cannot cancel until then; MAX_ENROLLED_USERS bounds it.
        *get_args(FactorCommand),
        # A user has one link at most, for half an hour.
        AskReset,
        FinishReset,
        # Administrators make room, and keep people out.
        EndSessionsOf,
        EndAllSessions,
        SetBlocked,
        ResetPassword,
        SetRole,
        SetStaff,
        ChangeGroup,
        RemoveGroup,
        EraseAccount,
        NoteTokenUse,
        RevokeToken,
        RemoveServiceAccount,
        SetRegistration,
        WithdrawInvitation,
        RemoveDevice,
        CountLogIns,
        NoteAct,
        NoteFailures,
        DisownRecord,
        DeleteAccount,
        RaiseVersion,
        HoldUpgrades,
        GiveUpSegment,  # lets snapshots trim the journal again
        ScheduleBackups,
        SeedBackups,
        RequirePeerTls,
        # A secret or key that has leaked cannot wait for room; MAX_DATA_KEYS and MAX_SIGNING_KEYS bound them.
        *get_args(KeyCommand),
        # Frees pending retries that were delivered or given up.
        Settle,
        ReplayLetters,
        SetSink,
        RemoveSink,
        DropLetters,
        # Each month is reported once.
        AnnounceReports,
        # Stops unwanted mail; MAX_DECLINED bounds it.
        DeclineAddress,
    }
)


def grows(command: c.Command) -> bool:
    """Whether the state may be larger for good when this was carried out."""
    return type(command) not in WITHOUT_GROWTH
