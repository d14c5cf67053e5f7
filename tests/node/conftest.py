"""Shared fixtures for the node's tests."""

import pytest

from deskraft.node import leader_tasks
from tests.skipped_waits import skipped_waits

__all__ = ["skipped_waits"]


@pytest.fixture(autouse=True)
def prompt_leader_tasks(monkeypatch):
    """Make a leader check its periodic tasks often. Otherwise a new cluster needs a second for each version of the rules."""
    monkeypatch.setattr(leader_tasks, "until_next", lambda _: 0.03)
