"""What the log and the event feed hold: the commands and events of all features, and the envelope around a command.

Commands are named in the imperative, events in the past tense. Each change that a command makes is exactly one event, and the event's
place in its entry is the `position` of the change, so `index.position` names both. The expiry of a session or key is no event.

A log entry is a `Batch`: the leader's time stamp and the envelopes that were waiting. An `Envelope` wraps one
command with what makes it happen once (`scope`, `key`, `fingerprint`), in time (`deadline_ms`), and on whose
behalf (`session_id`). Everything that needs chance, a clock, a time zone or a password hasher has been
resolved before the command is made: identifiers, hashes and the grid of the day travel inside it.

Unknown fields are refused: members that read one entry differently would diverge. A new field or command waits until all members know it
(`versions.SINCE`).
"""

from __future__ import annotations

from typing import Annotated

import msgspec
from msgspec import Meta

from deskraft.statemachine.accounts.audit.model import AuditCommand, AuditEvent
from deskraft.statemachine.accounts.choices.model import ChoiceCommand, ChoiceEvent
from deskraft.statemachine.accounts.deletion.model import DeletionCommand, DeletionEvent
from deskraft.statemachine.accounts.display_names.model import DisplayNameCommand
from deskraft.statemachine.accounts.factors.model import FactorCommand, FactorEvent
from deskraft.statemachine.accounts.groups.model import GroupCommand, GroupEvent
from deskraft.statemachine.accounts.login_throttle.model import LoginThrottleCommand, LoginThrottleEvent
from deskraft.statemachine.accounts.password_recovery.model import (
    PasswordRecoveryCommand,
    PasswordRecoveryEvent,
)
from deskraft.statemachine.accounts.personal_invitations.model import PersonalInvitationCommand
from deskraft.statemachine.accounts.registration.model import RegistrationCommand, RegistrationEvent
from deskraft.statemachine.accounts.security_log.model import Origin, SecurityLogCommand, SecurityLogEvent
from deskraft.statemachine.accounts.service_accounts.model import ServiceAccountCommand
from deskraft.statemachine.accounts.sessions.model import SessionCommand, SessionEvent
from deskraft.statemachine.accounts.sso.model import SsoCommand
from deskraft.statemachine.accounts.sso_settings.model import SsoSettingsCommand
from deskraft.statemachine.accounts.tokens.model import TokenCommand, TokenEvent
from deskraft.statemachine.accounts.user_limits.model import UserLimitCommand, UserLimitEvent
from deskraft.statemachine.accounts.users.model import UserCommand, UserEvent
from deskraft.statemachine.booking.approval.model import ApprovalCommand, ApprovalEvent
from deskraft.statemachine.booking.assignments.model import AssignmentCommand, AssignmentEvent
from deskraft.statemachine.booking.baskets.model import BasketCommand
from deskraft.statemachine.booking.bookings.model import BookingCommand, BookingEvent
from deskraft.statemachine.booking.checkin.model import CheckinCommand, CheckinEvent
from deskraft.statemachine.booking.front_desk.model import FrontDeskCommand, FrontDeskEvent
from deskraft.statemachine.booking.moves.model import MoveCommand, MoveEvent
from deskraft.statemachine.booking.passes.model import PassCommand, PassEvent
from deskraft.statemachine.booking.rooms.model import RoomCommand, RoomEvent
from deskraft.statemachine.booking.series.model import SeriesCommand
from deskraft.statemachine.booking.waitlist.model import WaitlistCommand, WaitlistEvent
from deskraft.statemachine.cluster.backups.model import BackupCommand
from deskraft.statemachine.cluster.bootstrap.model import BootstrapCommand, BootstrapEvent
from deskraft.statemachine.cluster.keys.model import KeyCommand
from deskraft.statemachine.cluster.lost_segments.model import LostSegmentCommand
from deskraft.statemachine.cluster.peer_tls.model import PeerTlsCommand
from deskraft.statemachine.cluster.upgrades.model import UpgradeCommand
from deskraft.statemachine.delivery.address_consent.model import AddressConsentCommand
from deskraft.statemachine.delivery.calendars.model import CalendarCommand, CalendarEvent
from deskraft.statemachine.delivery.mail_texts.model import MailTextCommand, MailTextEvent
from deskraft.statemachine.delivery.notifications.model import NotificationCommand, NotificationEvent
from deskraft.statemachine.delivery.sinks.model import SinkCommand, SinkEvent
from deskraft.statemachine.limits import MAX_STAMP_MS
from deskraft.statemachine.record import Record
from deskraft.statemachine.spaces.imports.model import ImportCommand
from deskraft.statemachine.spaces.inventory.model import InventoryCommand, InventoryEvent
from deskraft.statemachine.spaces.kiosks.model import KioskCommand, KioskEvent
from deskraft.statemachine.spaces.pictures.model import PictureCommand, PictureEvent
from deskraft.statemachine.spaces.spaces.model import SpaceCommand, SpaceEvent
from deskraft.statemachine.spaces.time_zones.model import TimeZoneCommand
from deskraft.statemachine.versions import VERSION, encode

KEEP_CLIENT_KEY_MS = 24 * 3600 * 1000  # an Idempotency-Key given by a client
KEEP_NODE_KEY_MS = 15_000  # a key made by a node for its own retries; longer than any deadline it sets


Command = (
    AuditCommand
    | ChoiceCommand
    | DeletionCommand
    | DisplayNameCommand
    | FactorCommand
    | GroupCommand
    | LoginThrottleCommand
    | PasswordRecoveryCommand
    | RegistrationCommand
    | PersonalInvitationCommand
    | SecurityLogCommand
    | ServiceAccountCommand
    | SessionCommand
    | SsoCommand
    | SsoSettingsCommand
    | TokenCommand
    | UserLimitCommand
    | UserCommand
    | ApprovalCommand
    | AssignmentCommand
    | BasketCommand
    | BookingCommand
    | CheckinCommand
    | FrontDeskCommand
    | MoveCommand
    | PassCommand
    | SeriesCommand
    | RoomCommand
    | WaitlistCommand
    | BackupCommand
    | BootstrapCommand
    | KeyCommand
    | LostSegmentCommand
    | PeerTlsCommand
    | UpgradeCommand
    | AddressConsentCommand
    | CalendarCommand
    | MailTextCommand
    | NotificationCommand
    | SinkCommand
    | ImportCommand
    | KioskCommand
    | PictureCommand
    | SpaceCommand
    | TimeZoneCommand
    | InventoryCommand
)
Event = (
    AuditEvent
    | ChoiceEvent
    | DeletionEvent
    | FactorEvent
    | GroupEvent
    | LoginThrottleEvent
    | PasswordRecoveryEvent
    | RegistrationEvent
    | SecurityLogEvent
    | SessionEvent
    | TokenEvent
    | UserLimitEvent
    | UserEvent
    | ApprovalEvent
    | AssignmentEvent
    | BookingEvent
    | CheckinEvent
    | FrontDeskEvent
    | MoveEvent
    | PassEvent
    | WaitlistEvent
    | RoomEvent
    | BootstrapEvent
    | CalendarEvent
    | MailTextEvent
    | NotificationEvent
    | SinkEvent
    | KioskEvent
    | PictureEvent
    | SpaceEvent
    | InventoryEvent
)


class Envelope(Record, frozen=True):
    """One command with its request metadata.

    `request_id` is unique per request and only pairs it with its outcome on the node that received it. `scope` is the namespace of the
    idempotency key: a user id, or `"login:…"` before authentication. `session_id` is empty for commands that need no log-in.
    `fingerprint` is empty for a key that a node made.
    """

    request_id: int
    scope: str
    key: str
    fingerprint: bytes
    keep_ms: int
    deadline_ms: int
    session_id: str
    command: Command


class AttributedEnvelope(Envelope, frozen=True):
    """With where the request came from, for the security log. A type of its own, so that the envelope of a booking stays as it is."""

    origin: Origin


def attributed(envelope: Envelope, origin: Origin | None) -> Envelope:
    """The envelope with its origin, if it has one."""
    if origin is None:
        return envelope
    return AttributedEnvelope(**msgspec.structs.asdict(envelope), origin=origin)


class Batch(Record, frozen=True):
    """One log entry: the leader's stamp and the encoded envelopes, in order.

    Each envelope is a byte string of its own, so that a bad one spoils neither the framing nor the meaning of
    its neighbours.
    """

    stamp_ms: Annotated[int, Meta(ge=0, le=MAX_STAMP_MS)]
    envelopes: list[bytes]


_encoder = msgspec.msgpack.Encoder()
_envelope_decoder = msgspec.msgpack.Decoder(Envelope)
_attributed_decoder = msgspec.msgpack.Decoder(AttributedEnvelope)
_batch_decoder = msgspec.msgpack.Decoder(Batch)


def encode_envelope(envelope: Envelope, version: int = VERSION) -> bytes:
    """Bytes of an envelope, as forwarded between nodes and kept in the log of a cluster that works by that version."""
    return encode(envelope, version)


def decode_envelope(data: bytes | memoryview) -> Envelope:
    """Inverse of `encode_envelope`. Raises ValueError (`msgspec.DecodeError`, or UnicodeDecodeError for bad
    text).
    """
    try:
        return _envelope_decoder.decode(data)
    except msgspec.ValidationError:
        return _attributed_decoder.decode(data)


def encode_batch(stamp_ms: int, envelopes: list[bytes]) -> bytes:
    """Bytes of one log entry from envelopes that are already encoded."""
    return _encoder.encode(Batch(stamp_ms, envelopes))


def decode_batch(payload: bytes) -> Batch:
    """Inverse of `encode_batch`. Raises ValueError (`msgspec.DecodeError`, or UnicodeDecodeError for bad
    text).
    """
    return _batch_decoder.decode(payload)
