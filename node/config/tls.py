"""The keys `tls` and `peer_tls` of cluster.yml: which certificates this node shows to clients, and to the other members.

Both may be left out. The file is the same on every machine, so `{id}` stands for the id of the node in the paths of a
certificate and its key.
"""

from __future__ import annotations

from dataclasses import dataclass, replace
from pathlib import Path
from typing import Literal

from deskraft.node.config.yaml_source import ConfigValueError, Section, shown, take_text

TlsMode = Literal["accept", "require"]


@dataclass(frozen=True)
class TlsConfig:
    """Files of PEM: a certificate with those between it and its authority, its key, and for `peer_tls` the authorities of the members.

    `accept`: with or without TLS, on the same port; `require`: with it alone.
    """

    cert_file: Path
    key_file: Path
    ca_file: Path | None = None
    mode: TlsMode = "require"

    def of(self, node_id: str) -> TlsConfig:
        """With the files of that node."""

        def own(path: Path) -> Path:
            return Path(str(path).replace("{id}", node_id))

        return replace(self, cert_file=own(self.cert_file), key_file=own(self.key_file))


def take_tls(top: Section, folder: Path) -> tuple[TlsConfig | None, TlsConfig | None]:
    """`tls` and `peer_tls`; relative paths count from `folder`. Raises `ConfigValueError`."""
    return top.optional("tls", None, _tls, folder, False), top.optional("peer_tls", None, _tls, folder, True)


def _tls(key: str, value: object, folder: Path, between_members: bool) -> TlsConfig:
    section = Section(key, value)
    cert_file = folder / take_text(*section.take("cert_file"))
    key_file = folder / take_text(*section.take("key_file"))
    ca_file = folder / take_text(*section.take("ca_file")) if between_members else None
    mode = section.optional("mode", TlsConfig.mode, _mode)
    section.close()
    return TlsConfig(cert_file, key_file, ca_file, mode)


def _mode(key: str, value: object) -> TlsMode:
    if value == "accept" or value == "require":
        return value
    raise ConfigValueError(key, f"{shown(value)} is not allowed: accept or require expected")
