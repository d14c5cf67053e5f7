"""SQLite tables that are stored twice, so that damage gives an error and never a wrong answer.

SQLite has no checksums, and a checksum in each row would not reveal a row that a search no longer reaches. So every write goes to a table and to
its mirror, which share no page, and every read compares the two. In statements, `{copy}` follows the name of the table.
"""

from __future__ import annotations

import sqlite3
from typing import Any

COPIES = ("", "_mirror")


def for_both(statement: str) -> list[str]:
    """The statement for the table, and for its mirror."""
    return [statement.format(copy=copy) for copy in COPIES]


def change(connection: sqlite3.Connection, statement: str, *values: object) -> None:
    """Run an INSERT, REPLACE or DELETE. Raises sqlite3.DatabaseError if it does not change as many rows in both copies."""
    _require_equal(*(connection.execute(each, values).rowcount for each in for_both(statement)))


def value(connection: sqlite3.Connection, query: str, *values: object) -> Any:
    """The result of a query for one value. A single statement reads both copies, so no commit comes between them."""
    both = ", ".join(f"({each})" for each in for_both(query))
    ((first, second),) = connection.execute(f"SELECT {both}", values * 2).fetchall()
    _require_equal(first, second)
    return first


def rows(connection: sqlite3.Connection, query: str, *values: object) -> list[Any]:
    """The same for a query of any shape."""
    both = " UNION ALL ".join(f"SELECT {at}, * FROM ({each})" for at, each in enumerate(for_both(query)))  # noqa: S608 - our own queries
    found = connection.execute(both, values * 2).fetchall()
    first, second = ([row[1:] for row in found if row[0] == at] for at in range(len(COPIES)))
    _require_equal(first, second)
    return first


def _require_equal(first: object, second: object) -> None:
    if first != second:
        raise sqlite3.DatabaseError("a table differs from its mirror")
