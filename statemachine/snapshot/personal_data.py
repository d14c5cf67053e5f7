"""What a table holds about people, what erasing an account does to it, and where a user's export shows it.

Every table declares this in `tables.py`. `tests/statemachine/test_erasure.py` checks the declarations against a snapshot, and the
reference lists them. Erasure itself is in `accounts/users/rules.py`.
"""

from __future__ import annotations

from enum import Enum
from typing import NamedTuple


class Erasure(Enum):
    """What becomes of a user's data in a table when their account is erased."""

    DELETED = "deleted"
    ANONYMISED = "anonymised"  # the rows stay, without the user's id and texts
    KEEPS_ID = "only the id stays"
    EXPIRES = "expires"  # erasure cannot find these rows; `holds` says when they go


class NotExported(NamedTuple):
    """Why `GET /api/v1/me/export` leaves a table out."""

    reason: str


class PersonalData(NamedTuple):
    """`export` is the field of `ExportView` that shows the data."""

    holds: str
    erasure: Erasure
    export: str | NotExported


NOT_PERSONAL = None
DERIVED = NotExported("follows from the exported data")
SECRET = NotExported("a secret")
UNLINKED = NotExported("belongs to no account")
ACTS_ON_OTHERS = NotExported("a record of the organisation")
