"""A restore drill: verify a backup, create a member's files from it, start that member, and test a read and a write.

The member runs alone, on loopback, with its own secret. It runs no API, outbox or backup schedule, so the webhooks and emails
in its state are never sent.
"""

import asyncio
import socket
import tempfile
import time
from pathlib import Path

from deskraft.node.backup.verify import Examined, examine_backup
from deskraft.node.config.cluster_file import DEFAULT_SNAPSHOT_EVERY_ENTRIES, Config, NodeAddress
from deskraft.node.config.keyring import Keyring
from deskraft.node.errors import FailStopError, StorageError
from deskraft.node.member import Member
from deskraft.node.raft.time_leap import leap_to_today
from deskraft.node.replica import OutcomeUnknownError, OverloadedError, UnavailableError
from deskraft.node.storage.backup import restore_cluster
from deskraft.node.storage.backup_key import RecoveryKey
from deskraft.statemachine.cluster.upgrades.model import RaiseVersion
from deskraft.statemachine.versions import MIN_VERSION

READY_SECONDS = 60.0
WRITE_SECONDS = 9.0
_ID, _HOST = "drill", "127.0.0.1"


def drill(path: Path, key: RecoveryKey) -> Examined:
    """Run a restore drill on the backup and return the report. The member's files go to a private temporary folder, which is then deleted."""
    examined = examine_backup(path, key)
    if not examined.proved:
        return examined
    began = time.monotonic()
    try:
        with tempfile.TemporaryDirectory(prefix="deskraft-drill-") as name:
            config = _config(examined.cluster, Path(name))
            restore_cluster(path, config, key, permit_leap=leap_to_today)
            asyncio.run(_serve(config, examined.bookings))
    except (
        StorageError,
        FailStopError,
        OSError,
        UnavailableError,
        OutcomeUnknownError,
        OverloadedError,
    ) as error:
        examined.faults.append(f"the restored node does not work: {error}")
    else:
        examined.notes.append(f"restored, started, read and written to in {time.monotonic() - began:.1f} s")
    return examined


def _config(cluster: str, folder: Path) -> Config:
    with socket.create_server((_HOST, 0)) as probe:
        address = NodeAddress(_HOST, probe.getsockname()[1], _HOST, 1)
    Keyring.create(folder / "secret")
    return Config(cluster, {_ID: address}, folder, folder / "secret", DEFAULT_SNAPSHOT_EVERY_ENTRIES, None)


async def _serve(config: Config, bookings: int) -> None:
    secret = Keyring.load(config.secret_file)
    member = await Member.open(config=config, node_id=_ID, data_dir=config.data_dir / _ID, secret=secret)
    try:
        if (restored_count := member.state.booking_count) != bookings:
            raise StorageError(f"it has {restored_count} bookings, and the backup {bookings}")
        view = member.state.archive.view()
        for number in view.segments:
            await member.archive.segment(view, number)
        give_up_at = time.monotonic() + READY_SECONDS
        # The member is ready once a linearizable read has succeeded.
        while reason := member.not_ready_because():
            if member.failed.done() or time.monotonic() > give_up_at:
                raise UnavailableError(reason)
            await asyncio.sleep(0.05)
        # This test command goes through the log, needs no account and changes nothing.
        outcome = await member.execute(
            RaiseVersion(MIN_VERSION),
            scope="drill:",
            key=None,
            fingerprint=b"",
            session_id="",
            timeout_seconds=WRITE_SECONDS,
        )
        if not outcome.ok:
            raise UnavailableError(f"a write was refused: {outcome.code}")
    finally:
        member.stopping = True  # Skip the leadership transfer: there is no other member.
        await member.stop()
