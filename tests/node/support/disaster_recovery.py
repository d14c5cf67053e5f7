"""Shared helpers for the tests of disaster recovery."""

from __future__ import annotations

from pathlib import Path

from deskraft.node.config.cluster_file import Config, NodeAddress
from deskraft.node.raft.membership import Configuration
from scripts.tools.model.builders import FREE_CELL, HOUR
from tests.node.support.verification import SEATS, Member


def left_by(data: Path, number: int, bookings: int, *, members: Configuration | None = None) -> Path:
    """Create the data directory of member `number` with the given number of bookings, and return its path."""
    member = Member(data / f"n{number}", number=number, bootstrapped=members or Configuration("f1", SEATS))
    for each in range(bookings):
        member.book(each, FREE_CELL + each * HOUR)
    member.close()
    return member.folder


def config(data: Path) -> Config:
    nodes = {f"n{i}": NodeAddress("127.0.0.1", 7000 + i, "127.0.0.1", 8000 + i) for i in (1, 2, 3)}
    return Config("test", nodes, data, data.parent / "secret", 50_000, None)
