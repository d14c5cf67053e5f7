"""The rule for giving up an archive segment as lost. The node, not the state machine, checks that no member has an intact copy."""

from deskraft.statemachine.accounts.audit import rules as audit
from deskraft.statemachine.accounts.audit.model import ActNoted
from deskraft.statemachine.cluster.lost_segments.model import GiveUpSegment, LostRows
from deskraft.statemachine.limits import ARCHIVE_SEGMENT_ROWS
from deskraft.statemachine.outcomes import Outcome
from deskraft.statemachine.protocol import Envelope
from deskraft.statemachine.registry import rule
from deskraft.statemachine.store.last_changes import SPACES
from deskraft.statemachine.store.tables import ApplyContext, Tables

GIVEN_UP = "segment-given-up"


@rule(GiveUpSegment, step_up=True, grows=False)
def give_up_segment(
    tables: Tables, context: ApplyContext, envelope: Envelope, command: GiveUpSegment
) -> Outcome:
    """Mark the segment's rows as lost. Row numbers and hashes are kept, so the other segments remain valid. Idempotent."""
    actor_id = tables.accounts.sessions[envelope.session_id].user_id
    if tables.accounts.users[actor_id].role != "admin":
        return context.refuse("forbidden")
    archive, segment = tables.archive, command.segment
    if not 0 <= segment < len(archive.starts):
        return context.refuse("malformed")
    count = min(archive.mark.rows - segment * ARCHIVE_SEGMENT_ROWS, ARCHIVE_SEGMENT_ROWS)
    before = archive.lost[segment].count if segment in archive.lost else 0
    if count == before:
        return Outcome("ok", context.index, len(context.events))
    after = archive.starts[segment + 1] if segment + 1 < len(archive.starts) else archive.mark.hash
    archive.put_lost(LostRows(segment, count, after, context.index))
    tables.changes.note(SPACES)  # Invalidate cached responses, which may include the lost bookings.
    position = context.record(ActNoted(GIVEN_UP, context.now_ms))
    audit.record(tables, context.index, position, actor_id, GIVEN_UP, str(segment), f"{count - before} rows")
    return Outcome("ok", context.index, position)
