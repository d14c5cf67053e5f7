"""Loads and validates a node's certificates.

Peers use mutual TLS 1.3. A peer certificate must be issued by an authority in `ca_file`, for the member's
host. A node first runs a handshake with itself, so a certificate that peers would reject (expired, wrong
authority, wrong host, server-only) fails at once with a one-line error.

A reload (`api.cluster.reload`) replaces all certificates together. Open connections keep the old ones.
"""

import logging
import ssl
import time
from collections.abc import Iterator
from contextlib import suppress
from dataclasses import dataclass
from datetime import UTC, datetime
from ipaddress import ip_address
from pathlib import Path
from typing import NamedTuple

lazy from cryptography import x509
lazy from cryptography.exceptions import InvalidSignature, UnsupportedAlgorithm
lazy from cryptography.hazmat.primitives.hashes import SHA256

from deskraft.node.config.cluster_file import Config
from deskraft.node.config.tls import TlsConfig
from deskraft.node.config.yaml_source import ConfigValueError
from deskraft.operating_system import chmod_advice
from deskraft.wire.expiries import AUTHORITY_SETTING, RENEWAL_PAGE, WARNING_DAYS, with_renewal_page

# Warn this long before a certificate expires. Automatic renewal normally happens earlier.
WARN_SECONDS = WARNING_DAYS * 86_400
# Limit on the round trips of the TLS handshake that a node runs with itself to test its certificate.
MAX_FLIGHTS = 4
_DATE_ERRORS = (9, 10)  # OpenSSL's X509_V_ERR_CERT_NOT_YET_VALID and X509_V_ERR_CERT_HAS_EXPIRED.

log = logging.getLogger("deskraft.certificates")


class Context(ssl.SSLContext):
    """An SSL context whose `shown` attribute is the SHA-256 fingerprint of its certificate."""

    shown: bytes = b""


@dataclass(frozen=True)
class Certificate:
    """A loaded certificate with its TLS contexts.

    `setting` is its key in cluster.yml, and `ends_at` its expiry in Unix time. `client` is set only for the peer certificate,
    because members also dial each other. `authority_ends_at` is the expiry of the peer certificate's CA, if known.
    """

    setting: str
    server: Context
    client: Context | None
    ends_at: float
    required: bool  # True if plaintext connections are refused.
    authority_ends_at: float | None = None


class Certificates(NamedTuple):
    """The certificates for clients and for peers; None where TLS is off."""

    api: Certificate | None = None
    peers: Certificate | None = None

    @classmethod
    def load(cls, config: Config, node_id: str) -> Certificates:
        """Read the files that cluster.yml names. Raises `ConfigValueError`."""
        api = None if config.tls is None else _for_clients(config.tls.of(node_id))
        host = config.nodes[node_id].raft_host
        peers = None if config.peer_tls is None else _for_members(config.peer_tls.of(node_id), host)
        return cls(api, peers)

    def there(self) -> Iterator[Certificate]:
        """Yield the certificates that are configured."""
        yield from (certificate for certificate in self if certificate is not None)

    def differing_from(self, former: Certificates) -> list[str]:
        """Return the names of the settings whose certificate differs from that in `former`."""
        fingerprints = {certificate.setting: certificate.server.shown for certificate in former.there()}
        return [
            certificate.setting
            for certificate in self.there()
            if certificate.server.shown != fingerprints.get(certificate.setting)
        ]

    def ends(self) -> dict[str, float]:
        """Return each certificate's expiry in Unix time, by setting.

        The peers' CA is listed if it does not outlast the node's certificate, because a renewal cannot help then.
        """
        ends = {certificate.setting: certificate.ends_at for certificate in self.there()}
        peers = self.peers
        if peers and peers.authority_ends_at is not None and peers.authority_ends_at <= peers.ends_at:
            ends[AUTHORITY_SETTING] = peers.authority_ends_at
        return ends

    def ending(self) -> list[str]:
        """Return a warning for each certificate that has expired, or expires within WARN_SECONDS."""
        now = time.time()
        return [
            f"the certificate of {setting} {'ends' if ends_at > now else 'ended'} on "
            f"{datetime.fromtimestamp(ends_at, UTC):%Y-%m-%d %H:%M} UTC: renew it ({RENEWAL_PAGE})"
            for setting, ends_at in self.ends().items()
            if ends_at - now < WARN_SECONDS
        ]


def is_for(certificate: bytes, host: str) -> bool:
    """Return whether a DER certificate is valid for the host name or IP address. A wildcard may match the first label (RFC 9525)."""
    try:
        parsed = x509.load_der_x509_certificate(certificate)
        names = parsed.extensions.get_extension_for_class(x509.SubjectAlternativeName).value
    except x509.ExtensionNotFound, ValueError:
        return False
    try:
        return ip_address(host) in names.get_values_for_type(x509.IPAddress)
    except ValueError:
        accepted_names = (host.lower(), f"*.{host.lower().partition('.')[2]}")
        return any(name.lower() in accepted_names for name in names.get_values_for_type(x509.DNSName))


def trusting(ca_file: Path | None) -> ssl.SSLContext:
    """Return a client SSL context that trusts the system's certificate authorities and those in `ca_file`."""
    context = ssl.create_default_context()
    if ca_file is not None:
        context.load_verify_locations(ca_file)
    return context


def _for_clients(files: TlsConfig) -> Certificate:
    server, ends_at = _context(ssl.PROTOCOL_TLS_SERVER, "tls", files)
    server.minimum_version = ssl.TLSVersion.TLSv1_2
    server.set_alpn_protocols(["http/1.1"])
    return Certificate("tls", server, None, ends_at, files.mode == "require")


def _for_members(files: TlsConfig, host: str) -> Certificate:
    """Load and self-test the certificate for peer links. `host` is the host at which the peers reach this node."""
    server, ends_at = _context(ssl.PROTOCOL_TLS_SERVER, "peer_tls", files)
    client, _ = _context(ssl.PROTOCOL_TLS_CLIENT, "peer_tls", files)
    for context in (server, client):
        context.minimum_version = ssl.TLSVersion.TLSv1_3
        context.verify_mode = ssl.CERT_REQUIRED
        try:
            context.load_verify_locations(files.ca_file)
        except OSError as error:
            raise ConfigValueError("peer_tls.ca_file", _unreadable(files.ca_file, error)) from None
    server.num_tickets = 0  # Disable session resumption, so that every link does a full handshake.
    certificate = Certificate(
        setting="peer_tls",
        server=server,
        client=client,
        ends_at=ends_at,
        required=files.mode == "require",
        authority_ends_at=_authority_ends_at(files),
    )
    if why := _refused_because(server, client, host):
        text = f"the other nodes refuse it: {why}"
        if certificate.required:
            raise ConfigValueError("peer_tls.cert_file", text)
        log.warning("peer_tls.cert_file: %s; until it is renewed this node's links are unencrypted", text)
    return certificate


def _authority_ends_at(files: TlsConfig) -> float | None:
    """Return the first expiry among the CAs above the node's certificate, or None if none is found.

    Other CAs in `ca_file` do not count, such as the old one during a replacement.
    """
    ends = []
    with suppress(OSError, ValueError):  # OpenSSL reads more formats than `cryptography` does.
        certificate, *candidates = x509.load_pem_x509_certificates(files.cert_file.read_bytes())
        if files.ca_file is not None:
            candidates += x509.load_pem_x509_certificates(files.ca_file.read_bytes())
        while issuers := [candidate for candidate in candidates if _has_issued(candidate, certificate)]:
            # A CA that was renewed with its old key may be there twice.
            certificate = max(issuers, key=lambda issuer: issuer.not_valid_after_utc)
            ends.append(certificate.not_valid_after_utc.timestamp())
            candidates = [candidate for candidate in candidates if candidate not in issuers]
    return min(ends, default=None)


def _has_issued(issuer: x509.Certificate, certificate: x509.Certificate) -> bool:
    try:
        certificate.verify_directly_issued_by(issuer)
    except InvalidSignature, UnsupportedAlgorithm, TypeError, ValueError:
        return False
    return True


def _context(protocol: int, key: str, files: TlsConfig) -> tuple[Context, float]:
    """Load the certificate and key into an SSL context. Return the context and the certificate's expiry in Unix time."""
    context = Context(protocol)
    try:
        if files.key_file.stat().st_mode & 0o007:
            raise ConfigValueError(
                f"{key}.key_file", f"it is world-readable; {chmod_advice(files.key_file, 'o-rwx')}"
            )
    except OSError as error:
        raise ConfigValueError(f"{key}.key_file", _unreadable(files.key_file, error)) from None
    try:
        # The first certificate in the file is the node's own.
        certificate = x509.load_pem_x509_certificate(files.cert_file.read_bytes())
    except OSError as error:
        raise ConfigValueError(f"{key}.cert_file", _unreadable(files.cert_file, error)) from None
    except ValueError:
        raise ConfigValueError(
            f"{key}.cert_file", f"there is no certificate in {files.cert_file} (PEM expected)"
        ) from None
    try:  # Without the `password` argument, OpenSSL would prompt on the terminal.
        context.load_cert_chain(files.cert_file, files.key_file, password="")
    except OSError as error:  # This includes ssl.SSLError.
        raise ConfigValueError(f"{key}.key_file", _unreadable(files.key_file, error)) from None
    context.shown = certificate.fingerprint(SHA256())
    return context, certificate.not_valid_after_utc.timestamp()


def _unreadable(path: Path | None, error: OSError) -> str:
    if isinstance(error, ssl.SSLError) and error.reason == "KEY_VALUES_MISMATCH":
        return f"{path} is not the key of the certificate"
    reason = "not PEM, or protected by a pass phrase" if isinstance(error, ssl.SSLError) else error.strerror
    return f"{path} cannot be used: {reason}"


def _refused_because(server: Context, client: Context, host: str) -> str:
    """Run an in-memory TLS handshake between the two contexts. Return the error that a peer would get, or "" on success."""
    to_server, to_client = ssl.MemoryBIO(), ssl.MemoryBIO()
    ends = [
        client.wrap_bio(to_client, to_server, server_hostname=host),
        server.wrap_bio(to_server, to_client, server_side=True),
    ]
    for _ in range(MAX_FLIGHTS):
        for end in ends:
            try:
                end.do_handshake()
            except ssl.SSLWantReadError:
                continue
            except ssl.SSLCertVerificationError as error:
                if error.verify_code not in _DATE_ERRORS:
                    return error.verify_message
                text = f"{error.verify_message} by this host's clock, {datetime.now(UTC):%Y-%m-%d %H:%M} UTC"
                return with_renewal_page(text)
            except ssl.SSLError as error:
                return str(error.reason)
    return ""
