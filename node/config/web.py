"""The `cluster.yml` settings for client access, rate limits, logging and tracing."""

import ipaddress
import re
from collections.abc import Callable
from dataclasses import dataclass, field, fields
from functools import cached_property
from pathlib import Path
from typing import Literal, get_args
from urllib.parse import urlsplit

from yarl import URL

from deskraft.node.config.authentication import AuthenticationConfig, take_authentication
from deskraft.node.config.yaml_source import (
    ConfigValueError,
    Section,
    shown,
    take_choice,
    take_items,
    take_text,
    take_whole,
)

Network = ipaddress.IPv4Network | ipaddress.IPv6Network
AccessLogKind = Literal["off", "errors", "all"]
LogLevel = Literal["debug", "info", "warning"]
LogFormat = Literal["text", "json"]
MAX_LIMIT = 1_000_000

_URL = re.compile(r"https?://[^\s/@]+/\S+")
_BASE_PATH = re.compile(r"(/[A-Za-z0-9_~-][A-Za-z0-9._~-]*)*")
# The first segments of a node's own paths. A base path that began with one would make requests ambiguous.
OWN_PATHS = frozenset({
    "api", "book", "calendar", "cancel", "decline", "docs", "favicon.ico", "history", "livez", "manifest.json", "metrics",
    "not-me", "openapi.json", "readyz", "sw.js", "web",
})  # fmt: skip


@dataclass(frozen=True)
class Limits:
    """The concurrency limits of one node; 0 selects the built-in default."""

    connections: int = 0
    connections_per_address: int = 0
    streams: int = 0
    streams_per_user: int = 0


@dataclass(frozen=True)
class RateLimit:
    """The request rate limit per client address on one node: `per_second` sustained, and up to `burst` at once."""

    per_second: int
    burst: int


@dataclass(frozen=True)
class TracingConfig:
    """The OTLP/HTTP endpoint for spans, and the sampling rate in percent."""

    endpoint: str
    sample_percent: int


@dataclass(frozen=True)
class WebConfig:
    """The HTTP, logging and tracing settings of cluster.yml.

    `public_url` is "" or an origin with an optional path and no trailing slash (`https://example.org/desks`). Forwarding
    headers are trusted only from `trusted_proxies`.
    `metrics` is a separate listen address for `/metrics`, or None to serve it on the API port. `access_log` selects which
    requests are logged.
    """

    public_url: str = ""
    trusted_proxies: tuple[Network, ...] = ()
    metrics: tuple[str, int] | None = None
    access_log: AccessLogKind = "errors"
    log_level: LogLevel = "info"
    log_format: LogFormat = "text"
    limits: Limits = Limits()
    rate_limit: RateLimit | None = None
    tracing: TracingConfig | None = None
    authentication: AuthenticationConfig = field(default_factory=AuthenticationConfig)
    # If false, the web page's modules are served individually, for development (deskraft node --unbundled).
    bundled: bool = True

    @cached_property
    def base_path(self) -> str:
        """The path of `public_url`, such as `/desks`, or "" if it has none."""
        return urlsplit(self.public_url).path

    @cached_property
    def public_origin(self) -> str:
        """`public_url` without its path."""
        return self.public_url.removesuffix(self.base_path)


def take_web(top: Section, folder: Path, take_address: Callable[[str, object], tuple[str, int]]) -> WebConfig:
    """Parse the top-level HTTP, logging and tracing keys, which are all optional. Raise `ConfigValueError` if one is invalid."""
    return WebConfig(
        top.optional("public_url", "", _public_url),
        top.optional("trusted_proxies", (), _networks),
        top.optional("metrics", None, take_address),
        top.optional("access_log", "errors", _access_log),
        top.optional("log_level", "info", take_choice, get_args(LogLevel)),
        top.optional("log_format", "text", take_choice, get_args(LogFormat)),
        top.optional("limits", Limits(), _limits),
        top.optional("rate_limit", None, _rate_limit),
        top.optional("tracing", None, _tracing),
        top.optional("authentication", AuthenticationConfig(), take_authentication, folder),
    )


def _access_log(key: str, value: object) -> AccessLogKind:
    if value is False:  # YAML 1.1 parses an unquoted `off` as False.
        return "off"
    return take_choice(key, value, ("off", "errors", "all"))


def _limits(key: str, value: object) -> Limits:
    section = Section(key, value)
    limits = Limits(
        *(section.optional(limit_field.name, 0, take_whole, 2, MAX_LIMIT) for limit_field in fields(Limits))
    )
    section.close()
    return limits


def _rate_limit(key: str, value: object) -> RateLimit:
    section = Section(key, value)
    per_second = take_whole(*section.take("per_second"), 1, MAX_LIMIT)
    burst = section.optional("burst", 10 * per_second, take_whole, 1, MAX_LIMIT)
    section.close()
    return RateLimit(per_second, burst)


def _tracing(key: str, value: object) -> TracingConfig:
    section = Section(key, value)
    endpoint = take_text(*section.take("endpoint"), _URL, "a URL such as http://127.0.0.1:4318/v1/traces")
    sample_percent = section.optional("sample_percent", 10, take_whole, 1, 100)
    section.close()
    return TracingConfig(endpoint, sample_percent)


def _public_url(key: str, value: object) -> str:
    origin = take_origin(key, value, with_path=True)
    path = urlsplit(take_text(key, value)).path.removesuffix("/")
    if not _BASE_PATH.fullmatch(path):
        rule = "a path such as /desks expected, of Latin letters, digits and - _ . ~"
        raise ConfigValueError(key, f"the path {shown(path)} is not allowed: {rule}")
    if path and (first := path.split("/")[1]) in OWN_PATHS:
        raise ConfigValueError(key, f"the path cannot begin with /{first}, which Deskraft uses itself")
    return origin + path


def take_origin(key: str, value: object, *, with_path: bool = False) -> str:
    """Parse a URL into its origin: scheme, host and any non-default port. Raise `ConfigValueError` if it is invalid.

    A path is invalid too, unless `with_path` is set.
    """
    text = take_text(key, value)
    rule = "the address that people type, as https://desks.example.org"
    try:
        parts = urlsplit(with_ascii_host(text))
        port = parts.port
    except ValueError:
        raise ConfigValueError(key, f"{shown(text)} is not allowed: {rule}") from None
    plain = parts.username is None and not parts.query and not parts.fragment
    plain = plain and (with_path or parts.path in ("", "/"))
    if parts.scheme not in ("http", "https") or not parts.hostname or not plain:
        raise ConfigValueError(key, f"{shown(text)} is not allowed: {rule}")
    host = f"[{parts.hostname}]" if ":" in parts.hostname else parts.hostname
    is_default_port = port is None or port == {"http": 80, "https": 443}[parts.scheme]
    return f"{parts.scheme}://{host}{'' if is_default_port else f':{port}'}"


def with_ascii_host(url: str) -> str:
    """Return the URL with its host as browsers send it: `столы.рф` becomes `xn--k1afie1c.xn--p1ai`.

    A URL with an ASCII host is returned unchanged. Raises `ValueError`.
    """
    if urlsplit(url).netloc.isascii():
        return url
    # Python's own `idna` codec follows an older standard, and turns straße.de into strasse.de.
    return str(URL(url))


def _networks(key: str, value: object) -> tuple[Network, ...]:
    return tuple(_network(f"{key}[{i}]", entry) for i, entry in enumerate(take_items(key, value)))


def _network(key: str, value: object) -> Network:
    text = take_text(key, value)
    try:
        return ipaddress.ip_network(text)
    except ValueError:
        raise ConfigValueError(
            key, f"{shown(text)} is not a network such as 10.0.0.0/8 or 10.0.0.7"
        ) from None
