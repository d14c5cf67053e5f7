"""The contents of the log and the event feed: the commands and events of all features, and the envelope around a command.

Commands are named in the imperative, events in the past tense. Each change that a command makes is exactly one event, so
`index.position` identifies both. The expiry of a session or key emits no event.

A log entry is a `Batch`: the leader's timestamp and the queued envelopes. An `Envelope` wraps one command with its idempotency
data (`scope`, `key`, `fingerprint`), its deadline (`deadline_ms`) and its sender (`session_id`). Everything that needs
randomness, a clock, a time zone or a password hasher is resolved before the command is built: the command carries the ids, the
hashes and the day's slot grid.

Unknown fields are rejected, because members that decoded an entry differently would diverge. A new field or command is not used
until all members support it (`versions.SINCE`).
"""

from typing import Annotated

import msgspec
from msgspec import Meta

from deskraft.statemachine.accounts.audit.model import AuditCommand, AuditEvent
from deskraft.statemachine.accounts.choices.model import ChoiceCommand, ChoiceEvent
from deskraft.statemachine.accounts.deletion.model import DeletionCommand, DeletionEvent
from deskraft.statemachine.accounts.departures.model import DepartureCommand, DepartureEvent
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
from deskraft.statemachine.accounts.service_accounts.model import ServiceAccountCommand, ServiceAccountEvent
from deskraft.statemachine.accounts.sessions.model import SessionCommand, SessionEvent
from deskraft.statemachine.accounts.sso.model import SsoCommand
from deskraft.statemachine.accounts.sso_settings.model import SsoSettingsCommand
from deskraft.statemachine.accounts.tokens.model import TokenCommand, TokenEvent
from deskraft.statemachine.accounts.transfers.model import TransferCommand
from deskraft.statemachine.accounts.user_limits.model import UserLimitCommand, UserLimitEvent
from deskraft.statemachine.accounts.users.model import UserCommand, UserEvent
from deskraft.statemachine.booking.approval.model import ApprovalCommand, ApprovalEvent
from deskraft.statemachine.booking.assignments.model import AssignmentCommand, AssignmentEvent
from deskraft.statemachine.booking.attendee_edits.model import EditAttendees
from deskraft.statemachine.booking.baskets.model import BasketCommand
from deskraft.statemachine.booking.bookings.model import BookingCommand, BookingEvent
from deskraft.statemachine.booking.checkin.model import CheckinCommand, CheckinEvent
from deskraft.statemachine.booking.front_desk.model import FrontDeskCommand, FrontDeskEvent
from deskraft.statemachine.booking.moves.model import MoveCommand, MoveEvent
from deskraft.statemachine.booking.passes.model import PassCommand, PassEvent
from deskraft.statemachine.booking.rooms.model import RoomCommand, RoomEvent
from deskraft.statemachine.booking.series.model import SeriesCommand, SeriesEvent
from deskraft.statemachine.booking.undo.model import UndoCommand
from deskraft.statemachine.booking.waitlist.model import WaitlistCommand, WaitlistEvent
from deskraft.statemachine.cluster.backups.model import BackupCommand
from deskraft.statemachine.cluster.bootstrap.model import BootstrapCommand, BootstrapEvent
from deskraft.statemachine.cluster.keys.model import KeyCommand
from deskraft.statemachine.cluster.lost_segments.model import LostSegmentCommand
from deskraft.statemachine.cluster.organisation.model import OrganisationCommand
from deskraft.statemachine.cluster.peer_tls.model import PeerTlsCommand
from deskraft.statemachine.cluster.upgrades.model import UpgradeCommand
from deskraft.statemachine.delivery.address_consent.model import AddressConsentCommand
from deskraft.statemachine.delivery.calendars.model import CalendarCommand, CalendarEvent
from deskraft.statemachine.delivery.mail_texts.model import MailTextCommand, MailTextEvent
from deskraft.statemachine.delivery.notifications.model import NotificationCommand, NotificationEvent
from deskraft.statemachine.delivery.sinks.model import SinkCommand, SinkEvent
from deskraft.statemachine.imports.model import ImportCommand, ImportEvent
from deskraft.statemachine.limits import MAX_STAMP_MS
from deskraft.statemachine.record import Record
from deskraft.statemachine.spaces.inventory.model import InventoryCommand, InventoryEvent
from deskraft.statemachine.spaces.kiosks.model import KioskCommand, KioskEvent
from deskraft.statemachine.spaces.pictures.model import PictureCommand, PictureEvent
from deskraft.statemachine.spaces.spaces.model import SpaceCommand, SpaceEvent
from deskraft.statemachine.spaces.time_zones.model import TimeZoneCommand, TimeZoneEvent
from deskraft.statemachine.versions import VERSION, encode

KEEP_CLIENT_KEY_MS = 24 * 3600 * 1000  # How long the outcome of a client's Idempotency-Key is cached.
# How long a key that a node generates for its own retries is cached; longer than any request deadline.
KEEP_NODE_KEY_MS = 15_000


Command = (
    AuditCommand
    | ChoiceCommand
    | DeletionCommand
    | DepartureCommand
    | TransferCommand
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
    | UndoCommand
    | PassCommand
    | SeriesCommand
    | RoomCommand
    | EditAttendees
    | WaitlistCommand
    | BackupCommand
    | OrganisationCommand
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
    | DepartureEvent
    | FactorEvent
    | GroupEvent
    | LoginThrottleEvent
    | PasswordRecoveryEvent
    | ImportEvent
    | RegistrationEvent
    | SecurityLogEvent
    | ServiceAccountEvent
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
    | TimeZoneEvent
    | PassEvent
    | WaitlistEvent
    | RoomEvent
    | SeriesEvent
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

    `request_id` is unique per request, and is used only to match the outcome to the request on the receiving node. `scope` is
    the namespace of the idempotency key: a user id, or `"login:…"` before authentication. `session_id` is empty for commands
    that need no log-in. `fingerprint` is empty for a key that a node generated.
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
    """An envelope with the request's origin, for the security log. It is a separate type, so that booking envelopes keep their format."""

    origin: Origin


def attributed(envelope: Envelope, origin: Origin | None) -> Envelope:
    """Return the envelope with `origin` attached, or unchanged if `origin` is None."""
    if origin is None:
        return envelope
    return AttributedEnvelope(**msgspec.structs.asdict(envelope), origin=origin)


class Batch(Record, frozen=True):
    """One log entry: the leader's timestamp and the encoded envelopes, in order.

    Each envelope is a separate byte string, so that an invalid envelope cannot affect the decoding of the others.
    """

    stamp_ms: Annotated[int, Meta(ge=0, le=MAX_STAMP_MS)]
    envelopes: list[bytes]


_encoder = msgspec.msgpack.Encoder()
_envelope_decoder = msgspec.msgpack.Decoder(Envelope)
_attributed_decoder = msgspec.msgpack.Decoder(AttributedEnvelope)
_batch_decoder = msgspec.msgpack.Decoder(Batch)


def encode_envelope(envelope: Envelope, version: int = VERSION) -> bytes:
    """Encode an envelope in the format of this rules version, for forwarding between nodes and for the log."""
    return encode(envelope, version)


def decode_envelope(data: bytes | memoryview) -> Envelope:
    """Decode an envelope. Raises ValueError (`msgspec.DecodeError`, or UnicodeDecodeError for invalid text)."""
    try:
        return _envelope_decoder.decode(data)
    except msgspec.ValidationError:
        return _attributed_decoder.decode(data)


def encode_batch(stamp_ms: int, envelopes: list[bytes]) -> bytes:
    """Encode one log entry from envelopes that are already encoded."""
    return _encoder.encode(Batch(stamp_ms, envelopes))


def decode_batch(payload: bytes) -> Batch:
    """Decode a log entry. Raises ValueError (`msgspec.DecodeError`, or UnicodeDecodeError for invalid text)."""
    return _batch_decoder.decode(payload)
