"""Every kind of timer has exactly one handler."""

from __future__ import annotations

import subprocess
import sys

import pytest

from deskraft.statemachine import dispatch  # noqa: F401 - registers the handlers
from deskraft.statemachine.registry import timer_handler
from deskraft.statemachine.store import timers


def test_importing_the_state_registers_a_handler_for_every_prefix() -> None:
    """In a fresh interpreter, since other tests import modules that a node may not."""
    script = "from deskraft.statemachine import registry, state; print(*registry.TIMER_HANDLERS)"
    registered = subprocess.check_output([sys.executable, "-c", script], text=True).split()
    prefixes = [value for name, value in vars(timers).items() if name.endswith("_DUE")]
    assert sorted(registered) == sorted(prefixes)
    assert {len(prefix) for prefix in prefixes} == {timers.PREFIX_LENGTH}


def test_a_second_handler_is_rejected() -> None:
    with pytest.raises(TypeError, match="two handlers"):
        timer_handler(timers.BOOKING_DUE)(lambda *_: None)
