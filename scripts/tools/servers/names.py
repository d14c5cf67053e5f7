"""Host names for test processes: a private hosts file, and a name server that never answers.

A process that runs under `Names.under` uses the system's real resolver. A name in the hosts file resolves at once. The look-up
of any other name waits for the name server until the resolver gives up, after ten seconds with glibc. The files are mounted in
a private mount namespace, so the machine's own configuration does not change.
"""

import os
import shutil
import socket
import subprocess
from collections.abc import Iterator
from contextlib import contextmanager
from ipaddress import IPv4Address
from pathlib import Path

DOMAIN = "desks.test"
DNS_PORT = 53  # resolv.conf cannot name another port.
HOSTS_FILE_BYTES = 4096
_FILES = ("hosts", "resolv.conf", "nsswitch.conf")


def missing() -> str:
    """Return why this machine cannot give processes private names, or an empty string if it can."""
    if shutil.which("unshare") is None:
        return "there is no unshare (on Debian and Ubuntu: apt install util-linux)"
    tried = subprocess.run(["unshare", "--mount", "true"], capture_output=True, text=True, check=False)
    return f"no mount namespace can be made here ({tried.stderr.strip()})" if tried.returncode else ""


def name_of(node_id: str) -> str:
    """Return the host name of a node."""
    return f"{node_id}.{DOMAIN}"


class Names:
    """The names that resolve. Created by `private_names`."""

    def __init__(self, folder: Path, name_server: str) -> None:
        folder.mkdir()
        (folder / "resolv.conf").write_text(f"nameserver {name_server}\n", encoding="ascii")
        (folder / "nsswitch.conf").write_text("hosts: files dns\n", encoding="ascii")
        self._hosts_file = folder / "hosts"
        self._hosts_file.touch()
        self._addresses: dict[str, str] = {}
        self.add("localhost")
        mounts = "".join(f'mount --bind "$0/{name}" /etc/{name} && ' for name in _FILES)
        # A command prefix that execs a program with these names.
        self.under = ("unshare", "--mount", "sh", "-c", f'{mounts}exec "$@"', str(folder))

    def add(self, name: str, address: str = "127.0.0.1") -> None:
        """Make the name resolve to the address, also for running processes."""
        self._addresses[name] = address
        self._write()

    def remove(self, name: str) -> str:
        """Make look-ups of the name time out, and return its last address."""
        address = self._addresses.pop(name)
        self._write()
        return address

    def _write(self) -> None:
        text = "".join(f"{address} {name}\n" for name, address in self._addresses.items())
        # Overwrite in place: a bind mount keeps the old inode, and a look-up must never read a truncated file.
        with self._hosts_file.open("r+", encoding="ascii") as file:
            file.write(text.ljust(HOSTS_FILE_BYTES, "\n"))


@contextmanager
def private_names(folder: Path, name_server: str = "") -> Iterator[Names]:
    """Keep the files in `folder/names`, and run the name server at an address that the processes can reach.

    The default is a loopback address that is derived from the process id, so that concurrent runs do not collide.
    """
    name_server = name_server or str(IPv4Address("127.128.0.0") + os.getpid())
    with socket.socket(socket.AF_INET, socket.SOCK_DGRAM) as never_read:
        never_read.bind((name_server, DNS_PORT))
        yield Names(folder / "names", name_server)
