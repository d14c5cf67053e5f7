"""Gets the operator's consent to a leap of the cluster's time, for `restore` and `recover` of very old data."""

import sys

import click

from deskraft.client.cli import context, terminal
from deskraft.node.errors import StorageError
from deskraft.node.raft.time_leap import PERMIT_COMMAND, PERMIT_DAYS, TimeLeap, leap_to_today
from deskraft.statemachine.state import State


class LeapConsent:
    """Call `decide` before creating the cluster, and `report` afterwards. `has_flag` is the value of `--allow-time-leap`."""

    def __init__(self, *, has_flag: bool, may_ask: bool = True) -> None:
        self._asks = not has_flag and may_ask and sys.stdin.isatty() and not context.wants_json()
        self.may_leap = has_flag or self._asks
        self._leap: TimeLeap | None = None

    def decide(self, state: State) -> TimeLeap | None:
        """Show both dates if the state needs a leap, and return the leap if it is permitted. Raises StorageError at a no."""
        self._leap = leap = leap_to_today(state)
        if leap is None:
            return None
        terminal.echo(f"OLD DATA: {leap.describe()}. The cluster's time never goes back.", err=True)
        question = f"Is today {leap.to_date} (UTC), and may the cluster's time leap to it?"
        if self._asks and not click.confirm(question, err=True):
            raise StorageError(
                "nothing was changed. If this machine's clock is wrong, correct it and try again"
            )
        return leap if self.may_leap else None

    def as_json(self) -> dict[str, object] | None:
        """Return the leap for `--json`, or None if the data needs none."""
        if self._leap is None:
            return None
        return {"from": self._leap.from_date, "to": self._leap.to_date, "permitted": self.may_leap}

    def report(self) -> None:
        """Say on standard error what the operator must still do about the leap."""
        if self._leap is None:
            return
        if self.may_leap:
            text = f"The cluster's time leaps to today when the nodes start. Start them within {PERMIT_DAYS} days."
        else:
            text = (
                f"WARNING: nobody can log in or book until you permit the leap to {self._leap.to_date}. If that date is right, "
                f"run this on the new data before you start the nodes: {PERMIT_COMMAND}"
            )
        terminal.echo(text, err=True)
