"""The replicated state: `apply` takes the entries of the log, in order, and nothing else changes anything.

**Pure.** What `apply` does depends on the state and the payload alone. Time is the batch's stamp, kept from running backwards;
randomness, hashing and time zones are resolved before the command is proposed.

**Refusals are values.** `apply` never raises for anything that a client or a damaged envelope can cause. It raises UnknownVersionError
at the entry that raises the cluster to a version that this program does not know (`versions.py`). An undecodable envelope yields
`malformed`; rules validate first and mutate afterwards.

**Exactly once.** An outcome is cached under (scope, key) and returned on a retry; the order of the checks in `_decide` is what makes a
retry safe: the cache lookup comes before the deadline, the session and the rules, all of which may have changed since the first time.

**Digest.** Each entry chains a hash over the one before, the index, the payload, the encoded outcomes and the archive's hash. Members
whose logs or outcomes differ have different digests from that entry on. A row that changes without an entry does not show in it before
some outcome depends on that row: `FrozenState.checksum` covers the rows.
"""

from __future__ import annotations

from collections.abc import Callable, Iterable, Sequence
from functools import partial
from hashlib import blake2b
from typing import Any

from msgspec import Struct

from deskraft.statemachine import upkeep as timers
from deskraft.statemachine.accounts.audit import rules as audit
from deskraft.statemachine.accounts.audit.model import NoteAct
from deskraft.statemachine.accounts.choices import rules as own_choices
from deskraft.statemachine.accounts.choices.model import (
    AddDevice,
    Follow,
    RemoveDevice,
    SetDeputies,
    SetFavourites,
    ShowTo,
)
from deskraft.statemachine.accounts.deletion import rules as deletion
from deskraft.statemachine.accounts.deletion.model import DeleteAccount
from deskraft.statemachine.accounts.factors import rules as factors
from deskraft.statemachine.accounts.factors.model import (
    AddFactor,
    PasskeyLogIn,
    RemoveFactor,
    RenewRecoveryCodes,
    RequireFactors,
    ResetFactors,
    StepUp,
)
from deskraft.statemachine.accounts.groups import rules as groups
from deskraft.statemachine.accounts.groups.model import ChangeGroup, PutGroup, RemoveGroup
from deskraft.statemachine.accounts.login_throttle import rules as login_throttle
from deskraft.statemachine.accounts.login_throttle.model import CountLogIns
from deskraft.statemachine.accounts.password_recovery import rules as password_recovery
from deskraft.statemachine.accounts.password_recovery.model import AskReset, FinishReset
from deskraft.statemachine.accounts.registration import rules as registration
from deskraft.statemachine.accounts.registration.model import (
    AskToRegister,
    Invite,
    RegisterUser,
    SetRegistration,
    WithdrawInvitation,
)
from deskraft.statemachine.accounts.security_log import rules as security_log
from deskraft.statemachine.accounts.security_log.model import DisownRecord, NoteFailures
from deskraft.statemachine.accounts.service_accounts import rules as service_accounts
from deskraft.statemachine.accounts.service_accounts.model import AddServiceAccount, RemoveServiceAccount
from deskraft.statemachine.accounts.sessions import rules as users
from deskraft.statemachine.accounts.sessions.model import CloseSession, OpenSession, RotateSession, Session
from deskraft.statemachine.accounts.sso import rules as sso
from deskraft.statemachine.accounts.sso.model import (
    AnswerApplicant,
    LinkIdentity,
    ProviderLogIn,
    ProviderLogOut,
    UnlinkIdentity,
)
from deskraft.statemachine.accounts.sso_settings import rules as sso_settings
from deskraft.statemachine.accounts.sso_settings.model import (
    PutProvider,
    RemoveProvider,
    ResealSecret,
    SeedProviders,
    SetBreakGlass,
)
from deskraft.statemachine.accounts.tokens import rules as access_tokens
from deskraft.statemachine.accounts.tokens.model import MakeToken, NoteTokenUse, RevokeToken
from deskraft.statemachine.accounts.user_limits import rules as own_limits
from deskraft.statemachine.accounts.user_limits.model import SetLimits
from deskraft.statemachine.accounts.users import rules as administration
from deskraft.statemachine.accounts.users.model import (
    ChangePassword,
    EndAllSessions,
    EndSessions,
    EndSessionsOf,
    EraseAccount,
    ResetPassword,
    SetBlocked,
    SetRole,
    SetStaff,
    User,
)
from deskraft.statemachine.archive import settling
from deskraft.statemachine.booking.approval import rules as approval
from deskraft.statemachine.booking.approval.model import AnswerRequest
from deskraft.statemachine.booking.baskets import rules as baskets
from deskraft.statemachine.booking.baskets.model import BookTogether
from deskraft.statemachine.booking.bookings import history
from deskraft.statemachine.booking.bookings import rules as bookings
from deskraft.statemachine.booking.bookings.model import Booking, BookingChange, BookSeat, CancelBooking
from deskraft.statemachine.booking.checkin import rules as checkin
from deskraft.statemachine.booking.checkin.model import CheckIn, SetCheckIn
from deskraft.statemachine.booking.front_desk import rules as front_desk
from deskraft.statemachine.booking.front_desk.model import BookFor, WriteNote
from deskraft.statemachine.booking.moves import rules as moves
from deskraft.statemachine.booking.moves.model import MoveBooking
from deskraft.statemachine.booking.series import rules as series
from deskraft.statemachine.booking.series.model import BookSeries, CancelSeries, GiveUpDays, MoveSeries
from deskraft.statemachine.booking.waitlist import rechecks
from deskraft.statemachine.booking.waitlist import rules as waitlist
from deskraft.statemachine.booking.waitlist.model import JoinWaitlist, LeaveWaitlist
from deskraft.statemachine.budget import BOUNDED_VERSION, CommandBudget, allow_upkeep
from deskraft.statemachine.cluster.backups import rules as backups
from deskraft.statemachine.cluster.backups.model import ScheduleBackups, SeedBackups
from deskraft.statemachine.cluster.bootstrap import rules as bootstrap
from deskraft.statemachine.cluster.bootstrap.model import BirthCluster
from deskraft.statemachine.cluster.keys import rules as key_ring
from deskraft.statemachine.cluster.keys.model import (
    AddDataKey,
    RenewSigningKey,
    RewrapDataKey,
    RotateSigningKey,
)
from deskraft.statemachine.cluster.lost_segments import rules as giving_up
from deskraft.statemachine.cluster.lost_segments.model import GiveUpSegment
from deskraft.statemachine.cluster.peer_tls import rules as peer_tls
from deskraft.statemachine.cluster.peer_tls.model import RequirePeerTls
from deskraft.statemachine.cluster.upgrades import rules as upgrades
from deskraft.statemachine.cluster.upgrades.model import HoldUpgrades, RaiseVersion
from deskraft.statemachine.delivery.address_consent import rules as address_consent
from deskraft.statemachine.delivery.address_consent.model import DeclineAddress
from deskraft.statemachine.delivery.calendars import rules as calendar_feed
from deskraft.statemachine.delivery.calendars.model import CloseCalendar, OpenCalendar
from deskraft.statemachine.delivery.mail_texts import rules as mail_texts
from deskraft.statemachine.delivery.mail_texts.model import PutMailText
from deskraft.statemachine.delivery.notifications import rules as notifications
from deskraft.statemachine.delivery.notifications.model import (
    AnnounceReports,
    ConfirmAddress,
    SetNotifications,
)
from deskraft.statemachine.delivery.sinks import rules as sinks
from deskraft.statemachine.delivery.sinks.model import (
    CreateWebhook,
    DropLetters,
    OpenSink,
    RemoveSink,
    ReplayLetters,
    ReviseWebhook,
    RotateWebhook,
    SetSink,
    Settle,
)
from deskraft.statemachine.disk_pressure import grows
from deskraft.statemachine.limits import (
    MAX_FINGERPRINT_BYTES,
    MAX_KEY_CHARS,
    MAX_SCOPE_CHARS,
    REFUSALS_KEPT_PER_SCOPE,
)
from deskraft.statemachine.outcomes import Code, Outcome, Remembered
from deskraft.statemachine.protocol import (
    KEEP_NODE_KEY_MS,
    AttributedEnvelope,
    Command,
    Envelope,
    Event,
    decode_batch,
    decode_envelope,
)
from deskraft.statemachine.snapshot import codec
from deskraft.statemachine.snapshot.codec import FrozenState, SnapshotError
from deskraft.statemachine.spaces.imports import rules as imports
from deskraft.statemachine.spaces.imports.model import ImportBookings, ImportPeople, ImportSeats
from deskraft.statemachine.spaces.kiosks import rules as kiosks
from deskraft.statemachine.spaces.kiosks.model import AddKiosk, RemoveKiosk
from deskraft.statemachine.spaces.pictures import rules as pictures
from deskraft.statemachine.spaces.pictures.model import PutPicture, RemovePicture
from deskraft.statemachine.spaces.spaces import rules as spaces
from deskraft.statemachine.spaces.spaces.model import CreateSpace, PutSeat, ReviseSpace
from deskraft.statemachine.steps import ERASURE, EXPIRY, FEED_OVERFLOW, SWEEP, UNLINKING
from deskraft.statemachine.store.occupancy import SeatDays
from deskraft.statemachine.store.tables import (
    DIGEST_BYTES,
    ApplyContext,
    Tables,
    keep_class,
    key_name,
)
from deskraft.statemachine.versions import VERSIONS, encode, needed

__all__ = ["Applied", "FrozenState", "SnapshotError", "State", "restore"]

_DIGEST_PERSON = b"deskraft.entry.1"

_NOT_REMEMBERED: frozenset[Code] = frozenset(
    # Refusals that a retry may turn into success: after some time, a log-in, another role, or a fresh look at the data.
    # Over HTTP these are the 401, 403, 429 and 503, which no key keeps, the nodes' own internal retries, and
    # lists of bookings that are rebuilt each time.
    (
        "unauthenticated",
        "credentials-changed",
        "refresh-reused",
        "deadline-passed",
        "busy",
        "duplicate-id",
        "malformed",
        "too-many-keys",
        "not-born",
        "one-time-password-ended",
        "rules-changed",
        "forbidden",
        "affected-changed",
        "booking-changed",
        "outbox-moved",
        "too-many-addresses",
        "too-many-codes",
        "too-many-from-network",
        "too-many-registrations",
        "too-many-attempts",
        "user-blocked",
        "password-change-needed",
        "factor-needed",
        "factor-setup-needed",
        "step-up-needed",
        "reset-ended",
        "sso-failed",
        "sso-not-allowed",
        "sso-approval-needed",
        "passwords-off",
        "registration-closed",
        "invitation-needed",
        "invitation-ended",
    )
)

# Refusals that a retry cannot change: not found, not the caller's, or never valid.
_NEVER_OTHERWISE: frozenset[Code] = frozenset(
    (
        "booking-not-found",
        "not-live",
        "waiting-not-found",
        "series-not-found",
        "session-not-found",
        "user-not-found",
        "token-not-found",
        "invitation-not-found",
        "sink-not-found",
        "unknown-group",
        "unknown-space",
        "unknown-seat",
        "off-grid",
        "closed",
        "past",
    )
)

_Rule = Callable[[Tables, ApplyContext, Envelope, Any], Outcome]

_RULES: dict[type, tuple[_Rule, bool]] = {  # the rule of each command, and whether it needs an active session
    BirthCluster: (bootstrap.birth_cluster, False),
    RegisterUser: (registration.register_user, False),
    AddFactor: (factors.add, True),
    RemoveFactor: (factors.remove, True),
    RenewRecoveryCodes: (factors.renew_recovery_codes, True),
    StepUp: (factors.step_up, True),
    PasskeyLogIn: (factors.log_in, False),
    ResetFactors: (factors.reset, True),
    RequireFactors: (factors.require, True),
    AskReset: (password_recovery.ask_reset, False),
    FinishReset: (password_recovery.finish_reset, False),
    PutProvider: (sso_settings.put_provider, True),
    RemoveProvider: (sso_settings.remove_provider, True),
    SeedProviders: (sso_settings.seed_providers, False),
    ResealSecret: (sso_settings.reseal_secret, False),
    SetBreakGlass: (sso_settings.set_break_glass, True),
    ProviderLogIn: (sso.log_in, False),
    ProviderLogOut: (sso.log_out, False),
    LinkIdentity: (sso.link, True),
    UnlinkIdentity: (sso.unlink, True),
    AnswerApplicant: (sso.answer_applicant, True),
    MakeToken: (access_tokens.make_token, True),
    RevokeToken: (access_tokens.revoke_token, True),
    NoteTokenUse: (access_tokens.note_token_use, False),
    AddServiceAccount: (service_accounts.add, True),
    RemoveServiceAccount: (service_accounts.remove, True),
    AddDataKey: (key_ring.add_data_key, False),
    RewrapDataKey: (key_ring.rewrap_data_key, False),
    RotateSigningKey: (key_ring.rotate_signing_key, True),
    RenewSigningKey: (key_ring.renew_signing_key, False),
    SetRegistration: (registration.set_registration, True),
    Invite: (registration.invite, True),
    WithdrawInvitation: (registration.withdraw_invitation, True),
    AskToRegister: (registration.ask_to_register, False),
    OpenSession: (users.open_session, False),
    RotateSession: (users.rotate_session, False),
    CloseSession: (users.close_session, True),
    BookSeat: (bookings.book_seat, True),
    BookFor: (front_desk.book_for, True),
    CancelBooking: (bookings.cancel_booking, True),
    CreateSpace: (spaces.create_space, True),
    ReviseSpace: (spaces.revise_space, True),
    PutSeat: (spaces.put_seat, True),
    BookTogether: (baskets.book_together, True),
    MoveBooking: (moves.move_booking, True),
    BookSeries: (series.book_series, True),
    CancelSeries: (series.cancel_series, True),
    MoveSeries: (series.move_series, True),
    GiveUpDays: (series.give_up_days, True),
    ChangePassword: (administration.change_password, True),
    EndSessions: (administration.end_sessions, True),
    EndAllSessions: (administration.log_everybody_out, True),
    EndSessionsOf: (administration.end_sessions_of, True),
    SetBlocked: (administration.set_blocked, True),
    ResetPassword: (administration.reset_password, True),
    SetRole: (administration.set_role, True),
    SetStaff: (administration.set_staff, True),
    PutGroup: (groups.put_group, True),
    RemoveGroup: (groups.remove_group, True),
    ChangeGroup: (groups.change_group, True),
    SetLimits: (own_limits.set_limits, True),
    SetFavourites: (own_choices.set_favourites, True),
    SetDeputies: (own_choices.set_deputies, True),
    ShowTo: (own_choices.show_to, True),
    Follow: (own_choices.follow, True),
    AddDevice: (own_choices.add_device, True),
    RemoveDevice: (own_choices.remove_device, True),
    EraseAccount: (administration.erase_account, True),
    CountLogIns: (login_throttle.count_log_ins, False),
    NoteAct: (audit.note_act, True),
    NoteFailures: (security_log.note_failures, False),
    DisownRecord: (security_log.disown_record, True),
    DeleteAccount: (deletion.delete_account, True),
    JoinWaitlist: (waitlist.join_waitlist, True),
    LeaveWaitlist: (waitlist.leave_waitlist, True),
    SetCheckIn: (checkin.set_check_in, True),
    CheckIn: (checkin.check_in, True),
    WriteNote: (front_desk.write_note, True),
    AnswerRequest: (approval.answer_request, True),
    ImportPeople: (imports.import_people, True),
    ImportSeats: (imports.import_seats, True),
    ImportBookings: (imports.import_bookings, True),
    OpenCalendar: (calendar_feed.open_calendar, True),
    CloseCalendar: (calendar_feed.close_calendar, True),
    AddKiosk: (kiosks.add_kiosk, True),
    RemoveKiosk: (kiosks.remove_kiosk, True),
    PutPicture: (pictures.put_picture, True),
    RemovePicture: (pictures.remove_picture, True),
    OpenSink: (sinks.open_sink, False),
    Settle: (sinks.settle, False),
    CreateWebhook: (sinks.create_webhook, True),
    ReviseWebhook: (sinks.revise_webhook, True),
    RotateWebhook: (sinks.rotate_webhook, True),
    SetSink: (sinks.set_sink, True),
    RemoveSink: (sinks.remove_sink, True),
    ReplayLetters: (sinks.replay_letters, True),
    DropLetters: (sinks.drop_letters, True),
    SetNotifications: (notifications.set_notifications, True),
    PutMailText: (mail_texts.put_mail_text, True),
    AnnounceReports: (notifications.announce_reports, False),
    ConfirmAddress: (notifications.confirm_address, True),
    DeclineAddress: (address_consent.decline_address, False),
    RaiseVersion: (upgrades.raise_version, False),
    GiveUpSegment: (giving_up.give_up_segment, True),
    HoldUpgrades: (upgrades.hold_upgrades, True),
    RequirePeerTls: (peer_tls.require_peer_tls, False),
    SeedBackups: (backups.seed_backups, False),
    ScheduleBackups: (backups.schedule_backups, True),
}


class Applied(Struct):
    """The result of applying one entry.

    `results` holds (request_id, scope, key, outcome) for every envelope in order; an undecodable one has request_id 0. `events` holds
    (position, event) for every change in order. `work` is what the entry cost, in units of roughly a microsecond (`context.py`).
    """

    results: list[tuple[int, str, str, Outcome]]
    events: list[tuple[int, Event]]
    work: int = 0


class State(Tables):
    """The tables as of the last entry applied, and the way to the next."""

    def __init__(self, versions: range = VERSIONS) -> None:
        super().__init__()
        self.versions = versions

    def apply(self, index: int, payload: bytes) -> Applied:
        """Carry out one log entry. Indexes rise; entries that carry no commands never reach the state."""
        assert index > self.index, f"entry {index} after entry {self.index}"
        self.index = index
        self.occupancy.recent.index = self.changes.index = index
        results: list[tuple[int, str, str, Outcome]] = []
        steps = self.steps
        try:
            batch = decode_batch(payload)
        except ValueError:  # the bytes are the same on every member, so every member comes here
            context = ApplyContext(index, self.now_ms)
            results.append((0, "", "", context.refuse("malformed")))
        else:
            context = ApplyContext(index, max(self.now_ms, batch.stamp_ms))
            steps.begin_entry(context, len(batch.envelopes))
            self._clean_up(context)
            allow_upkeep(context, self.version)
            timers.carry_out(self, context)
            if self.now_ms >= self.archive.mark.sweep_at_ms and steps.upkeep(SWEEP):
                settling.sweep(self, payload, len(batch.envelopes))
            budget = CommandBudget(context)
            for position, data in enumerate(batch.envelopes):
                try:
                    envelope = decode_envelope(data)
                except ValueError:
                    envelope = None
                # An envelope newer than the cluster's version is malformed too: older programs cannot read it.
                if envelope is None or needed(envelope, self.version) > self.version:
                    results.append((0, "", "", context.refuse("malformed")))
                    continue
                if not steps.command(position, envelope):
                    outcome = self._refuse_skipped(envelope, context)
                elif self.version < BOUNDED_VERSION:
                    outcome = self._decide(envelope, context)
                else:
                    context.may_start = budget.open(envelope.command)
                    outcome = self._decide(envelope, context)
                    budget.close(len(data))
                results.append((envelope.request_id, envelope.scope, envelope.key, outcome))
        if context.events and steps.upkeep(FEED_OVERFLOW):
            sinks.make_room(self, context.events, index)
        steps.end_steps()
        self.feed.extend(index, context.events)
        self.digest = self._next_digest(payload, [result[3] for result in results])
        steps.context = None
        return Applied(results, context.events, context.work)

    def _clean_up(self, context: ApplyContext) -> None:
        """Advance the clock, and take the next step of each deletion that is under way."""
        steps, advanced = self.steps, context.now_ms > self.now_ms
        self.now_ms = context.now_ms
        self.discarded.free_some()
        if (advanced or self.has_expired_rows()) and steps.upkeep(EXPIRY):
            self.expire()
            login_throttle.expire(self)
            address_consent.expire(self)
            context.expiring = self.version >= BOUNDED_VERSION and self.accounts.has_expired_access(
                self.now_ms
            )
        if self.accounts.erasing and steps.upkeep(ERASURE):
            allow_upkeep(context, self.version)
            administration.erase_bookings(self, context)
        if (provider_id := self.sso.removed) is not None and steps.upkeep(UNLINKING):
            allow_upkeep(context, self.version)
            sso_settings.delete_links(self, context, provider_id)

    def _refuse_skipped(self, envelope: Envelope, context: ApplyContext) -> Outcome:
        """The refusal is stored under the command's key: a retry would raise as the command did."""
        outcome = context.refuse("malformed")
        scope, key = envelope.scope, envelope.key
        if self.remembered(scope, key) is None:
            lasting, keep_ms = keep_class(envelope.keep_ms)
            terms = Remembered(scope, key, envelope.fingerprint, lasting, self.now_ms + keep_ms, outcome)
            self.idempotency.remember(key_name(scope, key), terms)
        return outcome

    def _decide(self, envelope: Envelope, context: ApplyContext) -> Outcome:
        key = envelope.key
        scope = envelope.scope
        fingerprint = envelope.fingerprint
        if (
            not 0 < len(key) <= MAX_KEY_CHARS
            or len(scope) > MAX_SCOPE_CHARS
            or len(fingerprint) > MAX_FINGERPRINT_BYTES
        ):
            return context.refuse("malformed")
        name = key_name(scope, key)
        if name in self.idempotency.outcomes and (repeated := self.repeated(envelope, context)) is not None:
            return repeated
        now_ms = self.now_ms
        if now_ms > envelope.deadline_ms:
            return context.refuse("deadline-passed")
        if context.expiring:
            return context.refuse("busy")
        command = envelope.command
        rule, needs_session = _RULES[type(command)]
        lasting, keep_ms = keep_class(envelope.keep_ms)
        token_id = ""
        if not self.born and rule is not bootstrap.birth_cluster:
            return context.refuse("not-born")
        if needs_session:
            session = self.accounts.session(envelope.session_id)
            # The key's scope must be the session's user, so that the actor spends only their own key quota.
            if session is None or session.user_id != scope:
                return context.refuse("unauthenticated")
            if (
                self.accounts.standings
                and administration.must_change_password(self, scope)
                and type(command) not in administration.WITH_ONE_TIME_PASSWORD
            ):
                return context.refuse("password-change-needed")
            if session.id in self.accounts.tokens:
                if type(command) in access_tokens.NOT_BY_TOKEN:
                    return context.refuse("forbidden")
                token_id, rule = session.id, partial(access_tokens.by_token, rule)
            if (self.accounts.factors or self.accounts.factor_policy) and (
                lack := factors.why_not(self, envelope)
            ):
                return context.refuse(lack)
        if lasting and self.idempotency.keys_left(scope) <= 0:
            if not self.goes_on_without_keys(scope, command):
                return context.refuse("too-many-keys")
            lasting, keep_ms = False, KEEP_NODE_KEY_MS
        if needs_session and not (context.may_start and rechecks.clear_the_way(self, context, command)):
            return context.refuse("busy")
        context.verdicts.clear()
        self.audit.token = token_id
        if token_id and not self.accounts.tokens[token_id].has_role:
            self.accounts.without_role = scope
        if type(envelope) is AttributedEnvelope:
            before = len(context.events), self.audit.count
            outcome = rule(self, context, envelope, command)
            security_log.observe(self, context, envelope, scope if needs_session else "", *before)
        else:
            outcome = rule(self, context, envelope, command)
        self.audit.token = self.accounts.without_role = ""  # no snapshot has them, so nothing may be left
        if (
            lasting
            and outcome.code in _NEVER_OTHERWISE
            and len(self.idempotency.keys_by_scope.get(scope, ())) >= REFUSALS_KEPT_PER_SCOPE
        ):
            lasting, keep_ms = False, KEEP_NODE_KEY_MS
        if outcome.code not in _NOT_REMEMBERED:
            terms = Remembered(scope, key, fingerprint, lasting, now_ms + keep_ms, outcome)
            self.idempotency.remember(name, terms)
        return outcome

    def goes_on_without_keys(self, scope: str, command: Command) -> bool:
        """Whether a command is exempt from its scope's limit of idempotency keys; its key is then kept only for the retry window.

        Commands that release something are always safe to repeat, and other users must not be able to lock administrators out.
        """
        user = self.accounts.users.get(scope)
        return not grows(command) or (user is not None and user.role == "admin")

    def repeated(self, envelope: Envelope, context: ApplyContext) -> Outcome | None:
        """For a known idempotency key: the stored outcome, or a refusal if the request differs. Else None."""
        known = self.idempotency.outcomes.get(key_name(envelope.scope, envelope.key))
        if known is None:
            return None
        if known.fingerprint == envelope.fingerprint or not envelope.fingerprint or not known.fingerprint:
            return known.outcome
        return context.refuse("key-reused")

    def _next_digest(self, payload: bytes, outcomes: list[Outcome]) -> bytes:
        head = self.digest + self.index.to_bytes(8, "big") + len(payload).to_bytes(8, "big")
        chain = blake2b(head, digest_size=DIGEST_BYTES, person=_DIGEST_PERSON)
        chain.update(payload)
        chain.update(encode(outcomes, self.version))
        chain.update(self.archive.mark.hash)
        return chain.digest()

    @property
    def due_ms(self) -> int | None:
        """The earliest moment at which a timer fires, when an entry with that stamp comes; None when nothing
        will.
        """
        suspended = self.timers.suspended
        if (
            (self.accounts.erasing and ERASURE not in suspended)
            or (self.sso.removed is not None and UNLINKING not in suspended)
            or (EXPIRY not in suspended and self.has_expired_rows())
        ):
            return self.now_ms  # the next entries finish a deletion
        first = self.timers.first()
        mark = self.archive.mark
        if mark.timed and SWEEP not in suspended and (first is None or mark.sweep_at_ms < first[0]):
            return mark.sweep_at_ms
        return None if first is None else first[0]

    # --- reading --------------------------------------------------------------------------------------------

    def user_by_login_key(self, login_key: str) -> User | None:
        """The user whose canonical login this is."""
        user_id = self.accounts.users_by_login.get(login_key)
        return None if user_id is None else self.accounts.users[user_id]

    def session(self, session_id: str, now_ms: int) -> Session | None:
        """A log-in or a token that is alive at `now_ms`."""
        session = self.accounts.session(session_id)
        return session if session is not None and session.expires_at_ms > now_ms else None

    def user_sessions(self, user_id: str) -> list[Session]:
        """The sessions of a user, oldest first."""
        accounts = self.accounts
        return list(filter(None, map(accounts.login, accounts.sessions_by_user.get(user_id, ()))))

    def outcome_of(self, scope: str, key: str) -> Outcome | None:
        """The remembered outcome under an idempotency key."""
        known = self.idempotency.outcomes.get(key_name(scope, key))
        return None if known is None else known.outcome

    def remembered(self, scope: str, key: str) -> Remembered | None:
        """The outcome stored under an idempotency key, with its terms."""
        return self.idempotency.outcomes.get(key_name(scope, key))

    def seat_cells(self, space_id: str, seat_id: str, day: int) -> int:
        """The taken cells of one UTC day of a seat: bit `i` is the cell `day * 288 + i`."""
        days: SeatDays | None = self.occupancy.seat(space_id, seat_id)
        return 0 if days is None else days.get(day, 0)

    @property
    def booking_count(self) -> int:
        """How many bookings there have ever been."""
        return len(self.bookings.by_id) + self.archive.mark.bookings

    def user_bookings(self, user_id: str) -> Sequence[str]:
        """The ids of the bookings of a user that are not archived, oldest first."""
        return self.bookings.by_user.get(user_id, ())

    def user_bookings_on_day(self, user_id: str, day: int) -> Sequence[str]:
        """The ids of a user's live bookings that touch a UTC day, oldest first."""
        return tuple(self.bookings.live_on(user_id, day))

    def history_of(self, booking: Booking) -> Sequence[BookingChange]:
        """The changes of a booking, oldest first."""
        return history.steps_of(self, booking)

    # --- copies ---------------------------------------------------------------------------------------------

    def freeze(self) -> FrozenState:
        """The state as it is now, for a snapshot: copies no rows, encodes nothing; later applies do not
        change it.
        """
        return FrozenState(self)

    def checksum(self) -> bytes:
        """A hash over all primary tables in their order. Equal states, however they came to be, have equal
        ones.
        """
        return codec.checksum_of(self)


def restore(chunks: Iterable[bytes], versions: range = VERSIONS) -> State:
    """The state that was frozen. Raises SnapshotError on anything wrong; never returns less than was written.

    Raises UnknownVersionError when it is of a version that a program which runs `versions` cannot go on from.
    """
    state = State(versions)
    codec.fill(state, chunks)
    state.occupancy.recent.begin(state.index)
    state.changes.begin(state.index)
    return state
