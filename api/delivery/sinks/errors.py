"""Why a sink has not delivered its events, as its pending retries and dead letters record it."""

from deskraft.statemachine.accounts.registration.model import Invited
from deskraft.statemachine.delivery.sinks.model import Sink
from deskraft.statemachine.delivery.sinks.undelivered import DeadLetter, PendingRetry
from deskraft.statemachine.state import State


def current_error(state: State, sink: Sink) -> str:
    """Return why the whole sink fails, or else the error of the newest event that awaits a retry, or ""."""
    retries = reversed(state.outbox.held.get(sink.id, {}).values())
    return sink.why or next((retry.why for retry in retries if retry.attempts), "")


def invitation_errors(state: State) -> dict[str, str]:
    """Return the mail server's error for each invitation that it has not accepted, by invitation id."""
    outbox = state.outbox
    rows: list[DeadLetter | PendingRetry] = [
        *outbox.dead_letters.get("mail", {}).values(),
        *outbox.held.get("mail", {}).values(),
    ]
    return {
        row.event.invitation_id: row.why for row in rows if row.attempts and isinstance(row.event, Invited)
    }
