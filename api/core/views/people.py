"""Display names in requests and responses, and finding people by name."""

from __future__ import annotations

import unicodedata
from typing import Annotated

from msgspec import Meta

from deskraft.api.core.problems import ApiError
from deskraft.statemachine.accounts.users.model import User
from deskraft.statemachine.limits import MAX_DISPLAY_NAME_CHARS
from deskraft.statemachine.state import State
from deskraft.wire.bookings import PersonView

DisplayName = Annotated[
    str,
    Meta(
        max_length=MAX_DISPLAY_NAME_CHARS,
        description="The name that people see, in any script.",
        examples=["Ada Lovelace"],
    ),
]
_JOINERS = "\u200c\u200d"  # invisible, but part of Persian and Indic spelling, and of emoji


def tidy_name(text: str) -> str:
    """The name in NFC, with single spaces and without control characters, which could reorder the text around it."""
    spaced = unicodedata.normalize("NFC", " ".join(text.split()))
    visible = "".join(each for each in spaced if each.isprintable() or each in _JOINERS)
    return " ".join(visible.split()).strip(_JOINERS + " ")


def display_name_of(text: str | None) -> str:
    """The display name to store; empty for none. Raises `ApiError`."""
    name = tidy_name(text or "")
    if len(name) > MAX_DISPLAY_NAME_CHARS:
        reason = f"must have at most {MAX_DISPLAY_NAME_CHARS} characters"
        raise ApiError("invalid-body", errors=[("/display_name", reason)])
    return name


def person_view(user: User) -> PersonView:
    """A user as others see them."""
    return PersonView(user.id, user.login, display_name=user.display_name or None)


def search_key(text: str) -> str:
    """The text without case and accents: "jose" finds "José", and "семен" finds "Семён"."""
    if text.isascii():
        return text.lower()
    decomposed = unicodedata.normalize("NFKD", text.casefold())
    return "".join(each for each in decomposed if not unicodedata.combining(each))


def searched_text(user: User) -> str:
    """What a search is matched against. Each word follows a space."""
    return search_key(f" {user.login} {user.display_name}")


def directory_of(state: State) -> str:
    """The cluster's setting `directory`."""
    return "everyone" if state.registration.rule.lists_everyone else "known"


def has_opted_out(state: State, user_id: str) -> bool:
    """Whether a user has left the directory."""
    choices = state.accounts.choices.get(user_id)
    return choices is not None and choices.unlisted


def is_listed(state: State, user_id: str) -> bool:
    """Whether every member can find this user by name."""
    return state.registration.rule.lists_everyone and not has_opted_out(state, user_id)
