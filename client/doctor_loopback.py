"""The doctor's check for a node whose own host name makes it listen only on loopback."""

from collections.abc import Iterator
from typing import Literal
lazy from urllib.parse import urlsplit

from deskraft.client.models import Diagnosis
lazy from deskraft.name_resolution import is_ip


def loopback_problems(reported: Diagnosis) -> Iterator[tuple[Literal["fault", "warning"], str, str]]:
    """Yield the node's problem as (level, text, fix). An API on loopback is only a warning, because a local proxy reaches it."""
    loopback = reported.loopback_name
    if loopback is not None:
        yield "fault" if loopback.affects_peers else "warning", loopback.problem(), loopback.remedy()


def loopback_hint(url: str) -> str:
    """Return advice for a node that does not answer at a host name, and so cannot report the problem itself. Otherwise return ""."""
    host = urlsplit(url).hostname or "localhost"
    if is_ip(host) or host == "localhost":
        return ""
    return f"If /etc/hosts on {host} maps that name to 127.0.1.1, the node needs the bind line that deskraft node --check prints there"
