"""Deprecated: see `deskraft.client._session`."""

from deskraft.client._session import (
    LEARN_EVERY_SECONDS,
    LEARN_TIMEOUT_SECONDS,
    MEASURE_EVERY_SECONDS,
    RENEW_BEFORE_SECONDS,
    decoded,
    new_key,
    not_logged_in,
)
from deskraft.client._session import BaseClient as Ground

__all__ = [
    "LEARN_EVERY_SECONDS",
    "LEARN_TIMEOUT_SECONDS",
    "MEASURE_EVERY_SECONDS",
    "RENEW_BEFORE_SECONDS",
    "Ground",
    "decoded",
    "new_key",
    "not_logged_in",
]
