"""Runs the system's Postfix from a configuration of its own, for tests.

It listens on loopback only, makes no DNS query, and has no SMTP client, so it cannot relay. Emails to `user…@example.org`
arrive in one Maildir. Postfix starts only as root.
"""

import asyncio
import os
import pwd
import shutil
import subprocess
import tempfile
from collections.abc import AsyncIterator
from contextlib import asynccontextmanager
from email import message_from_bytes
from pathlib import Path

import pytest

from scripts.tools.ports import free_port
from scripts.tools.servers.installed import program

WAIT_SECONDS = 90.0
POLL_SECONDS = 0.1

_MAIN_CF = """\
compatibility_level = 3
queue_directory = {folder}/queue
data_directory = {folder}/data
maillog_file_prefixes = {folder}
maillog_file = {folder}/log
myhostname = mail.example.org
inet_interfaces = 127.0.0.1
inet_protocols = ipv4
smtpd_peername_lookup = no
mydestination =
mynetworks =
relay_domains =
alias_maps =
alias_database =
default_transport = error
relay_transport = error
smtpd_relay_restrictions = reject_unauth_destination
virtual_mailbox_domains = example.org
virtual_mailbox_base = {folder}/mail
virtual_mailbox_maps = regexp:{folder}/etc/mailboxes
virtual_uid_maps = static:{uid}
virtual_gid_maps = static:{gid}
{settings}
"""
_MASTER_CF = """\
127.0.0.1:{port} inet n - n - - smtpd
cleanup  unix       n - n -   0 cleanup
qmgr     unix       n - n 300 1 qmgr
rewrite  unix       - - n -   - trivial-rewrite
bounce   unix       - - n -   0 bounce
defer    unix       - - n -   0 bounce
trace    unix       - - n -   0 bounce
error    unix       - - n -   - error
proxymap unix       - - n -   - proxymap
anvil    unix       - - n -   1 anvil
virtual  unix       - n n -   - virtual
postlog  unix-dgram n - n -   1 postlogd
"""


class Postfix:
    """One instance of Postfix, with all its files in `folder`."""

    def __init__(self, folder: Path) -> None:
        self.port = free_port()
        self._folder = folder
        self._program = program("postfix")
        folder.chmod(0o755)  # Postfix's processes run as other users.
        for name in ("etc", "queue", "mail"):
            (folder / name).mkdir()
        shutil.chown(folder / "mail", "nobody")
        self._write("mailboxes", "/^user[0-9]*@example\\.org$/ inbox/\n")
        self._write("master.cf", _MASTER_CF.format(port=self.port))

    def configure(self, settings: str) -> None:
        """Write main.cf with these additional lines. A running server needs `reload` afterwards."""
        owner = pwd.getpwnam("nobody")
        self._write(
            "main.cf",
            _MAIN_CF.format(folder=self._folder, uid=owner.pw_uid, gid=owner.pw_gid, settings=settings),
        )

    def _write(self, name: str, text: str) -> None:
        path = self._folder / "etc" / name
        path.write_text(text)
        os.utime(path, (0, 0))  # Postfix waits before it reads a file that has just changed.

    async def control(self, action: str) -> None:
        """Run `postfix start`, `reload` or `stop` for this instance."""
        command = [self._program, "-c", str(self._folder / "etc"), action]
        result = await asyncio.to_thread(subprocess.run, command, check=False)
        assert result.returncode == 0, (self._folder / "log").read_text()

    async def recipients(self, count: int) -> list[str]:
        """Wait until `count` emails are in the Maildir, and return their sorted recipients."""
        async with asyncio.timeout(WAIT_SECONDS):
            while True:
                files = list(self._folder.glob("mail/inbox/new/*"))
                if len(files) >= count:
                    return sorted(message_from_bytes(file.read_bytes())["Delivered-To"] for file in files)
                await asyncio.sleep(POLL_SECONDS)


@asynccontextmanager
async def running_postfix(settings: str = "") -> AsyncIterator[Postfix]:
    """Start Postfix with these additional lines in main.cf, and stop it afterwards."""
    if os.geteuid() != 0:
        pytest.skip("Postfix starts only as root")
    with tempfile.TemporaryDirectory(prefix="deskraft-postfix-") as folder:
        server = Postfix(Path(folder))
        server.configure(settings)
        await server.control("start")
        try:
            yield server
        finally:
            await server.control("stop")
