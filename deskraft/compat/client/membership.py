"""Deprecated: see `deskraft.client.cluster`."""

from deskraft.client.cluster import BACKUP_IDLE_SECONDS, Membership

__all__ = ["BACKUP_IDLE_SECONDS", "Membership"]
