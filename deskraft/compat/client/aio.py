"""Deprecated: see `deskraft`."""

from deskraft.client import _async_client
from deskraft.client._session import new_key
from deskraft.client.models import Session

from ._lists import with_lists

__all__ = ["Client", "Session", "new_key"]

Client = with_lists(_async_client.Client)
