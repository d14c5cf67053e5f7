"""Deprecated: see `deskraft.client._sse`."""

from deskraft.client._sse import MAX_MESSAGE_CHARACTERS, MessageReader, TooLong
from deskraft.client._sse import ServerSentEvent as Message

__all__ = ["MAX_MESSAGE_CHARACTERS", "Message", "MessageReader", "TooLong"]
