"""The `tls` and `peer_tls` sections of cluster.yml: the certificates that this node presents to clients and to the other members.

Both are optional. The file is the same on every machine, so `{id}` in the certificate and key paths is replaced by the node id.
"""

from dataclasses import dataclass, replace
from pathlib import Path
from typing import Literal, get_args

from deskraft.node.config.yaml_source import Section, take_choice, take_text

TlsMode = Literal["accept", "require"]


@dataclass(frozen=True)
class TlsConfig:
    """TLS settings with PEM files: the certificate chain, its key and, for `peer_tls`, the CAs that sign the members' certificates.

    The mode `accept` allows TLS and plain connections on the same port; `require` allows only TLS.
    """

    cert_file: Path
    key_file: Path
    ca_file: Path | None = None
    mode: TlsMode = "require"

    def of(self, node_id: str) -> TlsConfig:
        """Return the settings with `{id}` in the certificate and key paths replaced by `node_id`."""

        def own(path: Path) -> Path:
            return Path(str(path).replace("{id}", node_id))

        return replace(self, cert_file=own(self.cert_file), key_file=own(self.key_file))


def take_tls(top: Section, folder: Path) -> tuple[TlsConfig | None, TlsConfig | None]:
    """Parse the `tls` and `peer_tls` sections, resolving relative paths against `folder`. Raise `ConfigValueError` if they are invalid."""
    return top.optional("tls", None, _tls, folder, False), top.optional("peer_tls", None, _tls, folder, True)


def _tls(key: str, value: object, folder: Path, between_members: bool) -> TlsConfig:
    section = Section(key, value)
    cert_file = folder / take_text(*section.take("cert_file"))
    key_file = folder / take_text(*section.take("key_file"))
    ca_file = folder / take_text(*section.take("ca_file")) if between_members else None
    mode = section.optional("mode", TlsConfig.mode, take_choice, get_args(TlsMode))
    section.close()
    return TlsConfig(cert_file, key_file, ca_file, mode)
