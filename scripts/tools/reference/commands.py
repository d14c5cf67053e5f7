"""Generates a table of all state machine commands and their `@rule` traits, so that they can be reviewed in one place."""

import inspect
from collections.abc import Iterator

from deskraft.statemachine.dispatch import RULES
from deskraft.statemachine.registry import Rule
from scripts.tools.reference.source import table

TRAITS = [name for name in Rule.__struct_fields__ if name != "apply"]


def _cell(rule: Rule, trait: str) -> str:
    value = getattr(rule, trait)
    return "depends" if trait == "step_up" and callable(value) else "yes" if value else ""


def commands() -> Iterator[str]:
    """Yield the Markdown blocks of commands.md, the table of state machine commands."""
    yield "# Commands and their traits"
    yield "Each command of the log declares these with `@rule`. Its fields are in its feature's `model.py`."
    lines = {line.split(":")[0].strip(): line for line in inspect.getsource(Rule).splitlines()}
    yield table(("Trait", "Meaning"), [(f"`{trait}`", lines[trait].partition("# ")[2]) for trait in TRAITS])
    rows = [
        (
            "/".join(command.__module__.split(".")[2:-1]),
            f"`{command.__name__}`",
            *(_cell(rule, trait) for trait in TRAITS),
        )
        for command, rule in RULES.items()
    ]
    yield table(("Feature", "Command", *(f"`{trait}`" for trait in TRAITS)), sorted(rows))
