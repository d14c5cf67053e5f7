"""Mandatory TLS between nodes: command."""

from __future__ import annotations

from deskraft.statemachine.record import Record


class RequirePeerTls(Record, frozen=True, tag=130):
    """Whether members refuse links in clear, also where their own file accepts them. Proposed by the leader alone."""

    required: bool


PeerTlsCommand = RequirePeerTls
