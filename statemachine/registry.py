"""`@rule` registers the function that applies a command, with the command's traits. `@timer_handler` registers a timer's handler.

The dispatcher, the disk reserve, the API and the reference read the traits from here (`dispatch.RULES`); there is no other list
of commands.
"""

from collections.abc import Callable, Iterable
from typing import Any, Concatenate

from msgspec import Struct

from deskraft.statemachine.booking.bookings.model import BookSeat
from deskraft.statemachine.context import ApplyContext
from deskraft.statemachine.outcomes import Outcome
from deskraft.statemachine.protocol import Envelope
from deskraft.statemachine.store.tables import Tables

# `P` stands for a rule's optional extra arguments, which other rules may pass when they call it.
type Apply[C: Struct, **P] = Callable[Concatenate[Tables, ApplyContext, Envelope, C, P], Outcome]
# The arguments are the tables, the user id and the command.
type StepUpCondition[C: Struct] = Callable[[Tables, str, C], bool]
Places = Callable[[Any], Iterable[BookSeat]]  # Returns the seats and times that a command requests.
Fire = Callable[[Tables, ApplyContext, str], None]  # The string is the timer's subject without its prefix.
OnSkip = Callable[[Tables, str], None]  # The string is the timer's subject without its prefix.


class Rule(Struct, frozen=True, kw_only=True):
    """A command's apply function and traits. Traits that affect outcomes must not change once the command is released."""

    apply: Apply[Any, ...]
    session: bool  # The command needs a valid session or API token.
    admin: bool  # Only administrators may send the command; checked before the rule's own checks.
    by_token: bool  # The command may be sent with an API token.
    step_up: bool | StepUpCondition[Any]  # A sender with a second factor must have used it recently.
    with_one_time_password: bool  # The command is allowed before a one-time password has been replaced.
    before_enrolment: bool  # The command is allowed before a required second factor has been enrolled.
    grows: bool  # The command may enlarge the state, so it is refused while the disks are nearly full.
    bulk: bool  # The command's work grows with the request or the data, so it uses the bulk work budget.
    attributed: bool  # The command carries the caller's address and device, for the security log.
    places: Places | None  # The command requests seats; earlier waitlist entries are served first.
    takes_dates: bool  # The command takes seats for whole dates, so it waits for its spaces' deferred work.
    waits_for_closures: bool  # Pending cancellations of the users' bookings come first, as limits count them.
    waits_for_upgrade: bool  # The command waits until an upgrade has examined addresses and secrets.

    def needs_step_up(self, tables: Tables, user_id: str, command: Struct) -> bool:
        """Return whether this user must have verified a second factor recently to send this command."""
        return self.step_up if isinstance(self.step_up, bool) else self.step_up(tables, user_id, command)


REGISTERED: dict[type, Rule] = {}  # Complete only after `dispatch` has been imported.


def rule[C: Struct, **P](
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
    waits_for_closures: bool | None = None,
    waits_for_upgrade: bool | None = None,
) -> Callable[[Apply[C, P]], Apply[C, P]]:
    """Register the rule of a command; `Rule` explains the traits.

    A command in the `accounts` package that needs a session must set `by_token` and `step_up` explicitly. Other commands allow
    tokens and need no step-up by default. Set `grows=False` only if the command stores nothing permanent, frees a resource, or
    is bounded and needed in order to free a resource.

    A command in `booking` must state `waits_for_closures`, unless it has `places`, which imply it. A command
    in `accounts` or `imports` must state `waits_for_upgrade`.
    """
    packages = command.__module__.split(".")
    if not session and (admin or by_token is not None or step_up is not None):
        raise TypeError(
            f"{command.__name__} has no session, so admin, by_token and step_up would not be checked"
        )
    if session and "accounts" in packages and None in (by_token, step_up):
        raise TypeError(f"the rule of {command.__name__} must state by_token and step_up")
    if "booking" in packages and places is None and waits_for_closures is None:
        raise TypeError(f"the rule of {command.__name__} must state waits_for_closures")
    if ("accounts" in packages or "imports" in packages) and waits_for_upgrade is None:
        raise TypeError(f"the rule of {command.__name__} must state waits_for_upgrade")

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
            waits_for_closures=places is not None or bool(waits_for_closures),
            waits_for_upgrade=bool(waits_for_upgrade),
        )
        return apply

    return register


class TimerHandler(Struct, frozen=True):
    """The callbacks for one kind of timer."""

    fire: Fire  # Runs when the timer is due, and must cancel or reschedule the timer.
    # Runs instead of `fire` when an operator skips the timer, which is then suspended.
    on_skip: OnSkip | None


# Keyed by timer prefix. Complete only after `dispatch` has been imported.
TIMER_HANDLERS: dict[str, TimerHandler] = {}


def timer_handler(prefix: str, *, on_skip: OnSkip | None = None) -> Callable[[Fire], Fire]:
    """Register the handler of the timers with this prefix (`store/timers.py`). Use in a feature's `rules.py` or a module that it imports."""

    def register(fire: Fire) -> Fire:
        if prefix in TIMER_HANDLERS:
            raise TypeError(f"the timer {prefix} has two handlers")
        TIMER_HANDLERS[prefix] = TimerHandler(fire, on_skip)
        return fire

    return register
