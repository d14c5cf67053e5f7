"""Saves and loads a history as JSON Lines, so that it can be rechecked. Each line is one operation of `scripts.tools.checkers.history`."""

import json
import math
from collections.abc import Iterable
from pathlib import Path
from typing import Any

from scripts.tools.checkers.history import (
    Answer,
    Book,
    Cancel,
    Listed,
    Operation,
    ReadSeat,
    ReadUser,
    Request,
)

_REQUESTS: dict[str, type[Book | Cancel | ReadSeat | ReadUser]] = {
    kind.__name__: kind for kind in (Book, Cancel, ReadSeat, ReadUser)
}


def save_run(folder: Path, operations: Iterable[Operation], result: dict[str, Any]) -> None:
    """Write a run's `history.jsonl` and `result.json` to `folder`."""
    folder.mkdir(parents=True, exist_ok=True)
    write(folder / "history.jsonl", operations)
    text = json.dumps(result, indent=1, ensure_ascii=False)
    (folder / "result.json").write_text(text + "\n", encoding="utf-8")


def write(path: Path, operations: Iterable[Operation]) -> None:
    """Write the operations to `path` in the given order, one JSON object per line."""
    with path.open("w", encoding="utf-8") as out:
        for operation in operations:
            out.write(json.dumps(_row(operation), ensure_ascii=False) + "\n")


def read(path: Path) -> list[Operation]:
    """Load the operations from a file created by `write`."""
    with path.open(encoding="utf-8") as lines:
        return [_operation(json.loads(line)) for line in lines]


def _row(operation: Operation) -> dict[str, Any]:
    answer: Any = operation.answer
    if isinstance(answer, frozenset):
        answer = sorted(answer)
    return {
        "number": operation.number,
        "process": operation.process,
        "invoked": operation.invoked,
        "returned": None if math.isinf(operation.returned) else operation.returned,
        "ask": [type(operation.request).__name__, *operation.request],
        "answer": str(answer)
        if isinstance(answer, int)
        else answer,  # Bitmaps are stored as strings, because they exceed the range of JSON numbers.
        "bits": isinstance(answer, int),
        "level": operation.level,
        "floor": operation.floor,
        "index": operation.index,
        "position": operation.position,
    }


def _operation(row: dict[str, Any]) -> Operation:
    name, *fields = row["ask"]
    request: Request = _REQUESTS[name](*fields)
    answer: Answer | None = row["answer"]
    if row["bits"]:
        answer = int(row["answer"])
    elif isinstance(row["answer"], list):
        answer = frozenset(Listed(*entry) for entry in row["answer"])
    return Operation(
        row["number"],
        row["process"],
        row["invoked"],
        math.inf if row["returned"] is None else row["returned"],
        request,
        answer,
        row["level"],
        row["floor"],
        row["index"],
        row["position"],
    )
