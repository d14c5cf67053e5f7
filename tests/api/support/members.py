"""Shared helpers for the tests of members."""

from __future__ import annotations

MEMBERS = "/api/v1/cluster/members"
TRANSFER = "/api/v1/cluster/transfer"
SNAPSHOT = "/api/v1/cluster/snapshot"
N4 = {"id": "n4", "raft": "127.0.0.1:7004", "api": "127.0.0.1:8004"}
