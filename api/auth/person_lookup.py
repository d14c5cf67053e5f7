"""The one place that decides whom a login, an email address or a full name refers to."""

from collections.abc import Callable
from itertools import islice

from deskraft.api.auth.login_names import login_key_of
from deskraft.api.core.problems import ApiError
from deskraft.api.core.views.people import tidy_name
from deskraft.node.contacts import Contacts
from deskraft.statemachine.accounts.addresses import has_left
from deskraft.statemachine.accounts.registration.rules import check_registration
from deskraft.statemachine.accounts.store import name_key
from deskraft.statemachine.accounts.users.model import User
from deskraft.statemachine.state import State

MAX_NAMESAKES = 1_000  # How many accounts with one full name are examined.
UNKNOWN_NAME = "No account has this login, email address or full name. Check the spelling."

MayKnow = Callable[[User, bool], bool]
"""Decides whether the caller may learn of a user. The second argument is true if the caller gave the user's exact login."""


def everybody(_user: User, _by_login: bool) -> bool:
    """Allow every user to be found, as administrators and staff may."""
    return True


def people_named(state: State, text: str, may_know: MayKnow = everybody) -> list[User]:
    """Return the accounts that a login, an email address or a full name refers to. More than one means that the text is ambiguous.

    A login or an address takes precedence over a name. Anybody can register a login that looks like another person's address, so
    such a text returns both accounts, the login's first. Names ignore case and word order. An address or a name refers to a
    leaver only if no active account has it. The function reads indexes only, so it suits every row of a large file.
    """
    by_login, by_address = state.user_by_login_key(login_key_of(text)), state.user_by_address(text.strip())
    matches = [by_login] if by_login is not None and may_know(by_login, True) else []
    if by_address is not None and by_address is not by_login and may_know(by_address, False):
        matches.append(by_address)
    if matches:
        return matches
    user_ids = islice(state.accounts.users_by_name.get(name_key(tidy_name(text)), ()), MAX_NAMESAKES)
    matches = [
        user for user in map(state.accounts.users.__getitem__, sorted(user_ids)) if may_know(user, False)
    ]
    return [user for user in matches if not has_left(state, user.id)] or matches


def person_named(state: State, text: str, may_know: MayKnow = everybody) -> User | None:
    """Return the one account that the text refers to, or None. Raises `ApiError("ambiguous-person")` if there are several."""
    matches = people_named(state, text, may_know)
    if len(matches) > 1:
        logins = ", ".join(user.login for user in matches[:5])
        raise ApiError("ambiguous-person", f"Several people match: {logins}.")
    return matches[0] if matches else None


def known_to(state: State, reader: User) -> MayKnow:
    """Return the test of whom the reader may find: the directory and the reader's contacts, or everybody for staff."""
    contacts = Contacts(state, reader.id, has_role=reader.role == "admin")
    # Open registration already reveals which logins exist, but not their addresses or names.
    is_open = check_registration(state, b"") is None
    return lambda user, by_login: (by_login and is_open) or contacts.knows(user.id)
