"""The state of a log-in between its first and second factor. No session exists yet: the client holds the log-in command, encrypted."""

from deskraft.api.auth import tickets
from deskraft.api.auth.services import Services
from deskraft.api.core.problems import ApiError
from deskraft.statemachine.accounts.sessions.model import OpenSession
from deskraft.statemachine.accounts.sessions.rules import is_deactivated
from deskraft.statemachine.accounts.sso.model import ProviderLogIn
from deskraft.statemachine.state import State

PENDING_MS = 5 * 60 * 1000


class PendingLogIn(tickets.Ticket, frozen=True):
    """A ticket with a log-in command that awaits its second factor.

    The command is validated again when applied, so a block or a password change in the meantime takes effect.
    """

    user_id: str
    command: OpenSession | ProviderLogIn
    began_at_ms: int  # When the log-in began, in log time.
    was_deactivated: bool

    def holds(self, state: State) -> bool:
        """Return whether the pending log-in is still valid.

        It is invalid after the user was logged out everywhere, and after a deactivation, which its older provider claims would undo.
        """
        account_status = state.accounts.statuses.get(self.user_id)
        return (
            self.user_id in state.accounts.factors
            and (account_status is None or account_status.strange_before_ms <= self.began_at_ms)
            and (self.was_deactivated or not is_deactivated(state, self.user_id))
        )


def factor_needed(services: Services, user_id: str, command: OpenSession | ProviderLogIn) -> ApiError:
    """Return the `factor-needed` error, with a ticket that lets any node continue the log-in."""
    state = services.replica.state
    pending = PendingLogIn(
        services.replica.now_ms() + PENDING_MS, user_id, command, state.now_ms, is_deactivated(state, user_id)
    )
    return ApiError("factor-needed", extra_fields={"ticket": tickets.write(services, pending)})
