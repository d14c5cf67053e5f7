"""The `smtp`, `nats`, `syslog` and `outbox` sections of cluster.yml: how this node delivers events to external systems.

All are optional. They are not bootstrap settings: each node reads them when it starts, and the leader's values apply, so they
should be the same on all nodes.

Passwords are never in the file: `password_env` names an environment variable. A node does not start if that variable is unset
(`with_passwords`); other readers of the file do not need it.
"""

import ipaddress
import os
import re
import ssl
from collections.abc import Mapping
from dataclasses import dataclass, field, replace
from email.utils import parseaddr
from pathlib import Path
from typing import Literal
from urllib.parse import urlsplit

from deskraft.node.config.web import with_ascii_host
from deskraft.node.config.yaml_source import (
    ConfigValueError,
    Section,
    shown,
    take_items,
    take_text,
    take_whole,
)
from deskraft.node.delivery.mail.address_confirmation import is_address
from deskraft.node.delivery.transports.ssrf_guard import AllowedHosts

Security = Literal["none", "starttls", "tls"]
_SECURITIES: tuple[Security, ...] = ("none", "starttls", "tls")
DEFAULT_PORTS: dict[Security, int] = {"none": 25, "starttls": 587, "tls": 465}
SYSLOG_PORTS = {"tcp": 514, "tls": 6514}
MAX_ALLOWED_HOSTS = 100
MAX_SMTP_CONNECTIONS = 8  # The outbox never makes more delivery attempts at once.
MAX_NATS_SERVERS = 9
MAX_NATS_REPLICAS = 5  # JetStream's own limit
# Limited because the broker keeps the message ids of the whole window in memory.
MAX_DUPLICATE_MINUTES = 24 * 60

_ENV_NAME = re.compile(r"[A-Za-z_][A-Za-z0-9_]*")
_ENV_RULE = "the name of an environment variable expected"
_HOST = re.compile(r"\w(?:[\w.:-]{0,252}\w)?", re.ASCII)
_HOST_RULE = "a host name or an IP address expected"
_TOKEN_URL = re.compile(r"https://[^\s/@#?]+(?:/[^\s#]*)?")
_SUBJECT = re.compile(r"[A-Za-z0-9_-]+(?:\.[A-Za-z0-9_-]+)*")
_STREAM = re.compile(r"[A-Za-z0-9_-]{1,64}")
_SYSLOG_SERVER = re.compile(
    r"(tcp|tls)://([\w-]{1,63}(?:\.[\w-]{1,63})*|\[[0-9A-Fa-f:]+\])(?::(\d{1,5}))?", re.ASCII
)


@dataclass(frozen=True)
class SmtpOAuth:
    """An OAuth client that gets the access tokens for XOAUTH2 by the client credentials grant."""

    token_url: str
    client_id: str
    scope: str


@dataclass(frozen=True)
class Smtp:
    """The settings of an SMTP server.

    `sender` is the From header. `page_url` is the web page that emails link to, without a trailing slash, or "" for no links.
    `user` is empty if the server needs no authentication. `ca_file` holds the CA certificates that verify the server, or is ""
    for the system's. With `oauth`, `user` authenticates with an access token, and `password` is the OAuth client's secret.
    """

    host: str
    port: int
    security: Security
    sender: str
    user: str = ""
    password_env: str = ""
    password: str = field(default="", repr=False)
    page_url: str = ""
    ca_file: str = ""
    connections: int = 3  # The default is Exchange Online's limit of concurrent connections per mailbox.
    oauth: SmtpOAuth | None = None


@dataclass(frozen=True)
class NatsTls:
    """PEM files for `tls://` servers: the trusted CAs (None: the system's), and the client certificate and key (None: no client
    certificate).
    """

    ca_file: Path | None = None
    cert_file: Path | None = None
    key_file: Path | None = None


@dataclass(frozen=True)
class Nats:
    """The settings of the NATS servers, which must have JetStream.

    Events are published to `<prefix>.<cluster>.<event type without "deskraft.">` in the stream `stream`. If Deskraft creates
    the stream, it discards duplicates within `duplicate_minutes` and is stored on `replicas` servers.
    """

    servers: tuple[str, ...]
    stream: str = "DESKRAFT"
    prefix: str = "deskraft"
    user: str = ""
    password_env: str = ""
    password: str = field(default="", repr=False)
    duplicate_minutes: int = 60
    replicas: int = 1
    tls: NatsTls = field(default_factory=lambda: NatsTls())
    security_log: bool = False  # Whether security log records are published too.


@dataclass(frozen=True)
class Syslog:
    """The syslog server that receives the security log. Without `tls` it uses plain TCP. With `newline_framing`, a line break
    ends each message.
    """

    host: str
    port: int
    tls: NatsTls | None = None
    newline_framing: bool = False


@dataclass(frozen=True)
class OutboxConfig:
    """The delivery settings of cluster.yml. `webhook_allow` lists the private host names, addresses and networks that webhooks may target."""

    smtp: Smtp | None = None
    nats: Nats | None = None
    webhook_allow: tuple[str, ...] = ()
    syslog: Syslog | None = None


def take_outbox(top: Section, folder: Path) -> OutboxConfig:
    """Parse the `smtp`, `nats`, `outbox` and `syslog` sections, resolving relative paths against `folder`. Raises `ConfigValueError`."""
    return OutboxConfig(
        top.optional("smtp", None, _smtp, folder),
        top.optional("nats", None, _nats, folder),
        top.optional("outbox", (), _webhook_allow),
        top.optional("syslog", None, _syslog, folder),
    )


def with_passwords(config: OutboxConfig, environment: Mapping[str, str] = os.environ) -> OutboxConfig:
    """Return the configuration with its passwords read from the environment. Raise `ConfigValueError` if a variable is unset."""

    def password(key: str, name: str) -> str:
        if name and not environment.get(name):
            raise ConfigValueError(f"{key}.password_env", f"the environment variable {name} is not set")
        return environment[name] if name else ""

    smtp, nats = config.smtp, config.nats
    return replace(
        config,
        smtp=smtp and replace(smtp, password=password("smtp", smtp.password_env)),
        nats=nats and replace(nats, password=password("nats", nats.password_env)),
    )


def _smtp(key: str, value: object, folder: Path) -> Smtp:
    section = Section(key, value)
    host = take_text(*section.take("host"), _HOST, _HOST_RULE)
    security = section.optional("security", "starttls", _security)
    port = section.optional("port", DEFAULT_PORTS[security], take_whole, 1, 65535)
    sender = _sender(*section.take("from"))
    oauth = section.optional("oauth", None, _oauth)
    user, password_env = _log_in(section)
    if oauth is not None and not user:
        raise ConfigValueError(section.key("user"), "the key is missing; oauth needs user and password_env")
    connections = section.optional("connections", Smtp.connections, take_whole, 1, MAX_SMTP_CONNECTIONS)
    page_url = section.optional("page_url", "", _page_url)
    ca_file = section.optional("ca_file", "", _authorities, folder)
    section.close()
    if user and security == "none":
        raise ConfigValueError(
            section.key("security"), "a password is not sent without TLS; use starttls or tls"
        )
    return Smtp(
        host,
        port,
        security,
        sender,
        user,
        password_env,
        page_url=page_url,
        ca_file=ca_file,
        connections=connections,
        oauth=oauth,
    )


def _oauth(key: str, value: object) -> SmtpOAuth:
    section = Section(key, value)
    oauth = SmtpOAuth(
        take_text(*section.take("token_url"), _TOKEN_URL, "an https:// address without a password expected"),
        take_text(*section.take("client_id")),
        take_text(*section.take("scope")),
    )
    section.close()
    return oauth


def _sender(key: str, value: object) -> str:
    sender = take_text(key, value)
    name, address = parseaddr(sender)
    if not is_address(address) or not name.isprintable():
        raise ConfigValueError(
            key, f'{shown(sender)} is not an email address; "Desk <desk@example.org>" expected'
        )
    return sender


def _authorities(key: str, value: object, folder: Path) -> str:
    path = folder / take_text(key, value)
    try:
        ssl.create_default_context(cafile=path)
    except OSError as error:  # The file is missing or is not PEM (ssl.SSLError is a subclass of OSError).
        reason = error.strerror or error.args[0] if error.args else "unreadable"
        raise ConfigValueError(key, f"no certificates can be read from {path}: {reason}") from None
    return str(path)


def _security(key: str, value: object) -> Security:
    for security in _SECURITIES:
        if value == security:
            return security
    raise ConfigValueError(key, f"{shown(value)} is not one of {', '.join(_SECURITIES)}")


def _page_url(key: str, value: object) -> str:
    text = take_text(key, value)
    refusal = f"{shown(text)} is not a URL such as https://desk.example.org"
    try:
        url = with_ascii_host(text)
    except ValueError:
        raise ConfigValueError(key, refusal) from None
    parts = urlsplit(url)
    if parts.scheme not in ("http", "https") or not parts.netloc or parts.query or parts.fragment:
        raise ConfigValueError(key, refusal)
    return url.rstrip("/")


def _nats(key: str, value: object, folder: Path) -> Nats:
    section = Section(key, value)
    servers_key, servers_value = section.take("servers")
    servers = tuple(
        _nats_server(f"{servers_key}[{i}]", item)
        for i, item in enumerate(take_items(servers_key, servers_value))
    )
    if not 1 <= len(servers) <= MAX_NATS_SERVERS:
        raise ConfigValueError(servers_key, f"1 to {MAX_NATS_SERVERS} servers expected, not {len(servers)}")
    rule = "letters, digits, '-', '_'"
    stream = section.optional("stream", Nats.stream, take_text, _STREAM, f"{rule}, 64 at most")
    prefix = section.optional("prefix", Nats.prefix, take_text, _SUBJECT, f"{rule}, and dots in between")
    minutes = section.optional(
        "duplicate_minutes", Nats.duplicate_minutes, take_whole, 1, MAX_DUPLICATE_MINUTES
    )
    replicas = section.optional("replicas", Nats.replicas, take_whole, 1, MAX_NATS_REPLICAS)
    user, password_env = _log_in(section)
    tls = _nats_tls(section, folder)
    security_log = section.optional("security_log", False, _flag)
    section.close()
    plain = [server for server in servers if not server.startswith("tls://") and not _is_loopback(server)]
    if plain and (user or tls != NatsTls()):
        raise ConfigValueError(
            servers_key, f"a password or a certificate requires TLS; use tls:// in {plain[0]}"
        )
    return Nats(
        servers,
        stream,
        prefix,
        user,
        password_env,
        duplicate_minutes=minutes,
        replicas=replicas,
        tls=tls,
        security_log=security_log,
    )


def _flag(key: str, value: object) -> bool:
    if not isinstance(value, bool):
        raise ConfigValueError(key, f"true or false expected, not {shown(value)}")
    return value


def _syslog(key: str, value: object, folder: Path) -> Syslog:
    section = Section(key, value)
    server_key, server_value = section.take("server")
    files = _nats_tls(section, folder)
    newline_framing = section.optional("newline_framing", False, _flag)
    section.close()
    match = _SYSLOG_SERVER.fullmatch(take_text(server_key, server_value))
    if match is None or not 0 < (port := int(match[3] or SYSLOG_PORTS[match[1]])) <= 65535:
        raise ConfigValueError(
            server_key,
            f"{shown(server_value)} is not an address such as tls://siem.example.org:6514 or tcp://127.0.0.1:514",
        )
    if match[1] == "tcp" and files != NatsTls():
        raise ConfigValueError(server_key, "certificates need tls://")
    return Syslog(match[2].strip("[]"), port, files if match[1] == "tls" else None, newline_framing)


def _nats_tls(section: Section, folder: Path) -> NatsTls:
    names = ("ca_file", "cert_file", "key_file")
    ca, cert, key = (section.optional(name, "", take_text) for name in names)
    _refuse_half(section, cert_file=cert, key_file=key)
    return NatsTls(*(folder / file if file else None for file in (ca, cert, key)))


def _is_loopback(server: str) -> bool:
    host = urlsplit(server).hostname or ""
    try:
        return ipaddress.ip_address(host).is_loopback
    except ValueError:
        return host == "localhost"


def _nats_server(key: str, value: object) -> str:
    text = take_text(key, value)
    parts = urlsplit(text)
    if (
        parts.scheme not in ("nats", "tls")
        or not parts.hostname
        or parts.path
        or parts.query
        or parts.fragment
    ):
        raise ConfigValueError(key, f"{shown(text)} is not a server address such as nats://127.0.0.1:4222")
    if parts.username is not None or parts.password is not None:
        raise ConfigValueError(key, "a password does not belong in the file; use user and password_env")
    return text


def _webhook_allow(key: str, value: object) -> tuple[str, ...]:
    section = Section(key, value)
    allowed = section.optional("webhook_allow", (), _allowed_hosts)
    section.close()
    return allowed


def _allowed_hosts(key: str, value: object) -> tuple[str, ...]:
    allowed = tuple(_allowed(f"{key}[{i}]", item) for i, item in enumerate(take_items(key, value)))
    if len(allowed) > MAX_ALLOWED_HOSTS:
        raise ConfigValueError(key, f"at most {MAX_ALLOWED_HOSTS} expected, not {len(allowed)}")
    return allowed


def _allowed(key: str, value: object) -> str:
    """Validate one `webhook_allow` entry (`host`, `host:port`, an address or a network) and return it in lower case for `AllowedHosts`."""
    text = take_text(key, value).lower()
    try:
        AllowedHosts.of((text,))
    except ValueError:
        raise ConfigValueError(
            key, f"{shown(text)} is not a host name, IP address, network such as 10.0.0.0/8 or host:port"
        ) from None
    return text


def _log_in(section: Section) -> tuple[str, str]:
    """Parse `user` and `password_env`, which must be set together or not at all."""
    user = section.optional("user", "", take_text)
    password_env = section.optional("password_env", "", take_text, _ENV_NAME, _ENV_RULE)
    _refuse_half(section, user=user, password_env=password_env)
    return user, password_env


def _refuse_half(section: Section, **pair: str) -> None:
    """Raise `ConfigValueError` if only one of two keys that belong together is set."""
    missing = [name for name, value in pair.items() if not value]
    if len(missing) == 1:
        (present,) = pair.keys() - missing
        raise ConfigValueError(section.key(missing[0]), f"the key is missing; {present} needs it")
