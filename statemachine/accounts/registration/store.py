"""The registration policy and invitations. No rules here."""

from __future__ import annotations

from deskraft.statemachine.accounts.deletion.model import LapseSweep, UnusedAccount
from deskraft.statemachine.accounts.registration.model import Invitation, RegistrationRule
from deskraft.statemachine.store.expiry_queue import ExpiryQueue
from deskraft.statemachine.store.timers import LAPSE_DUE, Timers


class RegistrationStore:
    """The setting, and the invitations."""

    def __init__(self, timers: Timers) -> None:
        self._timers = timers
        self.rules: list[RegistrationRule] = []  # one, or none while anybody may
        self.invitations: dict[str, Invitation] = {}  # by id, in the order in which they were made
        self.sweeps: list[LapseSweep] = []  # one, or none while no account lapses
        self.unused: dict[str, UnusedAccount] = {}  # by user
        # Derived from here on.
        self.by_hash: dict[bytes, str] = {}
        self.by_account: dict[str, str] = {}  # the id of a personal invitation, by user
        self._ends = ExpiryQueue(self.invitations)

    @property
    def rule(self) -> RegistrationRule:
        """The registration rule in force."""
        return self.rules[0] if self.rules else RegistrationRule()

    def put_sweep(self, sweep: LapseSweep | None) -> None:
        """Schedule the sweep; None cancels it and discards its findings."""
        if sweep is None:
            self.sweeps, self.unused = [], {}
            self._timers.cancel(LAPSE_DUE)
        else:
            self.sweeps = [sweep]
            self._timers.set(LAPSE_DUE, sweep.due_ms)

    def note_use(self, user_id: str) -> None:
        """An account is in use, or gone."""
        self.unused.pop(user_id, None)

    def put(self, invitation: Invitation) -> None:
        """Add an invitation, or replace the record under the same id."""
        self._ends.note(invitation.id, invitation, self.invitations.get(invitation.id))
        self.invitations[invitation.id] = invitation
        self.by_hash[invitation.secret_hash] = invitation.id
        if invitation.user_id:
            self.by_account[invitation.user_id] = invitation.id

    def drop(self, invitation_id: str) -> None:
        """Forget an invitation."""
        invitation = self.invitations.pop(invitation_id)
        del self.by_hash[invitation.secret_hash]
        self.by_account.pop(invitation.user_id, None)
        self._ends.compact()

    def drop_of_account(self, user_id: str) -> None:
        """Delete the personal invitation into an account, if it has one."""
        if user_id in self.by_account:
            self.drop(self.by_account[user_id])

    def find(self, secret_hash: bytes) -> Invitation | None:
        """The invitation with this secret."""
        invitation_id = self.by_hash.get(secret_hash)
        return None if invitation_id is None else self.invitations[invitation_id]

    def expire(self, now_ms: int, most: int) -> None:
        """Delete up to `most` of the expired invitations."""
        for _ in range(most):
            if (invitation := self._ends.first_expired(now_ms)) is None:
                return
            self.drop(invitation.id)

    def has_expired(self, now_ms: int) -> bool:
        """Whether `expire` has something to delete."""
        return bool(self.invitations) and self._ends.first_expired(now_ms) is not None
