"""Query parameters that select users, in lists, exports and the audit log."""

from dataclasses import replace

from deskraft.api.core.routing.endpoint import choice, string_parameter
from deskraft.api.core.views.people import search_key, searched_text
from deskraft.statemachine.accounts.users.model import User
from deskraft.statemachine.accounts.users.rules import is_erased
from deskraft.statemachine.limits import MAX_ADDRESS_CHARS
from deskraft.statemachine.state import State

MAX_SEARCH_CHARACTERS = MAX_ADDRESS_CHARS  # A search can be a whole email address.


_SEARCH_TEXT = string_parameter(
    "search",
    "Search for parts of a login or display name, or for a whole email address or user id.",
    MAX_SEARCH_CHARACTERS,
)
SEARCH = replace(_SEARCH_TEXT, parse=lambda text: search_key(_SEARCH_TEXT.parse(text)))
ROLE = choice("role", ("user", "admin"), "Only users with this role.")
STAFF = choice("staff", ("yes", "no"), "Only users who are staff of some space, or of none.")
BLOCKED = choice("blocked", ("yes", "no"), "Only users who are blocked, or are not.")
HOLDS_DESKS = choice(
    "holds_desks", ("yes",), "Only blocked users who still have a fixed desk or a coming desk booking."
)
JOINED = choice("joined", ("yes", "no"), "Only users who can log in, or have yet to choose a password.")
DUPLICATES = choice(
    "duplicates",
    ("yes", "no"),
    "Only users who share an email address with another active account, or do not.",
)
SUBJECT = string_parameter("subject", "Only actions on the object with this id.", MAX_SEARCH_CHARACTERS)


def matches(user: User, search: str) -> bool:
    """Return whether every word of the parsed search occurs in the user's login or display name."""
    text = searched_text(user)
    return all(word in text for word in search.split())


def is_wanted(user: User, state: State, search: str | None, role: str | None, blocked: str | None) -> bool:
    """Return whether the user matches the `search`, `role` and `blocked` filters. Erased users never match."""
    if is_erased(user) or (role is not None and user.role != role):
        return False
    if (
        search is not None
        and search != user.id
        and not matches(user, search)
        and user.id not in state.notifications.by_address.get(search, ())
    ):
        return False
    if blocked is None:
        return True
    account_status = state.accounts.statuses.get(user.id)
    return (account_status is not None and account_status.blocked_at_ms > 0) == (blocked == "yes")
