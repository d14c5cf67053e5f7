"""Deprecated: see `deskraft`."""

from deskraft.client import _sync_client
from deskraft.client.models import Session

from ._lists import with_lists

__all__ = ["Client", "Session"]

Client = with_lists(_sync_client.Client)
