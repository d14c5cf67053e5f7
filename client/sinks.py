"""Deprecated: see `deskraft.client.admin.sinks`."""

from deskraft.client.admin.sinks import BlockingSinks, DeadLetter, Sink, Sinks
from deskraft.client.deprecated import warn_moved

__all__ = ["BlockingSinks", "DeadLetter", "Sink", "Sinks"]

warn_moved(__name__, "deskraft.client.admin.sinks")
