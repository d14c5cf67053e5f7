"""Deprecated: see `deskraft.client.cli.credentials`."""

from deskraft.client.cli.credentials import (
    FILE_NAME,
    MAX_DEVICES,
    MAX_LOGINS,
    Login,
    Logins,
    LoginsError,
    default_path,
)

__all__ = ["FILE_NAME", "MAX_DEVICES", "MAX_LOGINS", "Login", "Logins", "LoginsError", "default_path"]
