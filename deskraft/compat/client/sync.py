"""Deprecated: see `deskraft`."""

from deskraft.client._sync_client import Client
from deskraft.client.models import Session

__all__ = ["Client", "Session"]
