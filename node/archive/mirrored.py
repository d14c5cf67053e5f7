"""SQLite tables that are stored twice, so that corruption causes an error instead of a wrong result.

SQLite has no checksums, and a per-row checksum would not reveal a row that a search no longer reaches. Every write therefore
goes to a table and to its mirror, which share no page, and every read compares the two. In statements, write `{copy}` after the
table name.
"""

import sqlite3
from typing import Any

COPIES = ("", "_mirror")


def for_both(statement: str) -> list[str]:
    """Return the statement formatted once for the table and once for its mirror."""
    return [statement.format(copy=copy) for copy in COPIES]


def change(connection: sqlite3.Connection, statement: str, *values: object) -> None:
    """Run an INSERT, REPLACE or DELETE on both copies. Raise sqlite3.DatabaseError if the numbers of changed rows differ."""
    _require_equal(*(connection.execute(sql, values).rowcount for sql in for_both(statement)))


def value(connection: sqlite3.Connection, query: str, *values: object) -> Any:
    """Return the result of a single-value query, after checking that both copies give the same value.

    One statement reads both copies, so no commit can come between the reads.
    """
    both = ", ".join(f"({sql})" for sql in for_both(query))
    ((first, second),) = connection.execute(f"SELECT {both}", values * 2).fetchall()
    _require_equal(first, second)
    return first


def rows(connection: sqlite3.Connection, query: str, *values: object) -> list[Any]:
    """Return the rows of a query, after checking in a single statement that both copies give the same rows."""
    # the queries are constants in the code
    both = " UNION ALL ".join(f"SELECT {at}, * FROM ({sql})" for at, sql in enumerate(for_both(query)))  # noqa: S608
    tagged_rows = connection.execute(both, values * 2).fetchall()
    first, second = ([row[1:] for row in tagged_rows if row[0] == at] for at in range(len(COPIES)))
    _require_equal(first, second)
    return first


def _require_equal(first: object, second: object) -> None:
    if first != second:
        raise sqlite3.DatabaseError("a table differs from its mirror")
