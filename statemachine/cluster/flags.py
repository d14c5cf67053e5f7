"""Cluster-wide boolean flags, and the command 130 of the log."""

from __future__ import annotations

PEER_TLS = "peer-tls-required"
BACKUPS_CHOSEN = "backups-chosen"  # a schedule was set or ended, so `bootstrap.backup` counts no more
REGISTRATION_SEEDED = "registration-seeded"  # `bootstrap.registration` counts no more
FLAGS = (BACKUPS_CHOSEN, PEER_TLS, REGISTRATION_SEEDED)
