"""Display names in requests and responses, and finding people by name."""

import unicodedata
from typing import Annotated

from msgspec import Meta

from deskraft.api.core.problems import body_error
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
# Zero-width joiners are invisible, but Persian and Indic spelling and emoji need them.
_JOINERS = "\u200c\u200d"
# Lower-case letters and signs that Unicode does not decompose, as a plain keyboard types them. The page gets a copy.
FOLDED_LETTERS = {
    "ł": "l", "ø": "o", "đ": "d", "ð": "d", "ħ": "h", "ı": "i", "ŧ": "t", "ŋ": "n", "ə": "e", "æ": "ae", "œ": "oe",
    "ß": "ss", "þ": "th", "ς": "σ", "ә": "а", "ғ": "г", "ґ": "г", "қ": "к", "ң": "н", "ө": "о", "ұ": "у", "ү": "у",
    "һ": "х", "і": "и", "є": "е", "’": "'", "‘": "'", "ʼ": "'", "ʻ": "'", "‐": "-", "–": "-", "—": "-", "−": "-",
}  # fmt: skip
_FOLDING = str.maketrans(FOLDED_LETTERS)


def tidy_name(text: str) -> str:
    """Normalise a name to NFC, collapse spaces, and remove control characters, which could reorder the surrounding text."""
    spaced = unicodedata.normalize("NFC", " ".join(text.split()))
    visible = "".join(character for character in spaced if character.isprintable() or character in _JOINERS)
    return " ".join(visible.split()).strip(_JOINERS + " ")


def display_name_of(text: str | None) -> str:
    """Return the normalised display name to store, or an empty string for none. Raises `ApiError` if it is too long."""
    name = tidy_name(text or "")
    if len(name) > MAX_DISPLAY_NAME_CHARS:
        reason = f"must have at most {MAX_DISPLAY_NAME_CHARS} characters"
        raise body_error("/display_name", reason)
    return name


def person_view(user: User, *, is_known: bool = True) -> PersonView:
    """Return the view of a user that other users see.

    A reader to whom the user is not known gets only the login.
    """
    return PersonView(user.id, user.login, display_name=user.display_name or None if is_known else None)


def search_key(text: str) -> str:
    """Return the text as a plain keyboard types it, so that "lukasz" finds "Łukasz". `searchKey` in the page mirrors this."""
    if text.isascii():
        return text.lower()
    decomposed = unicodedata.normalize("NFKD", text).lower().translate(_FOLDING)
    return "".join(character for character in decomposed if unicodedata.category(character)[0] != "M")


def searched_text(user: User) -> str:
    """Return the user's login and display name as the text to search in. Every word is preceded by a space."""
    return search_key(f" {user.login} {user.display_name}")


def directory_of(state: State) -> str:
    """Return the cluster's `directory` setting: "everyone" or "known"."""
    return "everyone" if state.registration.rule.lists_everyone else "known"


def shown_to(state: State, user_id: str) -> str:
    """Return the user's setting for who can see their bookings."""
    preferences = state.accounts.choices.get(user_id)
    if preferences is None:
        return "nobody"
    return preferences.shown_to or "nobody"
