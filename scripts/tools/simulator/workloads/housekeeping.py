"""The housekeeping workload, which sends every command that no other workload needs: settings, links, feeds, kiosks and webhooks.

One administrator and one short-lived member work through a fixed round of commands, in their own space, while the faults strike.
The world's checks compare the members' states and snapshots, so they find a command that raises, diverges or is not restored.
Settings that would lock out the other workloads' users get harmless values.
"""

from collections.abc import Iterator
from hashlib import sha256
from itertools import count

from msgspec.structs import replace

from deskraft.statemachine import gates
from deskraft.statemachine.accounts.audit.model import NoteAct
from deskraft.statemachine.accounts.choices.model import AddDevice, Device, RemoveDevice, SetFavourites
from deskraft.statemachine.accounts.deletion.model import DeleteAccount
from deskraft.statemachine.accounts.departures.model import SetLastDay
from deskraft.statemachine.accounts.display_names.model import SetDisplayName
from deskraft.statemachine.accounts.groups.model import PutGroup, RemoveGroup
from deskraft.statemachine.accounts.login_throttle.model import CountLogIns
from deskraft.statemachine.accounts.password_recovery.model import AskReset, FinishReset, RecoverAdministrator
from deskraft.statemachine.accounts.registration import model as registration
from deskraft.statemachine.accounts.service_accounts.model import AddServiceAccount, RemoveServiceAccount
from deskraft.statemachine.accounts.sessions.model import CloseSession, OpenSession, RotateSession
from deskraft.statemachine.accounts.sso.model import Claims, LinkIdentity
from deskraft.statemachine.accounts.sso_settings import model as sso
from deskraft.statemachine.accounts.tokens.model import MakeToken, NoteTokenUse
from deskraft.statemachine.accounts.transfers.model import TransferHoldings
from deskraft.statemachine.accounts.users.model import EndAllSessions, SetBlocked, SetRole
from deskraft.statemachine.booking.assignments import model as assignments
from deskraft.statemachine.booking.bookings.model import BookSeat, DayGrid
from deskraft.statemachine.booking.front_desk.model import WriteNote
from deskraft.statemachine.booking.moves.model import MoveBooking, at_its_time
from deskraft.statemachine.booking.series.model import AnswerSeries, BookSeries, MoveSeries
from deskraft.statemachine.cluster.backups.model import BackupSchedule, ScheduleBackups, SeedBackups
from deskraft.statemachine.cluster.lost_segments.model import GiveUpSegment
from deskraft.statemachine.cluster.peer_tls.model import RequirePeerTls
from deskraft.statemachine.cluster.upgrades.model import HoldUpgrades, RaiseVersion
from deskraft.statemachine.delivery.address_consent.model import DeclineAddress
from deskraft.statemachine.delivery.address_consent.rules import mailbox_of
from deskraft.statemachine.delivery.calendars.model import CloseCalendar, OpenCalendar
from deskraft.statemachine.delivery.mail_texts.model import MailText, PutMailText
from deskraft.statemachine.delivery.notifications.model import (
    AnnounceReports,
    ConfirmAddress,
    RequestCode,
    SetNotifications,
)
from deskraft.statemachine.delivery.sinks import model as sinks
from deskraft.statemachine.imports.model import ImportPeople, NewPerson
from deskraft.statemachine.limits import MAX_CELL
from deskraft.statemachine.protocol import Command
from deskraft.statemachine.spaces.kiosks.model import AddKiosk, RemoveKiosk
from deskraft.statemachine.spaces.pictures.model import AddPicturePart, PutPicture, RemovePicture
from deskraft.statemachine.spaces.spaces.model import (
    ChangeConsent,
    CreateSpace,
    NewSpace,
    Policy,
    ReviseSpace,
    Seat,
)
from deskraft.statemachine.spaces.spaces.rules import rules_of
from deskraft.statemachine.spaces.time_zones.model import NoteZoneData
from deskraft.statemachine.state import State
from deskraft.statemachine.versions import needed
from scripts.tools.simulator.events import stream
from scripts.tools.simulator.workloads.assignments import FIRST
from scripts.tools.simulator.workloads.clients import BOOTSTRAP_AT, Operation
from scripts.tools.simulator.workloads.sso import PROVIDER
from scripts.tools.simulator.workloads.user_actions import FOR_EVER_MS, HEAD, LATER
lazy from scripts.tools.simulator.world import World

ATTIC, ZONE, OFFSETS = "attic", "Africa/Abidjan", ((0, 0),)  # No other workload uses this time zone.
BOOKED_DAYS = (LATER + 288, LATER + 576)  # These days follow the only day of the fixed desk.
SESSION = "s-housekeeper"
EVERY_SECONDS = 0.1  # The mean pause between one command's outcome and the next command.
LIFETIME_MS = 3_600_000
URL = "https://hooks.example.org/"  # The simulator has no transport for webhooks, so nothing is sent there.
# The share of runs that end by logging everybody out. The others keep their sessions for the final checks.
LOG_OUT_SHARE = 0.25

Sender = tuple[str, str]  # (scope of the idempotency key, session id)
Steps = Iterator[tuple[Command, Sender]]
ADMINISTRATOR: Sender = (HEAD, SESSION)
NODE: Sender = ("housekeeping", "")


def _hash(text: str) -> bytes:
    return sha256(text.encode()).digest()


class Housekeeping:
    """The housekeeping workload. Create it before the simulation runs."""

    def __init__(self, world: World) -> None:
        self._world = world
        self._rng = stream(world.seed, "housekeeping")
        self._state = State()  # One member's possibly stale state, from which the next command is built.
        self._steps = self._rounds()
        self._logs_out = self._rng.random() < LOG_OUT_SHARE
        self.operations: list[Operation] = []

    def start(self) -> None:
        """Schedule the first command for the time of the cluster's bootstrap."""
        self._world.at(BOOTSTRAP_AT, self._act)

    def _later(self) -> None:
        self._world.at(self._rng.expovariate(1 / EVERY_SECONDS), self._act)

    def _act(self) -> None:
        world = self._world
        states = [
            node.core.state for node in world.nodes.values() if node.core and node.core.state.bootstrapped
        ]
        if not states:
            self._later()
            return
        self._state = self._rng.choice(states)
        if not world.calm:
            self._send(*next(self._steps))
        elif self._logs_out and any(operation.outcome is None for operation in world.clients.operations):
            self._later()
        elif self._logs_out:
            self._logs_out = False
            self._send(EndAllSessions(tokens=False), ADMINISTRATOR)

    def _send(self, command: Command, sender: Sender) -> None:
        if needed(command, self._state.version) > self._state.version:
            self._later()
            return
        key = f"chore{len(self.operations)}"
        operation = Operation(key, type(command).__name__, command, self._world.now, again=("not-born",))
        self.operations.append(operation)
        self._world.clients.begin(operation, *sender, self._later)

    def _rounds(self) -> Steps:
        for number in count():
            name = f"lodger{number}"
            if SESSION not in self._state.accounts.sessions:
                yield OpenSession(SESSION, HEAD, "hash", "", FOR_EVER_MS), NODE
            if ATTIC not in self._state.spaces.by_id:
                yield (
                    CreateSpace(
                        NewSpace(ATTIC, ATTIC, ZONE, 0, 1440, 60, (Seat("S1", "S1"), Seat("S2", "S2")))
                    ),
                    ADMINISTRATOR,
                )
            # A run with many faults finishes less than one round, so each run begins with another part.
            parts = [
                self._member,
                self._registration,
                self._space,
                self._webhook,
                self._recovery,
                self._cluster,
            ]
            for part in self._rng.sample(parts, len(parts)):
                yield from part(name)

    def _member(self, name: str) -> Steps:
        member, address = (name, f"s-{name}"), f"{name}@example.org"
        yield registration.RegisterUser(name, name, name, "hash"), NODE
        yield CountLogIns(((name, 1),)), NODE
        yield OpenSession(f"s-{name}", name, "hash", "", FOR_EVER_MS), NODE
        yield RotateSession(f"s-{name}", 0, FOR_EVER_MS), NODE
        yield SetDisplayName(name, name.title()), member
        yield SetFavourites(((ATTIC, "S1"),)), member
        yield AddDevice(Device(name, URL, "key", "auth", "en", "kid")), member
        yield OpenCalendar(name, _hash(f"calendar {name}")), member
        yield MakeToken(f"t-{name}", name, _hash(f"token {name}"), ("bookings:read",), LIFETIME_MS), member
        yield NoteTokenUse(f"t-{name}"), NODE
        yield SetNotifications(address, "en", ("confirmed",), 60), member
        yield RequestCode(""), member
        yield ConfirmAddress(address), member
        yield SetNotifications(f"other-{address}", "en", (), 0), member
        yield DeclineAddress(name, mailbox_of(f"other-{address}")), NODE
        if (space := self._state.spaces.by_id.get(ATTIC)) is not None:
            desk = assignments.NewAssignment(name, ATTIC, "S1", name, FIRST, FIRST, assignments.EVERY_WEEKDAY)
            zone = assignments.AssignmentZone(ATTIC, OFFSETS)
            yield assignments.ImportAssignments((desk,), (zone,), (space.revision,)), ADMINISTRATOR
        yield from self._bookings(name, member)
        yield from self._provider(name, member)
        yield RemoveDevice(name), member
        yield CloseCalendar(name), member
        yield CloseSession(), member
        yield SetLastDay(name, FIRST), ADMINISTRATOR
        heir, new_ids = f"heir-{name}", tuple(f"heir-{name}-{number}" for number in range(6))
        yield registration.RegisterUser(heir, heir, heir, "hash"), NODE
        yield TransferHoldings(name, heir, False, new_ids), ADMINISTRATOR
        yield DeleteAccount(name), ADMINISTRATOR
        yield DeleteAccount(heir), ADMINISTRATOR

    def _bookings(self, name: str, member: Sender) -> Steps:
        """Yield a series that needs approval, its approval, a note on it, and its move to the other seat."""
        if (space := self._state.spaces.by_id.get(ATTIC)) is None:
            return
        rules, windows = rules_of(self._state, ATTIC), tuple((day, 24) for day in BOOKED_DAYS)
        if not rules.policy.approval_minutes:
            rules = replace(rules, policy=Policy(approval_minutes=600))
            terms = space.revision, ATTIC, ZONE, 60, rules, (), MAX_CELL
            yield ReviseSpace(ATTIC, *terms, ChangeConsent("", "keep", ""), windows), ADMINISTRATOR
        revision = self._state.spaces.by_id.get(ATTIC, space).revision
        grid, offset = DayGrid(revision, 12, windows), 12 * self._rng.randrange(24)
        items = tuple(BookSeat(f"{name}.{day}", ATTIC, "S1", day + offset, 1, grid) for day in BOOKED_DAYS)
        yield BookSeries(name, "", False, items), member
        yield AnswerSeries(name, approved=True), ADMINISTRATOR
        yield WriteNote(items[0].booking_id, name), ADMINISTRATOR
        booked = (self._state.bookings.by_id.get(item.booking_id) for item in items)
        moves = tuple(
            MoveBooking(booking.revision, at_its_time(booking, "S2", revision))
            for booking in booked
            if booking
        )
        yield MoveSeries(name, moves), member

    def _recovery(self, name: str) -> Steps:
        user_id, secret_hash = f"imported-{name}", _hash(f"reset {name}")
        person = NewPerson(user_id, user_id, user_id, address=f"{user_id}@example.org")
        yield ImportPeople((person,)), ADMINISTRATOR
        yield AskReset(name, secret_hash, user_id, name), NODE
        yield FinishReset(secret_hash, "new"), NODE
        if self._world.settings.undo:  # Earlier seeds are in the corpus, so their runs must not change.
            yield SetRole(user_id, "admin"), ADMINISTRATOR
            yield RecoverAdministrator(user_id, self._state.now_ms, "newer"), NODE
        yield DeleteAccount(user_id), ADMINISTRATOR
        if self._state.version >= gates.SECRETS_HAVE_MAKERS:
            yield from self._secrets(f"maker-{name}")

    def _secrets(self, name: str) -> Steps:
        """Yield an administrator who makes secrets for a service account, and is then blocked and deleted."""
        maker, service_id = (name, f"s-{name}"), f"of-{name}"
        yield registration.RegisterUser(name, name, name, "hash"), NODE
        yield OpenSession(f"s-{name}", name, "hash", "", FOR_EVER_MS), NODE
        yield SetRole(name, "admin"), ADMINISTRATOR
        yield AddServiceAccount(service_id, service_id, service_id, "admin", ""), maker
        for scope in "admin:people", "admin:backup":
            token_id = f"{scope}-{name}"
            yield MakeToken(token_id, name, _hash(token_id), (scope,), LIFETIME_MS, (), service_id), maker
        yield SetBlocked(name, blocked=True), ADMINISTRATOR
        yield DeleteAccount(name), ADMINISTRATOR
        yield RemoveServiceAccount(service_id), ADMINISTRATOR

    def _registration(self, name: str) -> Steps:
        yield registration.SeedRegistration(registration.RegistrationRule(lists_everyone=True)), NODE
        is_open = self._rng.random() < 0.5
        shows = is_open and self._world.settings.staff_lists
        rule = registration.RegistrationRule(
            lists_everyone=is_open, default_shown_to="groups" if shows else ""
        )
        yield registration.SetRegistration(rule), ADMINISTRATOR
        yield PutGroup(name, name, new=True), ADMINISTRATOR
        yield registration.Invite(name, _hash(name), "user", (name,), 1, LIFETIME_MS, "", "en"), ADMINISTRATOR
        yield (
            registration.AskToRegister(f"asked-{name}", _hash(f"asked {name}"), "a@example.org", "en", name),
            NODE,
        )
        yield registration.WithdrawInvitation(name), ADMINISTRATOR
        yield RemoveGroup(name), ADMINISTRATOR

    def _space(self, name: str) -> Steps:
        yield AddKiosk(name, ATTIC, "", name, False, _hash(f"kiosk {name}")), ADMINISTRATOR
        yield PutMailText(MailText(ATTIC, "en", "confirmed", name, "")), ADMINISTRATOR
        yield NoteZoneData(ZONE, OFFSETS), NODE
        # Newer data differs only in the distant future, so its move passes over the space without changing it.
        release = 3000 + len(self.operations)
        yield NoteZoneData(ZONE, (*OFFSETS, (MAX_CELL - release, 12)), f"{release}a"), NODE
        yield AddPicturePart(name.encode()), ADMINISTRATOR
        parts = tuple(part.id for part in self._state.spaces.unused_parts())[-1:]
        yield PutPicture(ATTIC, "", "image/png", 8, 8, 8, b"", parts, ()), ADMINISTRATOR
        yield RemovePicture(ATTIC, ""), ADMINISTRATOR
        yield RemoveKiosk(ATTIC, name), ADMINISTRATOR

    def _webhook(self, name: str) -> Steps:
        yield sinks.CreateWebhook(name, URL, "", (), (), "first", "slack", "en"), ADMINISTRATOR
        yield sinks.ReviseWebhook(name, URL, name, (), ()), ADMINISTRATOR
        yield sinks.SealChatUrl(name, _hash(URL), f"{URL}…", b"sealed"), NODE
        yield sinks.RotateWebhook(name, "second", 1_000), ADMINISTRATOR
        sink = self._state.outbox.sinks.get(name)
        if sink is not None and (rows := self._state.feed.after(sink.cursor, 2)):
            buried = tuple(sinks.MoveToDeadLetter(row[:2], 9, "refused") for row in rows)
            yield sinks.Settle(name, sink.turn, buried[-1].place, 0, (), (), buried, "", ""), NODE
            yield sinks.ReplayLetters(name, (buried[0].place,)), ADMINISTRATOR
        yield sinks.DropLetters(name, ()), ADMINISTRATOR
        yield sinks.SetSink(name, "paused"), ADMINISTRATOR
        yield sinks.RemoveSink(name), ADMINISTRATOR
        if not self._world.settings.sinks:  # In the other runs the leader's outbox opens this sink.
            yield sinks.OpenSink("mail", "mail", from_beginning=False), NODE
            yield sinks.RemoveSink("mail"), ADMINISTRATOR

    def _provider(self, name: str, member: Sender) -> Steps:
        first, second = (sso.Sealed(((name, b""),), (), secret) for secret in (b"first", b"second"))
        provider = replace(PROVIDER, id=name, issuer=f"https://{name}.example.org", secret=first)
        yield sso.SeedProviders((provider,)), NODE
        yield sso.PutProvider(provider), ADMINISTRATOR
        yield sso.ResealSecret(name, first, second), NODE
        claims = Claims(name, provider.issuer, name, "", name, name, "", ("staff",))
        yield LinkIdentity(f"link-{name}", claims), member
        yield sso.SetBreakGlass(()), ADMINISTRATOR
        yield sso.RemoveProvider(name), ADMINISTRATOR

    def _cluster(self, name: str) -> Steps:
        yield SeedBackups(BackupSchedule(60, 2, "/backups")), NODE
        yield ScheduleBackups(60, self._rng.randint(1, 9), f"/{name}"), ADMINISTRATOR
        yield RequirePeerTls(required=self._rng.random() < 0.5), NODE
        yield HoldUpgrades(held=False), ADMINISTRATOR
        yield RaiseVersion(self._state.version), NODE  # This is a late copy of what `upgrades` proposes.
        yield AnnounceReports(self._rng.randint(1, 12)), NODE
        yield NoteAct("member-added", name, ""), ADMINISTRATOR
        # The archive's checks need every segment, so this names one that does not exist.
        yield GiveUpSegment(1 << 20), ADMINISTRATOR
