"""Cluster-wide boolean flags, and the command 130 of the log."""

from __future__ import annotations

from deskraft.statemachine.records import Record

PEER_TLS = "peer-tls-required"
BACKUPS_CHOSEN = "backups-chosen"  # a schedule was set or ended, so `bootstrap.backup` counts no more
FLAGS = (BACKUPS_CHOSEN, PEER_TLS)


class RequirePeerTls(Record, frozen=True, tag=130):
    """Whether members refuse links in clear, also where their own file accepts them. Proposed by the leader alone."""

    required: bool
