"""Deprecated: see `deskraft.client._node_selection`."""

from deskraft.client._node_selection import (
    MAX_PENALTY_SECONDS,
    MAX_SERVERS,
    NEAR_MS,
    NEAR_SHARE,
    REFUSED_PENALTY_SECONDS,
    ROUNDS_TO_MOVE,
    SAMPLES_KEPT,
    SILENT_PENALTY_SECONDS,
    ServerListError,
    parse_servers,
)
from deskraft.client._node_selection import NodeSelection as Servers

__all__ = [
    "MAX_PENALTY_SECONDS",
    "MAX_SERVERS",
    "NEAR_MS",
    "NEAR_SHARE",
    "REFUSED_PENALTY_SECONDS",
    "ROUNDS_TO_MOVE",
    "SAMPLES_KEPT",
    "SILENT_PENALTY_SECONDS",
    "ServerListError",
    "Servers",
    "parse_servers",
]
