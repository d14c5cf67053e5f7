"""Stores the command line's sessions in one private file in the user's configuration folder.

A session is tied to the servers of the log-in and to their cluster's nodes. Its tokens are never sent to other servers, so `--server` can
safely point anywhere. Logging out ends the session and keeps the *device token*, which grants no access but prevents other
people's password guesses from delaying the next log-in (`Session.device_token`).

The file is readable only by its owner and is replaced atomically (`private_files`).
"""

import os
from codecs import BOM_UTF8
from collections.abc import Iterable
from pathlib import Path

import click
import msgspec
from msgspec import Struct
from msgspec.structs import replace

from deskraft.client.models import Session
from deskraft.client.private_files import write_private

FILE_NAME = "session.json"
MAX_LOGINS = 20  # Beyond this limit, the oldest stored log-ins are evicted.
MAX_DEVICES = 20  # The most device tokens stored per cluster. Several people may share one OS account.


class Login(Struct, frozen=True):
    """The stored state for one cluster: its server URLs, the session (None after logging out), and device tokens by login.

    `cluster` is the cluster's name, and `nodes` has the current nodes' URLs by id. `named` lists the URLs that the user has given
    since the log-in. They stay among `servers` when their nodes are removed, so that they still select this entry.
    """

    servers: list[str]
    session: Session | None
    devices: dict[str, str] = {}
    cluster: str = ""
    nodes: dict[str, str] = {}
    named: list[str] = []


class _File(Struct, frozen=True):
    version: int
    logins: list[Login]


class LoginsError(Exception):
    """The session file cannot be read or written. The error message is a single line."""


def default_path() -> Path:
    """Return `$XDG_CONFIG_HOME/deskraft/session.json`, or session.json in the platform's configuration folder."""
    base = os.environ.get("XDG_CONFIG_HOME")
    folder = Path(base) / "deskraft" if base else Path(click.get_app_dir("deskraft"))
    return folder / FILE_NAME


class Logins:
    """Reads and writes the sessions and device tokens in the session file."""

    def __init__(self, path: Path) -> None:
        self._path = path

    def find(self, servers: Iterable[str]) -> Session | None:
        """Return the most recent session stored for any of these servers, or None."""
        return next((login.session for login in self._of(servers) if login.session is not None), None)

    def devices(self, servers: Iterable[str]) -> dict[str, str]:
        """Return the device tokens stored for any of these servers, by login."""
        return _devices(self._of(servers))

    def entry(self, servers: Iterable[str]) -> Login | None:
        """Return the most recent entry for any of these servers, or None."""
        return next(iter(self._of(servers)), None)

    def keep_nodes(self, servers: list[str], cluster: str, nodes: dict[str, str], *, is_log_in: bool) -> None:
        """Store the cluster's current nodes in the entry for these servers. Only a log-in moves an entry to another cluster."""
        stored = self.entry(servers)
        if stored is None:
            return
        if is_log_in:
            named = servers
        elif stored.cluster in ("", cluster):
            earlier = stored.named or stored.servers  # Files before 0.8.0 have no `named`.
            named = _distinct([*earlier, *(url for url in servers if url in stored.servers)])
        else:
            return
        urls = _distinct([*named, *nodes.values()])
        current = replace(stored, servers=urls, cluster=cluster, nodes=nodes, named=named)
        if current != stored:
            self._save([current if login == stored else login for login in self._load()])

    def last_servers(self) -> list[str]:
        """Return the servers of the most recent log-in, or an empty list."""
        return next((login.servers for login in self._load()), [])

    def keep(self, servers: Iterable[str], session: Session | None) -> None:
        """Store a session, replacing the entries that share a server with it. A `session` of None records a log-out."""
        urls = _distinct(servers)
        devices = _devices(self._of(urls))
        if session is not None and session.device_token:
            devices.pop(session.login, None)
            # Insert last, so that the oldest tokens are evicted first.
            devices[session.login] = session.device_token
        self._put(urls, session, dict(list(devices.items())[-MAX_DEVICES:]))

    def delete_device(self, servers: Iterable[str], login: str) -> None:
        """Delete the device token of `login` for these servers, and the stored session if it belongs to that login."""
        urls = _distinct(servers)
        devices = _devices(self._of(urls))
        devices.pop(login, None)
        session = self.find(urls)
        self._put(urls, session if session is not None and session.login != login else None, devices)

    def _of(self, servers: Iterable[str]) -> list[Login]:
        urls = set(servers)
        return [login for login in self._load() if urls & set(login.servers)]

    def _put(self, urls: list[str], session: Session | None, devices: dict[str, str]) -> None:
        others = [login for login in self._load() if not set(urls) & set(login.servers)]
        stored = self.entry(urls) or Login([], None)
        entry = replace(stored, servers=_distinct([*stored.servers, *urls]), session=session, devices=devices)
        new_entries = [entry] if session is not None or devices else []
        self._save([*new_entries, *others][:MAX_LOGINS])

    def _load(self) -> list[Login]:
        try:
            data = self._path.read_bytes()
        except FileNotFoundError:
            return []
        except OSError as error:
            raise LoginsError(f"{self._path}: cannot be read: {error.strerror}") from None
        try:
            return msgspec.json.decode(data.removeprefix(BOM_UTF8), type=_File).logins
        except msgspec.DecodeError:
            raise LoginsError(f"{self._path}: damaged; delete it and log in again") from None

    def _save(self, logins: list[Login]) -> None:
        folder = self._path.parent
        try:
            folder.mkdir(parents=True, exist_ok=True, mode=0o700)
            write_private(self._path, msgspec.json.encode(_File(1, logins)))
        except OSError as error:
            raise LoginsError(f"{self._path}: cannot be written: {error.strerror}") from None


def _distinct(urls: Iterable[str]) -> list[str]:
    return list(dict.fromkeys(urls))


def _devices(logins: Iterable[Login]) -> dict[str, str]:
    """Merge the entries' device tokens. The entries are ordered newest first, and the newest token for a login wins."""
    tokens: dict[str, str] = {}
    for login in reversed(list(logins)):
        if login.session is not None and login.session.device_token:
            # Older files have no `devices` and store the token only in the session.
            tokens[login.session.login] = login.session.device_token
        tokens |= login.devices
    return tokens
