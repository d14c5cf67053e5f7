"""Deprecated: see `deskraft.client._blocking`."""

from deskraft.client._blocking import Blocking, Run, call, items

__all__ = ["Blocking", "Run", "call", "items"]
