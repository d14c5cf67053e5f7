"""The registration policy and invitations. No rules here."""

from __future__ import annotations

from deskraft.statemachine.accounts.deletion.model import LapseSweep, UnusedAccount
from deskraft.statemachine.accounts.registration.model import Invitation, RegistrationRule
from deskraft.statemachine.store.timers import LAPSE_DUE, Timers


class RegistrationStore:
    """The setting, and the invitations that are good still."""

    def __init__(self, timers: Timers) -> None:
        self._timers = timers
        self.rules: list[RegistrationRule] = []  # one, or none while anybody may
        self.invitations: dict[str, Invitation] = {}  # by id, in the order in which they were made
        self.sweeps: list[LapseSweep] = []  # one, or none while no account lapses
        self.unused: dict[str, UnusedAccount] = {}  # by user
        # Derived from here on.
        self.by_hash: dict[bytes, str] = {}
        self._first_end_ms = 0  # no invitation ends before it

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
        if not self.invitations:
            self._first_end_ms = invitation.expires_at_ms
        self._first_end_ms = min(self._first_end_ms, invitation.expires_at_ms)
        self.invitations[invitation.id] = invitation
        self.by_hash[invitation.secret_hash] = invitation.id

    def drop(self, invitation_id: str) -> None:
        """Forget an invitation."""
        del self.by_hash[self.invitations.pop(invitation_id).secret_hash]

    def find(self, secret_hash: bytes) -> Invitation | None:
        """The invitation with this secret."""
        invitation_id = self.by_hash.get(secret_hash)
        return None if invitation_id is None else self.invitations[invitation_id]

    def expire(self, now_ms: int) -> None:
        """Forget those whose time is over."""
        if not self.invitations or now_ms < self._first_end_ms:
            return
        for each in [each.id for each in self.invitations.values() if each.expires_at_ms <= now_ms]:
            self.drop(each)
        self._first_end_ms = min((each.expires_at_ms for each in self.invitations.values()), default=0)
