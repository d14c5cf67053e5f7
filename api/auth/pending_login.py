"""A log-in between its first factor and its second. There is no session yet: the client holds the refused command, encrypted."""

from __future__ import annotations

from deskraft.api.auth import tickets
from deskraft.api.auth.services import Services
from deskraft.api.core.problems import ApiError
from deskraft.statemachine.accounts.sessions.model import OpenSession
from deskraft.statemachine.accounts.sessions.rules import is_deactivated
from deskraft.statemachine.accounts.sso.model import ProviderLogIn
from deskraft.statemachine.state import State

PENDING_MS = 5 * 60 * 1000


class PendingLogIn(tickets.Ticket, frozen=True):
    """The command is validated again when applied, so a block or a new password in between counts."""

    user_id: str
    command: OpenSession | ProviderLogIn
    began_at_ms: int  # by log time
    was_deactivated: bool

    def holds(self, state: State) -> bool:
        """Not after the user was logged out everywhere, nor after a deactivation, which older claims would undo."""
        account_status = state.accounts.statuses.get(self.user_id)
        return (
            self.user_id in state.accounts.factors
            and (account_status is None or account_status.strange_before_ms <= self.began_at_ms)
            and (self.was_deactivated or not is_deactivated(state, self.user_id))
        )


def factor_needed(services: Services, user_id: str, command: OpenSession | ProviderLogIn) -> ApiError:
    """The refusal, with a ticket that lets any node continue the log-in."""
    state = services.replica.state
    pending = PendingLogIn(
        services.replica.now_ms() + PENDING_MS, user_id, command, state.now_ms, is_deactivated(state, user_id)
    )
    return ApiError("factor-needed", extra_fields={"ticket": tickets.write(services, pending)})
