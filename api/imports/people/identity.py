"""Reads from a row of a staff list who the person is: login, employee id, addresses and name."""

import re
from hashlib import blake2s
from typing import NamedTuple
from zlib import crc32

from deskraft.api.auth.login_names import MIN_CHARACTERS
from deskraft.api.core.views.people import tidy_name
from deskraft.api.imports.reader.columns import ADDRESS, remark_of
from deskraft.api.imports.reader.table import Row
from deskraft.api.imports.reader.vocabulary import key_of, meaning
from deskraft.node.delivery.mail.address_confirmation import is_address
from deskraft.statemachine.limits import MAX_DISPLAY_NAME_CHARS, MAX_EMPLOYEE_ID_CHARS

# Microsoft 365 joins a mailbox's addresses by "+", and marks the primary one by "SMTP:" in capitals.
_PROXY_ADDRESS = re.compile(r"\b(SMTP|smtp):([^\s:;,@]+@[\w.-]+)")
_WORD = re.compile(r"\w+")
_LOST_LETTERS = re.compile(r"\?[?\w]|\w\?")
_USERNAME = re.compile(r"\D{3,}\d{0,2}")  # Such as "ifalk" and "ida.falk2".
_MAX_ADDRESSES = 5  # Addresses that are read from one cell.


class Identity(NamedTuple):
    """What a row says about who a person is. Any part may be empty."""

    login: str
    employee_id: str
    addresses: list[str]
    name: str
    may_be_row_number: bool = False  # The employee id is a number under the bare heading "ID".
    may_be_username: bool = False  # The employee id is a username under the heading "ID" or "User ID".
    aliases: tuple[str, ...] = ()  # Further addresses of the mailbox, which may have been a leaver's.
    account_id: str = ""  # The column "id" of Deskraft's own export.

    @property
    def has_stable_id(self) -> bool:
        """Whether the row has an id that stays with its person. A username is none, because it can be reused."""
        return bool(self.employee_id) and not (self.may_be_row_number or self.may_be_username)

    @property
    def address(self) -> str:
        """The first address, or an empty string."""
        return self.addresses[0] if self.addresses else ""

    @property
    def is_name_lost(self) -> bool:
        """Whether an export has turned every letter of the name into "?". Such a name does not even equal itself."""
        return "?" in self.name and not _WORD.search(self.name)

    @property
    def key(self) -> str:
        """Digests of the stable id, the other parts, and the name or login, by which the next list recognises the row."""
        id_digest = digest_of(id_key(self.employee_id)) if self.has_stable_id else ""
        name = self.name or self.login
        name_digest = digest_of(name) if name else ""
        return f"{id_digest}-{digest_of(self.login, self.address, self.name)}_{name_digest}"


def person_digest_in(key: str) -> str:
    """Return the digest of the stable id in an `Identity.key`, else that of the name or login, else an empty string."""
    return id_digest_in(key) or key.partition("_")[2]


def id_digest_in(key: str) -> str:
    """Return the digest of the stable id in an `Identity.key`, or an empty string if the row has no such id."""
    return key.rpartition("-")[0]


def digest_of(*texts: str) -> str:
    """Return a short digest of the texts, which ignores case."""
    return blake2s("\n".join(texts).lower().encode(), digest_size=8).hexdigest()


def id_key(employee_id: str) -> str:
    """Normalise an employee id. A spreadsheet drops leading zeros when it saves a file, and a script may add ".0"."""
    return employee_id.casefold().removesuffix(".0").lstrip("0") or employee_id


def has_lost_letters(text: str) -> bool:
    """Return whether an export has written "?" for the letters that its encoding lacks, as in "????" and "M?ller"."""
    return bool(_LOST_LETTERS.search(text))


def identity_of(row: Row) -> Identity:
    """Return the row's identity. A username that is too short for a login is left out if the row has more. Raises `LineError`."""
    employee_id = filled(row, "employee_id")
    if len(employee_id) > MAX_EMPLOYEE_ID_CHARS:
        detail = f"an employee id can have at most {MAX_EMPLOYEE_ID_CHARS} characters"
        raise row.error("employee_id", "too-long-text", detail, str(MAX_EMPLOYEE_ID_CHARS))
    addresses = addresses_in(row.get("email")) + addresses_in(row.get("principal_name"))
    name = _display_name(row)
    # A placeholder that is a valid login, such as "null", may be somebody's.
    login = row.get("login") if row.get("login").isalnum() else filled(row, "login")
    if len(login) < MIN_CHARACTERS and (addresses or name):
        login = ""
    id_heading = key_of(row.table.heading("employee_id"))
    may_be_row_number = id_heading == "id" and employee_id.isdigit()
    may_be_username = id_heading in ("id", "userid") and _looks_like_username(employee_id, login, addresses)
    aliases = tuple(address for _, address in _PROXY_ADDRESS.findall(row.get("email"))[:_MAX_ADDRESSES])
    return Identity(
        login=login,
        employee_id=employee_id,
        addresses=addresses or addresses_in(login),
        name=name,
        may_be_row_number=may_be_row_number,
        may_be_username=may_be_username,
        aliases=aliases,
        account_id=row.metadata.get("id", ""),
    )


def chosen_address(row: Row, listed_address: str) -> str:
    """Return the address in the row's address cells. Raises `LineError` with a question if there are several new ones."""
    addresses = addresses_in(row.get("email")) or addresses_in(row.get("principal_name"))
    if len(addresses) < 2:
        return "".join(addresses)
    question = f"address-{crc32(' '.join(addresses).lower().encode()):08x}"
    for known in (row.answer(question), listed_address):
        for address in addresses:
            if address.lower() == known.lower():
                return address
    detail = "the cell has several addresses: choose one"
    raise row.error("email", "ambiguous-address", detail).asking(question, *addresses)


def filled(row: Row, name: str) -> str:
    """Return the cell, or an empty string for a placeholder such as "n/a"."""
    return "" if meaning("blank", row.get(name)) else row.get(name)


def addresses_in(cell: str) -> list[str]:
    """Return the distinct email addresses in a cell, or only the primary one if the cell marks it."""
    primary = [address for mark, address in _PROXY_ADDRESS.findall(cell) if mark == "SMTP"]
    texts = (text.strip("'\".") for text in (primary or ADDRESS.findall(cell))[:_MAX_ADDRESSES])
    # Entra gives an outside guest a principal name with "#EXT#", which is not a mailbox.
    return list({text.lower(): text for text in texts if is_address(text) and "#EXT#" not in text}.values())


def has_words(name: str, part: str) -> bool:
    """Return whether the name contains every word of `part`."""
    return set(_WORD.findall(part.casefold())) <= set(_WORD.findall(name.casefold()))


def _looks_like_username(employee_id: str, login: str, addresses: list[str]) -> bool:
    """Return whether the id has the shape of a username, or repeats the row's login or mailbox."""
    if not employee_id or employee_id.isdigit():
        return False
    mailboxes = [address.partition("@")[0] for address in addresses]
    usernames = {text.casefold() for text in (login, *addresses, *mailboxes)}
    return employee_id.casefold() in usernames or bool(_USERNAME.fullmatch(employee_id))


def _display_name(row: Row) -> str:
    whole = row.get("display_name")
    first = row.get("first_name")
    last = row.get("last_name")
    # A "Name" column holds the first name in a table that has "Surname", and the last name in a table that has "Vorname".
    is_complete = bool(first and last) or (" " in whole and has_words(whole, first or last))
    if whole and not is_complete and key_of(row.table.heading("display_name")) != "name":
        is_complete = " " in whole
    if meaning("employment", remark_of(whole)):  # HR systems append a status, as in "Ida Falk (On Leave)".
        whole = whole.rpartition("(")[0]
    parts = [whole] if whole and is_complete else [first, whole, last]
    name = tidy_name(" ".join(parts))
    if len(name) > MAX_DISPLAY_NAME_CHARS:
        detail = f"a name can have at most {MAX_DISPLAY_NAME_CHARS} characters"
        raise row.error("display_name", "too-long-text", detail, str(MAX_DISPLAY_NAME_CHARS))
    return name
