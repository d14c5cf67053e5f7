"""The work budget of one log entry, from version 3 on. Every node applies every entry, so a slow entry would stall the whole cluster.

Work is counted in `ApplyContext.work`, never in time, so all members stop at the same point. An entry has three separate
allowances, so that no kind of work can starve another:

- **Timers** fire until ENTRY_WORK is spent. The rest stay due. A step of an account erasure has a separate allowance of the same size.
- **Bulk commands**, whose work grows with the request or the data, are started until ENTRY_WORK is spent.
- **Other commands** are started until twice ENTRY_WORK is spent. The first COMMAND_WORK of each is free, which covers an ordinary command.

A command that has started runs to completion. Only its follow-up work, serving and refitting the waitlist, stops at ENTRY_WORK
and continues in later entries (`booking/waitlist/rechecks.py`). A command that is not started gets the outcome `busy`, which is
not cached, and the node that received the request retries it. The first command of each kind in an entry always starts, as do
commands without a session.

From version 4 on, the stores charge for the rows that they scan (`store/scan_meter.py`), whether or not the command is then
refused. A rule adds only the cost of its own computation; in version 3 only that cost counts.
`tests/statemachine/test_work_accounting.py` compares both charges with the instructions that each command executes.

Expired rows are deleted a bounded number at a time, outside the allowances. From version 4 on, rules treat the remaining
expired rows as absent (`Tables.is_expired`). In version 3, every command gets `busy` while expired sessions or tokens are left.
"""

from deskraft.statemachine import gates
from deskraft.statemachine.context import ApplyContext
from deskraft.statemachine.limits import COMMAND_WORK, ENTRY_WORK

BYTES_PER_WORK = 8  # Decoding and validating this many bytes of an envelope costs one work unit.


def allow_upkeep(context: ApplyContext, version: int) -> None:
    """Start a new work allowance of ENTRY_WORK, for an entry's timers or for one step of a deletion."""
    if version >= gates.WORK_BUDGET:
        context.allow(ENTRY_WORK)


class CommandBudget:
    """Tracks the work that the commands of one log entry have used."""

    __slots__ = ("_begun", "_bulk", "_context", "_is_bulk", "_other")

    def __init__(self, context: ApplyContext) -> None:
        self._context = context
        self._bulk = self._other = self._begun = 0
        self._is_bulk = False

    def open(self, *, bulk: bool) -> bool:
        """Limit a command's follow-up work to the rest of its allowance, and return whether the command may start."""
        self._begun = self._context.work
        self._is_bulk = bulk
        if self._is_bulk:
            self._context.allow(ENTRY_WORK - self._bulk)
            return self._bulk < ENTRY_WORK
        self._context.allow(max(0, ENTRY_WORK - self._other) + COMMAND_WORK)
        return self._other < 2 * ENTRY_WORK

    def close(self, envelope_bytes: int) -> None:
        """Charge the work of the most recently opened command to its allowance."""
        self._context.work += envelope_bytes // BYTES_PER_WORK
        spent = self._context.work - self._begun
        if self._is_bulk:
            self._bulk += spent
        elif spent > COMMAND_WORK:
            self._other += spent - COMMAND_WORK
