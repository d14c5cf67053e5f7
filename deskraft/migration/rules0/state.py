from __future__ import annotations

from collections.abc import Callable, Iterable
from hashlib import blake2b
from typing import Any

import msgspec
from msgspec import Struct

from deskraft.migration.rules0 import (
    baskets,
    bookings,
    calendars,
    cancelling,
    checkin,
    due,
    moves,
    notifications,
    outbox,
    people,
    series,
    snapshot,
    spaces,
    throttle,
    users,
    waitlist,
)
from deskraft.migration.rules0.commands import (
    BirthCluster,
    BookSeat,
    BookSeries,
    BookTogether,
    CancelBooking,
    CancelBookingBecause,
    CancelSeries,
    CancelUnchanged,
    CheckIn,
    CloseSession,
    CreateSpace,
    Envelope,
    FoundCluster,
    JoinWaitlist,
    LeaveWaitlist,
    MoveBooking,
    OpenSession,
    PutSeat,
    RegisterUser,
    ReviseSpace,
    RotateSession,
    SetCheckIn,
    decode_batch,
    decode_envelope,
)
from deskraft.migration.rules0.events import Event
from deskraft.migration.rules0.feeds import CloseCalendar, OpenCalendar
from deskraft.migration.rules0.limits import (
    MAX_CLIENT_KEYS,
    MAX_FINGERPRINT_BYTES,
    MAX_KEY_CHARS,
    MAX_KEYS_PER_SCOPE,
    MAX_SCOPE_CHARS,
)
from deskraft.migration.rules0.outbox_commands import (
    BeginFeed,
    ConfirmAddress,
    CreateWebhook,
    DropLetters,
    OpenSink,
    RemoveSink,
    ReplayLetters,
    ReviseWebhook,
    RotateWebhook,
    SetNotifications,
    SetSink,
    Settle,
)
from deskraft.migration.rules0.outcomes import Code, Outcome, Remembered
from deskraft.migration.rules0.people_commands import (
    ChangePassword,
    EndSessions,
    EndSessionsOf,
    EraseAccount,
    LogIn,
    NoteAct,
    NoteFailures,
    ResetPassword,
    SetBlocked,
    SetRole,
)
from deskraft.migration.rules0.records import Session
from deskraft.migration.rules0.snapshot import FrozenState, SnapshotError
from deskraft.migration.rules0.tables import DIGEST_BYTES, Entry, Tables, keep_class, key_name

__all__ = ["Applied", "FrozenState", "SnapshotError", "State", "restore"]
_DIGEST_PERSON = b"deskraft.entry.1"
_NOT_REMEMBERED: frozenset[Code] = frozenset(
    (
        "unauthenticated",
        "credentials-changed",
        "refresh-reused",
        "deadline-passed",
        "duplicate-id",
        "malformed",
        "too-many-keys",
        "not-born",
        "rules-changed",
        "forbidden",
        "affected-changed",
        "booking-changed",
        "outbox-moved",
        "too-many-addresses",
        "user-blocked",
        "password-change-needed",
    )
)
_Rule = Callable[[Tables, Entry, Envelope, Any], Outcome]
_RULES: dict[type, tuple[_Rule, bool]] = {
    BirthCluster: (users.birth_cluster, False),
    FoundCluster: (users.birth_cluster, False),
    RegisterUser: (users.register_user, False),
    OpenSession: (users.open_session, False),
    RotateSession: (users.rotate_session, False),
    CloseSession: (users.close_session, True),
    BookSeat: (bookings.book_seat, True),
    CancelBooking: (cancelling.cancel_booking, True),
    CreateSpace: (spaces.create_space, True),
    ReviseSpace: (spaces.revise_space, True),
    PutSeat: (spaces.put_seat, True),
    CancelBookingBecause: (cancelling.cancel_booking, True),
    CancelUnchanged: (cancelling.cancel_booking, True),
    BookTogether: (baskets.book_together, True),
    MoveBooking: (moves.move_booking, True),
    BookSeries: (series.book_series, True),
    CancelSeries: (series.cancel_series, True),
    LogIn: (people.log_in, False),
    ChangePassword: (people.change_password, True),
    EndSessions: (people.end_sessions, True),
    EndSessionsOf: (people.end_sessions_of, True),
    SetBlocked: (people.set_blocked, True),
    ResetPassword: (people.reset_password, True),
    SetRole: (people.set_role, True),
    EraseAccount: (people.erase_account, True),
    NoteFailures: (throttle.note_failures, False),
    NoteAct: (people.note_act, True),
    JoinWaitlist: (waitlist.join_waitlist, True),
    LeaveWaitlist: (waitlist.leave_waitlist, True),
    SetCheckIn: (checkin.set_check_in, True),
    CheckIn: (checkin.check_in, True),
    OpenCalendar: (calendars.open_calendar, True),
    CloseCalendar: (calendars.close_calendar, True),
    OpenSink: (outbox.open_sink, False),
    BeginFeed: (outbox.begin_feed, False),
    Settle: (outbox.settle, False),
    CreateWebhook: (outbox.create_webhook, True),
    ReviseWebhook: (outbox.revise_webhook, True),
    RotateWebhook: (outbox.rotate_webhook, True),
    SetSink: (outbox.set_sink, True),
    RemoveSink: (outbox.remove_sink, True),
    ReplayLetters: (outbox.replay_letters, True),
    DropLetters: (outbox.drop_letters, True),
    SetNotifications: (notifications.set_notifications, True),
    ConfirmAddress: (notifications.confirm_address, True),
}
_encode = msgspec.msgpack.Encoder().encode


class Applied(Struct):
    results: list[tuple[int, str, str, Outcome]]
    events: list[tuple[int, Event]]


class State(Tables):
    def apply(self, index: int, payload: bytes) -> Applied:
        assert index > self.index, f"entry {index} after entry {self.index}"
        self.index = index
        self.occupancy.recent.index = index
        results: list[tuple[int, str, str, Outcome]] = []
        try:
            batch = decode_batch(payload)
        except ValueError:
            entry = Entry(index, self.now_ms)
            results.append((0, "", "", entry.refuse("malformed")))
        else:
            if batch.stamp_ms > self.now_ms:
                self.now_ms = batch.stamp_ms
                self.expire()
            entry = Entry(index, self.now_ms)
            if self.erasing:
                people.erase_bookings(self, entry)
            due.carry_out(self, entry)
            for data in batch.envelopes:
                try:
                    envelope = decode_envelope(data)
                except ValueError:
                    results.append((0, "", "", entry.refuse("malformed")))
                    continue
                outcome = self._decide(envelope, entry)
                results.append((envelope.request_id, envelope.scope, envelope.key, outcome))
        if self.feed.is_open:
            outbox.make_room(self, entry.events, index)
            self.feed.extend(index, entry.events)
        self.digest = self._next_digest(payload, [result[3] for result in results])
        return Applied(results, entry.events)

    def _decide(self, envelope: Envelope, entry: Entry) -> Outcome:
        key = envelope.key
        scope = envelope.scope
        fingerprint = envelope.fingerprint
        if (
            not 0 < len(key) <= MAX_KEY_CHARS
            or len(scope) > MAX_SCOPE_CHARS
            or len(fingerprint) > MAX_FINGERPRINT_BYTES
        ):
            return entry.refuse("malformed")
        name = key_name(scope, key)
        known = self.outcomes.get(name)
        if known is not None:
            if known.fingerprint == fingerprint or not fingerprint or (not known.fingerprint):
                return known.outcome
            return entry.refuse("key-reused")
        now_ms = self.now_ms
        if now_ms > envelope.deadline_ms:
            return entry.refuse("deadline-passed")
        command = envelope.command
        rule, needs_session = _RULES[type(command)]
        lasting, keep_ms = keep_class(envelope.keep_ms)
        if not self.born and rule is not users.birth_cluster:
            return entry.refuse("not-born")
        if needs_session:
            session = self.sessions.get(envelope.session_id)
            if session is None or session.user_id != scope:
                return entry.refuse("unauthenticated")
            if (
                self.standings
                and people.must_change_password(self, scope)
                and (type(command) not in people.WITH_ONE_TIME_PASSWORD)
            ):
                return entry.refuse("password-change-needed")
        if lasting and (
            len(self.keys_by_scope.get(scope, ())) >= MAX_KEYS_PER_SCOPE
            or (len(self.outcomes) >= MAX_CLIENT_KEYS and len(self.client_keys) >= MAX_CLIENT_KEYS)
        ):
            return entry.refuse("too-many-keys")
        outcome = rule(self, entry, envelope, command)
        if outcome.code not in _NOT_REMEMBERED:
            self.remember(name, Remembered(scope, key, fingerprint, lasting, now_ms + keep_ms, outcome))
        return outcome

    def _next_digest(self, payload: bytes, outcomes: list[Outcome]) -> bytes:
        head = self.digest + self.index.to_bytes(8, "big") + len(payload).to_bytes(8, "big")
        chain = blake2b(head, digest_size=DIGEST_BYTES, person=_DIGEST_PERSON)
        chain.update(payload)
        chain.update(_encode(outcomes))
        return chain.digest()

    @property
    def due_ms(self) -> int | None:
        if self.erasing:
            return self.now_ms
        self.next_due(-1)
        return self.dues[0][0] if self.dues else None

    def session(self, session_id: str, now_ms: int) -> Session | None:
        session = self.sessions.get(session_id)
        return session if session is not None and session.expires_at_ms > now_ms else None

    def remembered(self, scope: str, key: str) -> Remembered | None:
        return self.outcomes.get(key_name(scope, key))

    def checksum(self) -> bytes:
        return snapshot.checksum_of(self)


def restore(chunks: Iterable[bytes]) -> State:
    state = State()
    snapshot.fill(state, chunks)
    state.occupancy.recent.begin(state.index)
    return state
