"""Checks of ids and texts that many commands carry."""

from __future__ import annotations

from deskraft.statemachine.limits import MAX_ID_CHARS, MAX_TEXT_CHARS


def is_id(text: str) -> bool:
    """Whether a node may have made this id."""
    return 0 < len(text) <= MAX_ID_CHARS


def is_text(text: str) -> bool:
    """Whether a node may have let this text pass."""
    return 0 < len(text) <= MAX_TEXT_CHARS


def is_user_valid(user_id: str, login: str, login_key: str) -> bool:
    """Whether a node may have made these."""
    return is_id(user_id) and is_text(login) and is_text(login_key)
