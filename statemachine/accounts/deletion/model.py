"""Records, the command and the event for deleting accounts, by an administrator or after long inactivity."""

from deskraft.statemachine.record import Record


class UnusedAccount(Record, frozen=True):
    """An inactive account. `since_ms` is when a sweep first found it unused; `warned_at_ms` is when its user was warned, or 0."""

    user_id: str
    since_ms: int
    warned_at_ms: int


class LapseSweep(Record, frozen=True):
    """Progress of the sweep for unused accounts: the sweep resumes at `due_ms`, skipping the first `position` users."""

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
