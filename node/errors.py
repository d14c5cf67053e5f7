"""Errors of a member. All but `UnavailableError` and its subclass end it."""

from __future__ import annotations


class UnavailableError(Exception):
    """Nothing was executed: no leader, no quorum, not caught up, or the node is stopping. Retry elsewhere or later."""


class ArchiveUnavailableError(UnavailableError):
    """This member cannot read its archive, perhaps for minutes, though it is ready. Another one may."""


class FailStopError(Exception):
    """This member must stop; the message says why and what to do."""


class StorageError(Exception):
    """The data on disk cannot be trusted or used; the message says what to do."""


class OtherProgramError(FailStopError, StorageError):
    """The cluster works by a version that this program does not know."""


class CorruptJournalError(StorageError):
    """The journal holds something that was never written, or lacks something that was."""
