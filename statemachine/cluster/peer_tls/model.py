"""The command that makes TLS between nodes mandatory."""

from deskraft.statemachine.record import Record


class RequirePeerTls(Record, frozen=True, tag=130):
    """Set whether members refuse plaintext peer connections, even if their own configuration allows them. Proposed only by the leader."""

    required: bool


PeerTlsCommand = RequirePeerTls
