"""The rule that makes peer TLS mandatory. The leader decides when that is safe: `node.transport.mesh`."""

from deskraft.statemachine.accounts.audit import rules as audit
from deskraft.statemachine.accounts.audit.model import ActNoted
from deskraft.statemachine.cluster.flags import PEER_TLS
from deskraft.statemachine.cluster.peer_tls.model import RequirePeerTls
from deskraft.statemachine.outcomes import Outcome
from deskraft.statemachine.protocol import Envelope
from deskraft.statemachine.registry import rule
from deskraft.statemachine.store.tables import ApplyContext, Tables


@rule(RequirePeerTls, session=False, grows=False)
def require_peer_tls(tables: Tables, context: ApplyContext, _: Envelope, command: RequirePeerTls) -> Outcome:
    """Set or clear the requirement for TLS between nodes. Only an actual change is audited."""
    if command.required == (PEER_TLS in tables.cluster_flags):
        return Outcome("ok", context.index, len(context.events))
    tables.set_flag(PEER_TLS, on=command.required)
    what = "peer-tls-required" if command.required else "peer-tls-optional"
    position = context.record(ActNoted(what, context.now_ms))
    audit.record(tables, context.index, position, "", what, "")
    return Outcome("ok", context.index, position)
