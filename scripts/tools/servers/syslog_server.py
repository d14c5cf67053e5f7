"""Runs a real rsyslogd on loopback, which writes the parsed fields of each message to a file."""

import asyncio
import shutil
from collections.abc import AsyncIterator
from contextlib import asynccontextmanager
from pathlib import Path

from scripts.tools.cluster.cluster import die_with_parent
from scripts.tools.servers.installed import program

_CONFIG = """
global(workDirectory="{folder}" {files})
module(load="imtcp" {driver})
input(type="imtcp" address="127.0.0.1" port="{port}" ruleset="ours")
template(name="fields" type="string" string="%protocol-version% %pri-text% %hostname% %app-name% %msgid% %msg%\\n")
ruleset(name="ours") {{ action(type="omfile" file="{folder}/received" template="fields") }}
"""
_FILES = 'defaultNetstreamDriverCAFile="{0}/ca.pem" defaultNetstreamDriverCertFile="{0}/cert.pem" defaultNetstreamDriverKeyFile="{0}/key.pem"'
_DRIVER = 'streamDriver.name="gtls" streamDriver.mode="1" streamDriver.authMode="x509/certvalid"'


def received(folder: Path) -> list[list[str]]:
    """Return the version, priority, host, application, message id and text of each message that rsyslogd has fully written."""
    file = folder / "received"
    return [line.split(" ", 5) for line in file.read_text().split("\n")[:-1]] if file.exists() else []


@asynccontextmanager
async def rsyslog(folder: Path, port: int, *, tls: bool = False) -> AsyncIterator[None]:
    """Run rsyslogd during the block, without waiting for it to listen.

    With `tls`, `folder` must contain ca.pem, cert.pem and key.pem, and clients must present a certificate.
    """
    config = folder / "rsyslog.conf"
    config.write_text(
        _CONFIG.format(folder=folder, port=port, files=_FILES.format(folder) * tls, driver=_DRIVER * tls)
    )
    # Ubuntu's AppArmor profile lets /usr/sbin/rsyslogd read its configuration only from /etc, also in a
    # privileged container. The profile is attached to that path, so it does not apply to a copy.
    binary = shutil.copy(program("rsyslogd", "rsyslog-gnutls"), folder)
    command = (binary, "-n", "-iNONE", "-f", str(config))
    process = await asyncio.create_subprocess_exec(*command, preexec_fn=die_with_parent)
    try:
        yield
    finally:
        process.kill()
        await process.wait()
