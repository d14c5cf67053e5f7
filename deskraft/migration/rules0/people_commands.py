from __future__ import annotations

from msgspec import Struct

from deskraft.migration.rules0.records import Role


class LogIn(Struct, frozen=True, array_like=True, forbid_unknown_fields=True, gc=False, tag=20):
    session_id: str
    user_id: str
    verified_hash: str
    new_hash: str
    lifetime_ms: int
    forget: tuple[str, ...]


class ChangePassword(Struct, frozen=True, array_like=True, forbid_unknown_fields=True, gc=False, tag=21):
    verified_hash: str
    new_hash: str


class EndSessions(Struct, frozen=True, array_like=True, forbid_unknown_fields=True, gc=False, tag=22):
    target_session_id: str


class EndSessionsOf(Struct, frozen=True, array_like=True, forbid_unknown_fields=True, gc=False, tag=29):
    user_id: str


class SetBlocked(Struct, frozen=True, array_like=True, forbid_unknown_fields=True, gc=False, tag=23):
    user_id: str
    blocked: bool


class ResetPassword(Struct, frozen=True, array_like=True, forbid_unknown_fields=True, gc=False, tag=24):
    user_id: str
    new_hash: str


class SetRole(Struct, frozen=True, array_like=True, forbid_unknown_fields=True, gc=False, tag=25):
    user_id: str
    role: Role


class EraseAccount(Struct, frozen=True, array_like=True, forbid_unknown_fields=True, gc=False, tag=26):
    verified_hash: str


class NoteFailures(Struct, frozen=True, array_like=True, forbid_unknown_fields=True, gc=False, tag=27):
    failures: tuple[tuple[str, int], ...]


class NoteAct(Struct, frozen=True, array_like=True, forbid_unknown_fields=True, gc=False, tag=28):
    what: str
    subject: str
    detail: str


PeopleCommand = (
    LogIn
    | ChangePassword
    | EndSessions
    | EndSessionsOf
    | SetBlocked
    | ResetPassword
    | SetRole
    | EraseAccount
    | NoteFailures
    | NoteAct
)
