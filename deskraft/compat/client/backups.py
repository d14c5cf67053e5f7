"""Deprecated: see `deskraft.client.backups`."""

from deskraft.client.backups import Backup, fetch

__all__ = ["PART", "Backup", "fetch"]

PART = ".part"
