"""Keeps a refused command from taking effect later.

Most refusals are cached under the command's idempotency key, so every later copy of the command gets the same
outcome. The others (`NOT_REMEMBERED`) are decided anew for each copy: a copy that is refused because the user
lacks a role says nothing about a copy that is applied after the role was granted. Such a copy has two
sources:

- This node resent the command. `PendingResults` then reports an unknown outcome instead of the refusal.
- A node gave up on the command, and the client retried through another node. The leader does not log the
  first attempt if that arrives after the retry was applied (`is_abandoned`).

No node can rule out an attempt that still waits unread on a paused node, so clients have a rule of their own
(`docs/integrating/api.md`, "How to retry").
"""

from deskraft.node.raft.effects import CommandResult, Fail
from deskraft.node.raft.proposals import PendingCommands
from deskraft.statemachine.outcomes import NOT_REMEMBERED, Outcome
from deskraft.statemachine.protocol import Envelope

# A command may still take effect this long after its request timed out. Must stay below KEEP_NODE_KEY_MS.
DEADLINE_SLACK_MS = 5_000
# The refusals that another copy of the same envelope may not get. The three exceptions hold for every later
# copy, because log time and revisions never go back. Nodes rely on that when they rebuild a command and
# submit it again.
PROVISIONAL = NOT_REMEMBERED - {"deadline-passed", "rules-changed", "booking-changed"}


class PendingResults(PendingCommands):
    """The pending commands of this node's clients.

    A refusal is reported only if no other copy of the command can succeed.
    """

    def finish(self, request_id: int, outcome: Outcome) -> CommandResult | Fail | None:
        """Remove an applied command, and return the effect for its client; None if it is not pending here."""
        pending = self._pending.get(request_id)
        if pending is None:
            return None
        self.done(request_id)
        if pending.maybe_logged and outcome.code in PROVISIONAL:
            return Fail(request_id, "unknown")
        return CommandResult(request_id, outcome)


def is_abandoned(envelope: Envelope, log_ms: int) -> bool:
    """Return whether an applied entry was stamped after the envelope's node gave up on the command.

    An envelope that is past its deadline does not count. It cannot take effect, and its refusal corrects a
    node whose clock is behind.
    """
    return envelope.deadline_ms - DEADLINE_SLACK_MS <= log_ms <= envelope.deadline_ms
