"""Which commands are still accepted when the members' disks are nearly full: see `node.storage.disk_space`.

This is an allowlist: any other command may grow the state, so new commands are refused by default. A listed command stores nothing
lasting, frees something, or is bounded (`statemachine.limits`) and needed in order to free something.
"""

from __future__ import annotations

from typing import get_args

from deskraft.statemachine import commands as c
from deskraft.statemachine.commands import accounts as p
from deskraft.statemachine.commands import delivery as o
from deskraft.statemachine.records.access_tokens import NoteTokenUse, RemoveServiceAccount, RevokeToken
from deskraft.statemachine.records.archive import GiveUpSegment
from deskraft.statemachine.records.backups import ScheduleBackups, SeedBackups
from deskraft.statemachine.records.calendar_feed import CloseCalendar
from deskraft.statemachine.records.cluster_flags import RequirePeerTls
from deskraft.statemachine.records.factors import FactorCommand
from deskraft.statemachine.records.key_ring import KeyCommand
from deskraft.statemachine.records.kiosks import RemoveKiosk
from deskraft.statemachine.records.password_recovery import AskReset, FinishReset
from deskraft.statemachine.records.pictures import RemovePicture
from deskraft.statemachine.records.registration import DeleteAccount, SetRegistration, WithdrawInvitation
from deskraft.statemachine.records.security_log import DisownRecord, NoteFailures
from deskraft.statemachine.records.sso import SsoCommand
from deskraft.statemachine.versions import HoldUpgrades, RaiseVersion

WITHOUT_GROWTH: frozenset[type] = frozenset(
    {
        # Once in a cluster's life; without it nobody could log in and see what is wrong.
        c.BirthCluster,
        # Giving back, and saying that one is there: a seat would be released otherwise. A booking has one note at most.
        c.CancelBooking,
        c.CancelSeries,
        c.GiveUpDays,
        c.LeaveWaitlist,
        c.CheckIn,
        c.WriteNote,
        c.AnswerRequest,
        CloseCalendar,
        RemoveKiosk,
        RemovePicture,
        # Sessions: cancelling needs one. A user has MAX_SESSIONS_PER_USER at most.
        c.OpenSession,
        c.RotateSession,
        c.CloseSession,
        p.EndSessions,
        p.ChangePassword,
        # The same by single sign-on, with its settings; MAX_IDENTITIES bounds the accounts that it makes.
        *get_args(SsoCommand),
        # A user who must enrol cannot cancel until then; MAX_ENROLLED_USERS bounds it.
        *get_args(FactorCommand),
        # A user has one link at most, for half an hour.
        AskReset,
        FinishReset,
        # Administrators make room, and keep people out.
        p.EndSessionsOf,
        p.EndAllSessions,
        p.SetBlocked,
        p.ResetPassword,
        p.SetRole,
        p.SetStaff,
        p.ChangeGroup,
        p.RemoveGroup,
        p.EraseAccount,
        NoteTokenUse,
        RevokeToken,
        RemoveServiceAccount,
        SetRegistration,
        WithdrawInvitation,
        p.RemoveDevice,
        p.CountLogIns,
        p.NoteAct,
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
        o.Settle,
        o.ReplayLetters,
        o.SetSink,
        o.RemoveSink,
        o.DropLetters,
        # Each month is reported once.
        o.AnnounceReports,
        # Stops unwanted mail; MAX_DECLINED bounds it.
        o.DeclineAddress,
    }
)


def grows(command: c.Command) -> bool:
    """Whether the state may be larger for good when this was carried out."""
    return type(command) not in WITHOUT_GROWTH
