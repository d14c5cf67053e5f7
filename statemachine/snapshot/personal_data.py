"""Declarations of each table's personal data: its contents, the effect of account erasure, and its field in a user's export.

Every table declares this in `tables/`. `tests/statemachine/test_erasure.py` checks the declarations against a snapshot, and
the reference lists them. Erasure itself is in `accounts/users/erasure.py`.
"""

from enum import Enum
from typing import NamedTuple


class Erasure(Enum):
    """The effect of erasing an account on the user's data in a table."""

    DELETED = "deleted"
    ANONYMISED = "anonymised"  # The rows remain, without the user's id and texts.
    KEEPS_ID = "only the id stays"
    EXPIRES = "expires"  # Erasure cannot find these rows; `PersonalData.holds` describes when they expire.


class NotExported(NamedTuple):
    """The reason why `GET /api/v1/me/export` omits a table."""

    reason: str


class PersonalData(NamedTuple):
    """Describes a table's personal data. `holds` summarises the data, and `export` is the field of `ExportView` that shows it."""

    holds: str
    erasure: Erasure
    export: str | NotExported


NOT_PERSONAL = None
DERIVED = NotExported("follows from the exported data")
SECRET = NotExported("a secret")
UNLINKED = NotExported("belongs to no account")
ACTS_ON_OTHERS = NotExported("a record of the organisation")
