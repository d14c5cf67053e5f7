"""Length checks for the ids and texts that many commands carry."""

from deskraft.statemachine.limits import MAX_ID_CHARS, MAX_TEXT_CHARS


def is_id(text: str) -> bool:
    """Return whether the id is non-empty and at most MAX_ID_CHARS long."""
    return 0 < len(text) <= MAX_ID_CHARS


def is_text(text: str) -> bool:
    """Return whether the text is non-empty and at most MAX_TEXT_CHARS long."""
    return 0 < len(text) <= MAX_TEXT_CHARS


def is_user_valid(user_id: str, login: str, login_key: str) -> bool:
    """Return whether the user id, login and login key are all non-empty and within their length limits."""
    return is_id(user_id) and is_text(login) and is_text(login_key)
