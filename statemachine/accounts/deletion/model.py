"""Accounts that an administrator deletes, or that lapse unused: records, command and event."""

from __future__ import annotations

from deskraft.statemachine.record import Record


class UnusedAccount(Record, frozen=True):
    """Since when a sweep has found an account unused, and when its user was warned; 0: not yet."""

    user_id: str
    since_ms: int
    warned_at_ms: int


class LapseSweep(Record, frozen=True):
    """When the search for unused accounts resumes, and after how many users."""

    due_ms: int
    position: int


class DeleteAccount(Record, frozen=True, tag=202):
    """An administrator erases another user's account."""

    user_id: str


class AccountLapsing(Record, frozen=True, tag="account-lapsing"):
    """An unused account will be erased in 14 days, unless its user logs in."""

    user_id: str
    at_ms: int


DeletionCommand = DeleteAccount
DeletionEvent = AccountLapsing
