"""The verdict of a run on real processes. Violations are kept by kind, so that lost data is never confused with slow answers."""

from dataclasses import dataclass, field
from typing import Any


@dataclass
class RunFindings:
    """The violations of a run, what it could not judge, and counts of what it checked."""

    safety: list[str] = field(default_factory=list)  # Data was lost, doubled or answered wrongly.
    availability: list[str] = field(default_factory=list)  # Too few requests were answered.
    timing: list[str] = field(default_factory=list)  # An answer or a recovery took too long.
    # A node crashed, leaked, or broke another rule of the manual that does not concern data.
    behaviour: list[str] = field(default_factory=list)
    # A fault or a check was attempted and could not be carried out. This fails the run.
    errors: list[str] = field(default_factory=list)
    # Short names of what the run did not cover, such as a fault that this machine cannot inject.
    not_judged: list[str] = field(default_factory=list)
    checked: dict[str, int] = field(default_factory=dict)
    is_linearizable: bool = False  # The checker has found a valid order of the clients' history.

    @property
    def violations(self) -> list[str]:
        """Return all violations, the gravest kind first."""
        return [*self.safety, *self.availability, *self.behaviour, *self.timing]

    @property
    def failures(self) -> list[str]:
        """Return everything that fails the run."""
        return [*self.violations, *self.errors]

    @property
    def ok(self) -> bool:
        """Return whether the run had neither a violation nor an error."""
        return not self.failures

    @property
    def word(self) -> str:
        """Return "ok", "violated" or "error", as result.json stores the verdict."""
        if self.violations:
            return "violated"
        return "error" if self.errors else "ok"

    @property
    def headline(self) -> str:
        """Return the verdict with the kinds of its failures, such as "VIOLATED: too slow (1), no data lost or doubled"."""
        kinds = {
            "DATA LOST, DOUBLED OR WRONG": self.safety,
            "too few requests answered": self.availability,
            "a node misbehaved": self.behaviour,
            "too slow": self.timing,
            "a fault or check could not be carried out": self.errors,
        }
        parts = [f"{title} ({len(messages)})" for title, messages in kinds.items() if messages]
        if not self.safety and not self.errors:
            parts.append("no data lost or doubled")
        return f"{self.word.upper()}: {', '.join(parts)}"

    def line(self, details: str) -> str:
        """Return a run's last line: the headline, `details`, and what was not judged."""
        parts = [self.headline, details]
        if self.not_judged:
            parts.append(f"NOT JUDGED: {', '.join(dict.fromkeys(self.not_judged))}")
        return "; ".join(parts)

    def coverage(self) -> str:
        """Return the console's lines on what the run checked."""
        counts = self.checked
        result = "is" if self.is_linearizable else "was NOT shown to be"
        return (
            f"Checked {counts['acknowledged_bookings']:,} bookings and {counts['races']:,} races for a seat\n"
            f"The history of {counts['operations']:,} operations {result} linearizable\n"
            f"Requests that went to a node that was down: {counts['sent_to_down_nodes']:,}"
        )

    def figures(self) -> dict[str, Any]:
        """Return the verdict's fields of result.json."""
        return {
            "verdict": self.word,
            "headline": self.headline,
            "violations": self.violations,
            "check_errors": self.errors,
            "not_judged": self.not_judged,
            "checked": self.checked,
        }
