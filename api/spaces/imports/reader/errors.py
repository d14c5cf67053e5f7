"""The error that every step of an import raises."""

from __future__ import annotations

from deskraft.wire.problems import LineView

MAX_VALUE_CHARACTERS = 100  # of a cell quoted in an error


class LineError(ValueError):
    """An error in one line, or in the whole file (line 1).

    `code` is for programs, `value` is the invalid or missing value, and `column` its heading in the file.
    """

    def __init__(self, line: int, code: str, detail: str, value: str = "", column: str = "") -> None:
        super().__init__(detail)
        self.line = line
        self.code = code
        self.detail = detail
        self.value = shortened(value)
        self.column = column
        self.question = ""
        self.choices: list[str] = []

    def asking(self, question: str, *choices: str) -> LineError:
        """This error, as one that the request can settle with `answers[question]`."""
        self.question, self.choices = question, list(choices)
        return self

    def view(self) -> LineView:
        """The error as the API reports it."""
        return LineView(
            self.line, self.code, self.detail, self.value, self.column, self.question, self.choices
        )


def too_many_rows(line: int, max_rows: int, *, has_jobs: bool) -> LineError:
    """The error for a table that is too long."""
    advice = "send it as an import job" if has_jobs else "split it"
    return LineError(
        line, "too-many-rows", f"a table can have at most {max_rows} rows: {advice}", str(max_rows)
    )


def shortened(text: str) -> str:
    """A text from a file as it may be quoted: short, and without control characters."""
    return "".join(each if each.isprintable() else " " for each in text[:MAX_VALUE_CHARACTERS])
