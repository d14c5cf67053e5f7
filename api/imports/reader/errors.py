"""Defines `LineError`, which every stage of an import raises."""

from typing import get_args

from msgspec import UNSET

from deskraft.api.imports.reader.vocabulary import JobWhat, What
from deskraft.statemachine.limits import MAX_SPECIAL_DAYS
from deskraft.wire.problems import LineView

MAX_VALUE_CHARACTERS = 100  # The most characters of a cell that an error message quotes.


class LineError(ValueError):
    """An error in one line of an imported file. Errors about the whole file use line 1.

    `code` is machine-readable, `value` is the invalid or missing value, and `column` is the heading of its column in the file.
    """

    def __init__(self, line: int, code: str, detail: str, value: str = "", column: str = "") -> None:
        super().__init__(detail)
        self.line = line
        self.code = code
        self.detail = detail
        self.value = shortened(value)
        self.column = column
        self.question = ""
        self.about = ""
        self.choices: list[str] = []
        self.samples: list[str] = []

    def asking(self, question: str, *choices: str) -> LineError:
        """Attach a question and its choices to this error, and return the error. The client can resolve it by retrying with
        `answers[question]`.
        """
        self.question, self.choices = question, list(choices)
        return self

    def view(self) -> LineView:
        """Return the API view of the error."""
        return LineView(
            line=self.line,
            code=self.code,
            detail=self.detail,
            value=self.value,
            column=self.column,
            question=self.question,
            choices=self.choices,
            about=self.about or UNSET,
            samples=self.samples or UNSET,
        )


def size_advice(what: What) -> str:
    """Return what to do with a table that is too large for one request."""
    if what in get_args(JobWhat):
        return "send it as an import job"
    if what == "closures":
        return f"split it, and give consecutive days as one row: a space has at most {MAX_SPECIAL_DAYS} such date ranges"
    return "split it"


def too_many_rows(line: int, max_rows: int, advice: str) -> LineError:
    """Return the error for a table with more than `max_rows` rows."""
    return LineError(
        line, "too-many-rows", f"a table can have at most {max_rows} rows: {advice}", str(max_rows)
    )


def shortened(text: str) -> str:
    """Truncate text from a file and replace its control characters with spaces, so that a message can quote it safely."""
    return "".join(character if character.isprintable() else " " for character in text[:MAX_VALUE_CHARACTERS])
