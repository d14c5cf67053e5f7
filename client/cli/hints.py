"""Hints for errors: free alternatives as ready-to-paste commands, otherwise the next step."""

from collections.abc import Callable, Mapping, Sequence

from deskraft.client.cli import context, render, terminal
from deskraft.client.errors import Refused
from deskraft.client.models import Alternative, Space
from deskraft.wire.policies import LIMIT_REFUSALS

Command = Callable[[Alternative], str]

_NEXT = {
    "unknown-space": "The spaces and their seats: deskraft seats",
    "unknown-seat": "The spaces and their seats: deskraft seats --map",
    "space-needed": "Choose it with --space; the spaces and their seats: deskraft seats",
    "closed": "The hours of that day: deskraft seats{space} --date {date}",
    "off-grid": "The slots of that day: deskraft seats{space} --date {date}",
    "past": "Upcoming slots: deskraft seats",
    "nonexistent-time": "The clocks go forward then. The slots of that day: deskraft seats{space} --date {date}",
    "ambiguous-time": "The clocks go back then, so this hour occurs twice. Choose another: deskraft seats{space} --date {date}",
    "booking-not-found": "Your bookings and their ids: deskraft history",
    "booking-cancelled": "What happened to it: deskraft steps {booking}",
    "booking-requested": "What happened to it: deskraft steps {booking}",
    "not-requested": "What waits for approval: deskraft space requests SPACE",
    "booking-begun": "Extend it: deskraft move {booking} --slots N. Leave early: deskraft end {booking}",
    "booking-not-begun": "Cancel it instead: deskraft cancel {booking}",
    "waiting-not-found": "What you are waiting for: deskraft waitlist show",
    "reserved": "Other seats: deskraft seats{space} --date {date}",
    "group-in-use": "Change the rules first: deskraft space zone SPACE ZONE --everybody",
    **{refusal.code: refusal.hint for refusal in LIMIT_REFUSALS if refusal.hint},
    "too-many-waiting": "Leave one first: deskraft waitlist show",
    "password-change-needed": "Choose your own password: deskraft password",
    "invitation-needed": "Where people confirm their address: deskraft invitation ask ADDRESS",
    "invitation-not-found": "The invitations and their ids: deskraft invitation list",
    "factor-not-found": "Your second factors and their ids: deskraft factor list",
    "login-taken": "Is it you? Log in with: deskraft login {login}",
    "token-not-found": "Your access tokens and their ids: deskraft token list",
    "user-not-found": "Find users by a part of their login: deskraft user list ann",
    "session-not-found": "Your sessions and their ids: deskraft sessions",
    "sink-not-found": "The sinks and their ids: deskraft sink list",
    "forbidden": "Log in as an administrator: deskraft login admin",
}


def advise(refused: Refused, **words: str) -> None:
    """Print the suggested next step for a refusal, if its code has one. `words` fill the placeholders in the hint."""
    message = _NEXT.get(refused.code)
    if any(error.pointer.startswith("/answers/") for error in refused.problem.errors):
        message = "The questions: deskraft space question SPACE"
    if message is None:
        return
    try:
        terminal.echo(message.format(**{"space": "", **words}) + context.server_option(), err=True)
    except KeyError:  # A placeholder has no value here, so print the hint without its incomplete command.
        terminal.echo(message.partition(":")[0] + ".", err=True)


def offer(alternatives: Sequence[Alternative], spaces: Mapping[str, Space], command: Command) -> None:
    """Print each free alternative with the command that books it, in aligned columns."""
    rows = [(place.seat_id, render.span_in(place, spaces), command(place)) for place in alternatives]
    widths = [max((len(row[column]) for row in rows), default=0) for column in (0, 1)]
    for seat, when, line in rows:
        terminal.echo(
            f"  {seat:<{widths[0]}}  {when:<{widths[1]}}   {line}{context.server_option()}", err=True
        )


def slots_option(slots: int) -> str:
    """Return " --slots N" for a suggested command, or "" for a single slot."""
    return f" --slots {slots}" if slots > 1 else ""
