"""A log-in between its first factor and its second. There is no session yet: the client holds the refused command, encrypted."""

from __future__ import annotations

from deskraft.api.core.problems import Refusal
from deskraft.api.services import Services
from deskraft.api.sso import tickets
from deskraft.statemachine.commands import OpenSession
from deskraft.statemachine.records.sso import ProviderLogIn

PENDING_MS = 5 * 60 * 1000


class PendingLogIn(tickets.Ticket, frozen=True):
    """The log judges the command anew, so a block or a new password in between counts."""

    user_id: str
    command: OpenSession | ProviderLogIn


def factor_needed(services: Services, user_id: str, command: OpenSession | ProviderLogIn) -> Refusal:
    """The refusal with the ticket by which any node goes on."""
    pending = PendingLogIn(services.replica.now_ms() + PENDING_MS, user_id, command)
    return Refusal("factor-needed", members={"ticket": tickets.write(services, pending)})
