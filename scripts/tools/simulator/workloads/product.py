"""The `product` workload, which exercises all features alongside the basic clients of a simulation.

The users in `people` book baskets and series, join waitlists, move bookings and check in. Administrators close days, retire
seats, set policies, block users, reset passwords and change roles. Some runs add clerks, who act for other users and gain and
lose the front-desk role. In those runs, one seat is reserved for a group with changing members, and regular users name
deputies, book for each other and share where they sit.

The workload uses its own spaces and users, so the linearizability history contains only plain bookings. At the end, `promises`
checks its guarantees against the event feed and the responses.
"""

from collections.abc import Iterator
from dataclasses import dataclass

from deskraft.statemachine import gates
from deskraft.statemachine.accounts.registration.model import RegisterUser
from deskraft.statemachine.accounts.sessions.model import OpenSession
from deskraft.statemachine.accounts.transfers.model import TransferHoldings
from deskraft.statemachine.accounts.users.model import SetRole, SetStaff
from deskraft.statemachine.archive.rows import decode_facts
from deskraft.statemachine.booking.checkin.model import SetCheckIn
from deskraft.statemachine.protocol import Command
from deskraft.statemachine.spaces.spaces.model import CreateSpace, NewSpace, Seat
from deskraft.statemachine.state import State
from deskraft.statemachine.versions import SINCE, VERSION
from scripts.tools.model.rooms import violations as room_violations
from scripts.tools.simulator.events import stream
from scripts.tools.simulator.workloads import (
    any_desks,
    assignments,
    factors,
    invitations,
    meeting_series,
    no_shows,
    questions,
    rooms,
    staff_lists,
    undo,
)
from scripts.tools.simulator.workloads.clients import BOOTSTRAP_AT, Operation
from scripts.tools.simulator.workloads.deferral import with_review
from scripts.tools.simulator.workloads.passes import pass_complaints, pass_keeper
from scripts.tools.simulator.workloads.product_checks import complaints
from scripts.tools.simulator.workloads.quotas import dated, quota_keeper
from scripts.tools.simulator.workloads.service_accounts import program, token_complaints
from scripts.tools.simulator.workloads.user_actions import (
    ANNEX,
    CLERKS,
    CLOSES,
    CORNER,
    DEPUTY,
    FOR_EVER_MS,
    HEAD,
    OPENS,
    SEATS,
    ZONE,
    Chosen,
    Person,
    account,
    administrator,
    clerk,
    colleague,
    furnisher,
    regular,
    zone_keeper,
)
lazy from scripts.tools.simulator.world import World

REGULARS = ("r1", "r2", "r3", "r4")
GRACE_MINUTES = 3
# The probability that a regular user's action involves colleagues, in runs with clerks.
COLLEAGUES_SHARE = 0.3
FIXED_DESKS_SHARE = 0.3  # The probability that an action concerns fixed desks, in runs that have them.
FACTOR_SHARE = 0.4  # The probability that an action concerns second factors, in runs that have them.
QUOTA_SHARE = 0.4  # The probability that an administrator's action concerns quotas, in runs that have them.
PASSES_SHARE = 0.6  # The probability that an administrator's action concerns passes, in runs that have them.
MEETINGS_SHARE = 0.4  # The probability that a regular user's action concerns meetings, in runs with rooms.
SERIES_SHARE = 0.5  # The probability that a meeting action concerns a series, in `version_4` runs.
STAFF_LISTS_SHARE = 0.08  # The probability that an administrator imports a staff list, in `staff_lists` runs.
# The probability that an administrator's action concerns invitations, in `version_4` runs.
INVITATIONS_SHARE = 0.3
# The probability that an administrator hands over a user's holdings, in runs with rooms.
TRANSFERS_SHARE = 0.2
# The probability that the head administrator's turn concerns service accounts, in runs that have them.
PROGRAMS_SHARE = 0.6
UNDO_SHARE = 0.1  # The probability that a regular user or a clerk restores a cancelled booking.
STAFF_SHARE = 0.25  # The probability that an administrator reassigns a clerk, in runs with clerks.
FURNISH_SHARE = 0.15  # The probability of a `furnisher` action, if no staff or zone action was chosen.
ZONE_SHARE = 0.25  # The probability of a `zone_keeper` action, if no staff action was chosen.
ADMINISTRATORS_SHARE = 0.4  # How often an administrator acts, relative to a regular user.
BEGINS_AFTER = 1.0  # Seconds between the cluster's bootstrap and the start of this workload.
FINAL = ("not-born",)  # The only outcome that is retried; after any other, the user chooses a new action.


@dataclass
class Act:
    """One action of a simulated user. For a change with a dry run, `listed` holds the ids of the bookings that the dry run reported."""

    operation: Operation
    person: str
    session: str
    listed: tuple[str, ...] = ()
    version: int = VERSION  # The rules version when the action was chosen.


class Product:
    """The workload that exercises all product features. Create it before the simulation runs."""

    def __init__(
        self,
        world: World,
        every_seconds: float,
        *,
        front_desk: bool = False,
        quotas: bool = False,
        programs: bool = False,
        fixed_desks: bool = False,
        second_factors: bool = False,
        passes: bool = False,
        meetings: bool = False,
    ) -> None:
        self._world = world
        self._every_seconds = every_seconds
        self._rng = stream(world.seed, "product")
        self._undo_rng = stream(world.seed, "undo")
        self._no_shows_rng = stream(world.seed, "no-shows")
        self._any_desks_rng = stream(world.seed, "any desks")
        self._answers_rng = stream(world.seed, "answers")
        self._clerks = CLERKS if front_desk else ()
        self._quotas = quotas
        # The quota workload's limits would override the policy that requires passes.
        self._passes = passes and not quotas
        self._programs = programs
        self._meetings = meetings
        self._fixed_desks = fixed_desks
        self._second_factors = second_factors
        self._people = {user_id: Person(user_id) for user_id in (HEAD, DEPUTY, *REGULARS, *self._clerks)}
        self.acts: list[Act] = []

    def start(self) -> None:
        """Schedule the workload's setup for shortly after the cluster's bootstrap."""
        self._world.at(BOOTSTRAP_AT + BEGINS_AFTER, lambda: self._prepare(self._preparations()))

    def _preparations(self) -> Iterator[tuple[str, Command, str]]:
        seats = tuple(Seat(seat, seat) for seat in SEATS)
        yield "log-in", OpenSession("s-head", HEAD, "hash", "", FOR_EVER_MS), ""
        yield "create", CreateSpace(NewSpace(ANNEX, ANNEX, ZONE, OPENS, CLOSES, 60, seats)), "s-head"
        yield "create", CreateSpace(NewSpace(CORNER, CORNER, "UTC", 0, 1440, 5, seats)), "s-head"
        yield "check-in-rule", SetCheckIn(CORNER, GRACE_MINUTES), "s-head"
        for user_id in (DEPUTY, *REGULARS, *self._clerks):
            yield "register", RegisterUser(user_id, user_id, user_id, "hash"), ""
        yield "role", SetRole(DEPUTY, "admin"), "s-head"
        for user_id in self._clerks:
            yield "staff", SetStaff(user_id, (ANNEX,)), "s-head"

    def _prepare(self, left: Iterator[tuple[str, Command, str]]) -> None:
        following = next(left, None)
        if following is None:
            self._people[HEAD].session = "s-head"
            self._act()
            return
        kind, command, session = following
        operation = Operation(f"prepare{len(self.acts)}", kind, command, self._world.now, again=FINAL)
        self.acts.append(Act(operation, HEAD, session))
        self._world.clients.begin(operation, HEAD if session else "x", session, lambda: self._prepare(left))

    def _act(self) -> None:
        world = self._world
        rng = self._rng
        if world.calm:
            return
        world.at(rng.expovariate(1 / self._every_seconds), self._act)
        free = [person for person in self._people.values() if not person.busy and not person.gone]
        states = [node.core.state for node in world.nodes.values() if node.core is not None]
        if not free or not states:
            return
        weights = [ADMINISTRATORS_SHARE if person.id in (HEAD, DEPUTY) else 1 for person in free]
        person = rng.choices(free, weights)[0]
        state = rng.choice(states)
        if (
            CORNER not in state.spaces.by_id
            or person.id not in state.accounts.users
            or DEPUTY not in state.accounts.users
        ):
            return
        if not state.accounts.users[person.id].login_key:
            person.gone = True
            return
        name = f"p{len(self.acts)}"
        listed: tuple[str, ...] = ()
        version_4 = world.settings.version_4 and state.version >= SINCE["ChangeSeries"]
        if not person.session or person.one_time:
            chosen = account(person, name, state, rng)
            chosen = factors.with_proof(chosen, state, rng)
        elif (
            self._meetings and person.id in (HEAD, DEPUTY) and state.version > 2 and not rooms.is_ready(state)
        ):
            chosen = rooms.set_up(state)
        elif (restoring := self._undo(person.id, state)) is not None:
            chosen = restoring
        elif (ending := self._no_show(person.id, state)) is not None:
            chosen = ending
        elif (
            self._meetings
            and person.id in REGULARS
            and rooms.is_ready(state)
            and rng.random() < MEETINGS_SHARE
        ):
            about_series = version_4 and rng.random() < SERIES_SHARE
            next_act = meeting_series.next_act if about_series else rooms.next_act
            chosen = next_act(person.id, name, state, REGULARS, rng)
        elif self._second_factors and state.version > 1 and rng.random() < FACTOR_SHARE:
            chosen = factors.next_act(person.id, name, state, REGULARS, rng)
        elif self._fixed_desks and state.version >= SINCE["AssignSeat"] and rng.random() < FIXED_DESKS_SHARE:
            chosen = assignments.next_act(person.id, name, state, REGULARS, rng)
        elif person.id in REGULARS and self._clerks and rng.random() < COLLEAGUES_SHARE:
            chosen = colleague(person, name, state, REGULARS, rng)
        elif person.id in REGULARS:
            chosen_or_none = regular(person, name, state, rng)
            if chosen_or_none is None:
                return
            chosen = chosen_or_none
        elif person.id in self._clerks:
            chosen = clerk(name, state, REGULARS, rng)
        elif (
            self._meetings
            and version_4
            and state.version >= SINCE["TransferHoldings"]
            and rng.random() < TRANSFERS_SHARE
        ):
            giver, receiver = rng.sample(REGULARS, 2)
            new_ids = tuple(f"{name}-{number}" for number in range(rng.choice((2, 6, 40))))
            chosen = "transfer", TransferHoldings(giver, receiver, rng.random() < 0.5, new_ids)
        elif (
            world.settings.staff_lists
            and state.version >= SINCE["NewPerson.address_from"]
            and rng.random() < STAFF_LISTS_SHARE
            and (staff_list := staff_lists.next_act(name, state, rng))
        ):
            chosen = staff_list
        elif version_4 and rng.random() < INVITATIONS_SHARE:
            person, chosen = invitations.next_act(person, name, state, self.acts, rng)
        elif self._programs and person.id == HEAD and state.version > 1 and rng.random() < PROGRAMS_SHARE:
            person, chosen = program(person, name, state, rng)
        elif self._passes and state.version > 2 and rng.random() < PASSES_SHARE:
            desk_hours = world.settings.desk_hours and state.version >= SINCE["desk_hour"]
            own_month = world.settings.own_month and state.version >= SINCE["StartPlan.pays_for"]
            chosen = pass_keeper(
                name, state, REGULARS, rng, version_4=version_4, desk_hours=desk_hours, own_month=own_month
            )
        elif self._quotas and rng.random() < QUOTA_SHARE:
            chosen = quota_keeper(person.id, name, state, REGULARS, rng)
        elif self._clerks and rng.random() < STAFF_SHARE:
            desks = rng.choice(((), (ANNEX,), (CORNER,), (ANNEX, CORNER)))
            chosen = "staff", SetStaff(rng.choice(self._clerks), desks)
        elif self._clerks and rng.random() < ZONE_SHARE:
            chosen = zone_keeper(name, state, REGULARS, rng)
        elif self._clerks and state.version >= gates.NEVER_BOOKED_TRACKED and rng.random() < FURNISH_SHARE:
            chosen = furnisher(name, state, rng)
        else:
            others = (*REGULARS, *self._clerks)
            present = [user_id for user_id in others if not self._people[user_id].gone]
            chosen_or_none, listed = administrator(person, name, state, present or [DEPUTY], rng)
            if chosen_or_none is None:
                return
            chosen = chosen_or_none
            if world.settings.defers:
                chosen = chosen[0], with_review(chosen[1], len(listed), state)
        if world.settings.any_desks and state.version >= SINCE["BookFirstFree"]:
            chosen = any_desks.widened(chosen, self._any_desks_rng)
        if world.settings.answers and state.version >= SINCE["Answer"]:
            chosen = chosen[0], questions.with_answers(chosen[1], name, self._answers_rng)
        self._do(person, name, *chosen, listed, state.version)

    def _undo(self, user_id: str, state: State) -> Chosen | None:
        is_clerk = user_id in self._clerks
        rng = self._undo_rng
        if state.version < SINCE["RestoreBooking"] or not self._world.settings.undo:
            return None
        if not (is_clerk or user_id in REGULARS) or rng.random() >= UNDO_SHARE:
            return None
        return undo.next_act(user_id, state, rng, is_clerk=is_clerk)

    def _no_show(self, user_id: str, state: State) -> Chosen | None:
        if state.version < SINCE["MarkNoShow"] or not self._world.settings.no_shows:
            return None
        return no_shows.next_act(user_id, state, self._no_shows_rng, GRACE_MINUTES)

    def _do(
        self, person: Person, name: str, kind: str, command: Command, listed: tuple[str, ...], version: int
    ) -> None:
        command = dated(command) if self._quotas or self._passes else command
        operation = Operation(name, kind, command, self._world.now, again=FINAL)
        operation.user = person.id
        logging_in = kind == "log-in"
        act = Act(operation, person.id, "" if logging_in else person.session, listed, version)
        self.acts.append(act)
        person.busy = True
        scope = f"login:{person.id}" if logging_in else person.id
        self._world.clients.begin(operation, scope, act.session, lambda: self._learn(person, operation))

    def _learn(self, person: Person, operation: Operation) -> None:
        """Update the user's view of their session and password from an operation's outcome."""
        assert operation.outcome is not None
        person.busy = False
        code = operation.outcome.code
        kind = operation.kind
        if code == "unauthenticated" or (kind in ("log-out-everywhere", "erase") and code == "ok"):
            person.session = ""
            person.one_time = False
        elif code == "password-change-needed":
            person.one_time = True
        elif kind == "log-in" and code == "ok":
            person.session = f"s-{operation.key}"
        elif kind == "change-password":
            person.one_time = False
            person.password = f"own-{operation.key}" if code == "ok" else person.password
            person.session = person.session if code == "ok" else ""
        if kind == "erase" and code == "ok":
            person.gone = True

    def complaints(self, state: State) -> list[str]:
        """Return a message for each product guarantee that the final state violates."""
        stored = self._world.archives.bookings(state) if state.archive.view().stored else ()
        pending = (decode_facts(row.facts).id for row in state.archive.view().pending)
        bookings = {*state.bookings.by_id, *pending, *stored}
        return [
            *complaints(self.acts, state, bookings, defers=self._world.settings.defers),
            *(assignments.complaints(state) if self._fixed_desks else ()),
            *room_violations(state),
            *meeting_series.complaints(self.acts, state),
            *questions.complaints(self.acts, state),
            *invitations.complaints(self.acts, state),
            *staff_lists.complaints(self.acts, state),
            *token_complaints(self.acts, state),
            *(pass_complaints(self.acts, state, REGULARS) if self._passes else ()),
            *factors.complaints([act.operation for act in self.acts]),
            *factors.policy_complaints([act.operation for act in self.acts], state),
        ]
