"""Worst cases of the commands for event delivery, keys, backups and upgrades."""

from msgspec.structs import replace

from deskraft.statemachine import limits
from deskraft.statemachine.accounts.sso_settings.model import Sealed
from deskraft.statemachine.cluster.backups import model as backups
from deskraft.statemachine.cluster.keys import model as key_ring
from deskraft.statemachine.cluster.lost_segments.model import GiveUpSegment, LostRows
from deskraft.statemachine.cluster.organisation.model import Logo, SeedOrganisation, SetOrganisation
from deskraft.statemachine.cluster.peer_tls.model import RequirePeerTls
from deskraft.statemachine.cluster.upgrades.model import HoldUpgrades, RaiseVersion
from deskraft.statemachine.delivery.address_consent.model import DeclineAddress
from deskraft.statemachine.delivery.address_consent.rules import mailbox_of
from deskraft.statemachine.delivery.mail_texts.model import MailText, PutMailText
from deskraft.statemachine.delivery.notifications.model import (
    AnnounceReports,
    ConfirmAddress,
    RequestCode,
    SetNotifications,
)
from deskraft.statemachine.delivery.sinks.model import (
    CreateWebhook,
    DropLetters,
    MoveToDeadLetter,
    OpenSink,
    RemoveSink,
    ReplayLetters,
    ReviseWebhook,
    RotateWebhook,
    SealChatUrl,
    SetSink,
    Settle,
)
from deskraft.statemachine.protocol import Command
from scripts.tools.benchmarks.worst.accounts import MONTH
from scripts.tools.benchmarks.worst.office import MEMBER, SPACE, Office
from scripts.tools.benchmarks.worst.registry import command, fixed

SINK = "hook0"
TYPES = tuple(f"type{number}" for number in range(limits.MAX_WEBHOOK_TYPES))
NEW_ADDRESS = SetNotifications("new@example.com", "en", ("confirmed",), 60)
DATA_KEY = key_ring.DataKey("new", Sealed((), (), b""))
SIGNING_KEY = key_ring.SigningKey("new", "HS256", b"secret", 0)

fixed(OpenSink("mail", "mail", from_beginning=True))
fixed(CreateWebhook("new", "https://hooks.example/", "", TYPES, (SPACE,), "key"))
fixed(SealChatUrl(SINK, bytes(32), "https://hooks.example/…", bytes(1024)))
fixed(ReviseWebhook(SINK, "https://hooks.example/", "", TYPES, (SPACE,)))
fixed(RotateWebhook(SINK, "new", 1_000))
fixed(SetSink(SINK, "paused"))
fixed(RemoveSink(SINK))
fixed(ReplayLetters(SINK, ()))
fixed(DropLetters(SINK, ()))
fixed(NEW_ADDRESS, by=MEMBER)
fixed(DeclineAddress(MEMBER, mailbox_of(NEW_ADDRESS.address)))
fixed(AnnounceReports(MONTH + 1))
fixed(PutMailText(MailText(SPACE, "en", "confirmed", "Booked", "o" * limits.MAX_MAIL_OPENING_CHARS)))

fixed(key_ring.AddDataKey(DATA_KEY))
fixed(key_ring.RewrapDataKey(DATA_KEY, Sealed((), (), b"new")))
fixed(key_ring.RotateSigningKey(SIGNING_KEY, revoke=False))
fixed(backups.ScheduleBackups(60, limits.MAX_BACKUPS_KEPT, "/backups"))
fixed(backups.SeedBackups(backups.BackupSchedule(60, limits.MAX_BACKUPS_KEPT, "/backups")))
fixed(
    SetOrganisation("n" * limits.MAX_TEXT_CHARS, Logo("image/png", 100, 100, bytes(limits.MAX_PICTURE_BYTES)))
)
fixed(
    SeedOrganisation(
        "Name",
        ((SPACE, "Street"), *((f"space-{number}", "Street") for number in range(1, limits.MAX_SPACES))),
    )
)
fixed(RequirePeerTls(required=True))
fixed(HoldUpgrades(held=True))


@command(GiveUpSegment)
def _give_up_segment(office: Office) -> GiveUpSegment:
    """Build the command for an archive of ten million rows in which all other segments are already marked as lost."""
    archive, segments = office.state.archive, 610
    archive.starts = (bytes(32),) * segments
    archive.mark = replace(archive.mark, rows=segments * limits.ARCHIVE_SEGMENT_ROWS, hash=bytes(32))
    archive.lost = {
        each: LostRows(each, limits.ARCHIVE_SEGMENT_ROWS, bytes(32), 1) for each in range(1, segments)
    }
    return GiveUpSegment(0)


@command(Settle)
def _bury(office: Office) -> Command:
    """Build a command that adds dead letters to a full table, so that each one evicts an old one."""
    sink = office.state.outbox.sinks[SINK]
    rows = office.state.feed.after(sink.cursor, office.size.request(limits.MAX_SETTLED_ROWS))
    buried = tuple(MoveToDeadLetter(row[:2], 9, "refused") for row in rows)
    return Settle(SINK, sink.turn, buried[-1].place, 0, (), (), buried, "", "")


@command(ConfirmAddress, by=MEMBER)
def _confirm_address(office: Office) -> Command:
    office.prepare(NEW_ADDRESS, MEMBER)
    return ConfirmAddress(NEW_ADDRESS.address)


@command(RequestCode, by=MEMBER)
def _request_code(office: Office) -> Command:
    office.prepare(NEW_ADDRESS, MEMBER)
    return RequestCode("network")


@command(key_ring.RenewSigningKey)
def _renew_signing_key(office: Office) -> Command:
    office.prepare(key_ring.RotateSigningKey(key_ring.SigningKey("old", "HS256", b"secret", 0), revoke=False))
    return key_ring.RenewSigningKey(SIGNING_KEY, "old", lost=False)


@command(RaiseVersion)
def _raise_version(office: Office) -> Command:
    office.state.version -= 1
    return RaiseVersion(office.state.version + 1)
