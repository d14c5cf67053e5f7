"""Deprecated: see `deskraft.client.admin.sinks`."""

from deskraft.client.admin.sinks import BlockingSinks, DeadLetter, Sink, Sinks

__all__ = ["BlockingSinks", "DeadLetter", "Sink", "Sinks"]
