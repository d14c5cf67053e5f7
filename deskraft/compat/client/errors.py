"""Deprecated: see `deskraft`."""

from deskraft.client.errors import (
    BadAnswer,
    DeskraftError,
    NoNodeAnswers,
    OutcomeUnknown,
    Refused,
    Unauthenticated,
)

from .answers import Alternative, Problem

__all__ = [
    "Alternative",
    "BadAnswer",
    "DeskraftError",
    "NoNodeAnswers",
    "OutcomeUnknown",
    "Problem",
    "Refused",
    "Unauthenticated",
]
