"""Offline commands, which read and write members' files directly. Each has its own module.

They replay logs with the server's code, so they cannot be part of the client; `console` adds them to the client's commands.
They import the server inside their functions, so that other commands start quickly.
"""

import click

from deskraft.certs import certs
from deskraft.offline import demo, init, recover, recovery_code, restore, verify

CLUSTER_COMMANDS = (verify.verify, restore.restore, recover.recover, recovery_code.recovery_code, certs)
COMMANDS: dict[str, click.Command] = {"init": init.init, "demo": demo.demo}
