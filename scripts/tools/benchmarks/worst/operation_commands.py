"""The worst cases of the commands about delivery, keys, backups and upgrades."""

from __future__ import annotations

from msgspec.structs import replace

from deskraft.statemachine import limits
from deskraft.statemachine.accounts.address_consent import mailbox_of
from deskraft.statemachine.commands import Command
from deskraft.statemachine.commands import delivery as d
from deskraft.statemachine.records import backups, key_ring
from deskraft.statemachine.records.archive import GiveUpSegment, LostRows
from deskraft.statemachine.records.cluster_flags import RequirePeerTls
from deskraft.statemachine.records.mail_texts import MailText, PutMailText
from deskraft.statemachine.records.sso import Sealed
from deskraft.statemachine.versions import HoldUpgrades, RaiseVersion
from scripts.tools.benchmarks.worst.accounts import MONTH
from scripts.tools.benchmarks.worst.office import MEMBER, SPACE, Office
from scripts.tools.benchmarks.worst.registry import command, fixed

SINK = "hook0"
TYPES = tuple(f"type{number}" for number in range(limits.MAX_WEBHOOK_TYPES))
NEW_ADDRESS = d.SetNotifications("new@example.com", "en", ("confirmed",), 60)
DATA_KEY = key_ring.DataKey("new", Sealed((), (), b""))
SIGNING_KEY = key_ring.SigningKey("new", "HS256", b"secret", 0)

fixed(d.OpenSink("mail", "mail", from_beginning=True))
fixed(d.CreateWebhook("new", "https://hooks.example/", "", TYPES, (SPACE,), "key"))
fixed(d.ReviseWebhook(SINK, "https://hooks.example/", "", TYPES, (SPACE,)))
fixed(d.RotateWebhook(SINK, "new", 1_000))
fixed(d.SetSink(SINK, "paused"))
fixed(d.RemoveSink(SINK))
fixed(d.ReplayLetters(SINK, ()))
fixed(d.DropLetters(SINK, ()))
fixed(NEW_ADDRESS, by=MEMBER)
fixed(d.DeclineAddress(MEMBER, mailbox_of(NEW_ADDRESS.address)))
fixed(d.AnnounceReports(MONTH + 1))
fixed(PutMailText(MailText(SPACE, "en", "confirmed", "Booked", "o" * limits.MAX_MAIL_OPENING_CHARS)))

fixed(key_ring.AddDataKey(DATA_KEY))
fixed(key_ring.RewrapDataKey(DATA_KEY, Sealed((), (), b"new")))
fixed(key_ring.RotateSigningKey(SIGNING_KEY, revoke=False))
fixed(backups.ScheduleBackups(60, limits.MAX_BACKUPS_KEPT, "/backups"))
fixed(backups.SeedBackups(backups.BackupSchedule(60, limits.MAX_BACKUPS_KEPT, "/backups")))
fixed(RequirePeerTls(required=True))
fixed(HoldUpgrades(held=True))


@command(GiveUpSegment)
def _give_up_segment(office: Office) -> GiveUpSegment:
    """Of an archive of ten million rows whose other segments are given up."""
    archive, segments = office.state.archive, 610
    archive.starts = (bytes(32),) * segments
    archive.mark = replace(archive.mark, rows=segments * limits.ARCHIVE_SEGMENT_ROWS, hash=bytes(32))
    archive.lost = {
        each: LostRows(each, limits.ARCHIVE_SEGMENT_ROWS, bytes(32), 1) for each in range(1, segments)
    }
    return GiveUpSegment(0)


@command(d.Settle)
def _bury(office: Office) -> Command:
    """The dead letters are full, so each new one evicts an old one."""
    sink = office.state.outbox.sinks[SINK]
    rows = office.state.feed.after(sink.cursor, office.size.request(limits.MAX_SETTLED_ROWS))
    buried = tuple(d.MoveToDeadLetter(row[:2], 9, "refused") for row in rows)
    return d.Settle(SINK, sink.turn, buried[-1].place, 0, (), (), buried, "", "")


@command(d.ConfirmAddress, by=MEMBER)
def _confirm_address(office: Office) -> Command:
    office.prepare(NEW_ADDRESS, MEMBER)
    return d.ConfirmAddress(NEW_ADDRESS.address)


@command(key_ring.RenewSigningKey)
def _renew_signing_key(office: Office) -> Command:
    office.prepare(key_ring.RotateSigningKey(key_ring.SigningKey("old", "HS256", b"secret", 0), revoke=False))
    return key_ring.RenewSigningKey(SIGNING_KEY, "old", lost=False)


@command(RaiseVersion)
def _raise_version(office: Office) -> Command:
    office.state.version -= 1
    return RaiseVersion(office.state.version + 1)
