"""Generates the page that lists the planted defects and the pinned seeds that expose them."""

from collections.abc import Iterator

from scripts.tools.planted_defects.planted import SECTIONS
from scripts.tools.planted_defects.registry import Control, Directed, Elsewhere, InLogs, InWorld, pinned_seeds
from scripts.tools.reference.source import table


def caught_by(control: Control, seeds: dict[str, int]) -> tuple[str, str]:
    """Return two table cells: the check that catches the planted defect, and the budget within which it must do so."""
    match control.by:
        case InWorld(budget=budget):
            return f"simulated cluster, seed {seeds.get(control.name, 'none yet')}", f"{budget} seeds"
        case Directed(scenario=scenario):
            return f"scenario `{scenario.__name__}`", "1 run"
        case InLogs(check=check, budget=budget):
            return f"random logs, judge `{check.__name__}`", f"{budget} logs"
        case Elsewhere(test=test):
            return f"`{test.rpartition('/')[2]}`", "1 run"


def planted_defects() -> Iterator[str]:
    """Yield the Markdown blocks of planted-defects.md."""
    seeds = pinned_seeds()
    yield "# Planted defects"
    yield "Each row removes one guard in a test and names the check that must then fail. See [testing](../../docs/internals/testing.md)."
    for title, controls in SECTIONS.items():
        yield f"## {title}"
        rows = [
            (each.row, each.defect, each.guard, each.removed, *caught_by(each, seeds), f"`{each.name}`")
            for each in controls
        ]
        yield table(("Row", "Defect", "Guard", "Mutation", "Caught by", "Budget", "Name"), rows)
