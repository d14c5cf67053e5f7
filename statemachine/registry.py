"""`@rule` declares the function that applies a command, with the command's traits; `@timer_handler` the one that a timer runs.

The dispatcher, the disk reserve, the API and the reference read the traits from here (`dispatch.RULES`); there is no other list of commands.
"""

from __future__ import annotations

from collections.abc import Callable, Iterable
from typing import Any, Concatenate, ParamSpec, TypeVar

from msgspec import Struct

from deskraft.statemachine.booking.bookings.model import BookSeat
from deskraft.statemachine.context import ApplyContext
from deskraft.statemachine.outcomes import Outcome
from deskraft.statemachine.protocol import Envelope
from deskraft.statemachine.store.tables import Tables

C = TypeVar("C", bound=Struct)
P = ParamSpec("P")  # optional arguments, for other rules that call it
Apply = Callable[Concatenate[Tables, ApplyContext, Envelope, C, P], Outcome]
StepUpCondition = Callable[[Tables, str, C], bool]  # of the tables, the user's id and the command
Places = Callable[[Any], Iterable[BookSeat]]  # of the command
Fire = Callable[[Tables, ApplyContext, str], None]  # gets the timer's subject without its prefix
OnSkip = Callable[[Tables, str], None]  # likewise


class Rule(Struct, frozen=True, kw_only=True):
    """How one command is applied. The traits are part of the rules: a released command keeps those that decide its outcome."""

    apply: Apply[Any, ...]
    session: bool  # It needs a valid session or API token.
    admin: bool  # Only administrators may send it; checked before anything that the rule checks.
    by_token: bool  # An API token may send it.
    step_up: bool | StepUpCondition[Any]  # A user with a second factor must have shown it recently.
    with_one_time_password: bool  # It is allowed before a one-time password has been replaced.
    before_enrolment: bool  # It is allowed before a required second factor has been added.
    grows: bool  # It may enlarge the state, so it is refused while the disks are nearly full.
    bulk: bool  # Its work grows with the request or the data, so it has the bulk allowance of an entry.
    attributed: bool  # It carries the caller's address and device, and may enter the security log.
    places: Places | None  # It takes or waits for seats; earlier waiters are served first.
    # It takes seats for whole dates, so it waits for all deferred work of the spaces that it names.
    takes_dates: bool

    def needs_step_up(self, tables: Tables, user_id: str, command: Struct) -> bool:
        """Whether this command of this user is sensitive."""
        return self.step_up if isinstance(self.step_up, bool) else self.step_up(tables, user_id, command)


REGISTERED: dict[type, Rule] = {}  # complete once `dispatch` has been imported


def rule(
    command: type[C],
    *,
    session: bool = True,
    admin: bool = False,
    by_token: bool | None = None,
    step_up: bool | StepUpCondition[C] | None = None,
    with_one_time_password: bool = False,
    before_enrolment: bool = False,
    grows: bool = True,
    bulk: bool = False,
    attributed: bool = True,
    places: Callable[[C], Iterable[BookSeat]] | None = None,
    takes_dates: bool = False,
) -> Callable[[Apply[C, P]], Apply[C, P]]:
    """Register the rule of a command; `Rule` explains the traits.

    A command of `accounts` that has a session must state `by_token` and `step_up`. Elsewhere a token may send it, without a step-up.
    Say `grows=False` only of a command that stores nothing lasting, frees something, or is bounded and needed in order to free something.
    """
    if not session and (admin or by_token is not None or step_up is not None):
        raise TypeError(
            f"{command.__name__} has no session, so admin, by_token and step_up would not be checked"
        )
    if session and "accounts" in command.__module__.split(".") and None in (by_token, step_up):
        raise TypeError(f"the rule of {command.__name__} must state by_token and step_up")

    def register(apply: Apply[C, P]) -> Apply[C, P]:
        if command in REGISTERED:
            raise TypeError(f"{command.__name__} has two rules")
        REGISTERED[command] = Rule(
            apply=apply,
            session=session,
            admin=admin,
            by_token=session and by_token is not False,
            step_up=step_up or False,
            with_one_time_password=with_one_time_password,
            before_enrolment=before_enrolment,
            grows=grows,
            bulk=bulk,
            attributed=attributed,
            places=places,
            takes_dates=takes_dates,
        )
        return apply

    return register


class TimerHandler(Struct, frozen=True):
    """What happens when a timer of one kind is due."""

    fire: Fire  # It must cancel the timer or set it again.
    # Runs instead of `fire` when an operator skips the timer, which is then suspended.
    on_skip: OnSkip | None


TIMER_HANDLERS: dict[str, TimerHandler] = {}  # by prefix; complete once `dispatch` has been imported


def timer_handler(prefix: str, *, on_skip: OnSkip | None = None) -> Callable[[Fire], Fire]:
    """Register the handler of the timers with this prefix (`store/timers.py`), in a feature's `rules.py` or a module that it imports."""

    def register(fire: Fire) -> Fire:
        if prefix in TIMER_HANDLERS:
            raise TypeError(f"the timer {prefix} has two handlers")
        TIMER_HANDLERS[prefix] = TimerHandler(fire, on_skip)
        return fire

    return register
