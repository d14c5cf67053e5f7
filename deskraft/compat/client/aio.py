"""Deprecated: see `deskraft`."""

from deskraft.client._async_client import Client
from deskraft.client._session import new_key
from deskraft.client.models import Session

__all__ = ["Client", "Session", "new_key"]
