"""Every kind of timer has exactly one handler, and a node does not start with an incomplete registry."""

import subprocess
import sys

import pytest

from deskraft.statemachine import dispatch  # noqa: F401 - registers the timer handlers on import
from deskraft.statemachine.registry import timer_handler
from deskraft.statemachine.store import timers


def test_timer_prefixes_are_distinct_and_of_one_length() -> None:
    assert len(set(timers.PREFIXES.values())) == len(timers.PREFIXES)
    assert {len(prefix) for prefix in timers.PREFIXES.values()} == {timers.PREFIX_LENGTH}


@pytest.mark.system
def test_rules_do_not_load_if_a_timer_has_no_handler() -> None:
    script = """
from deskraft.statemachine.store import timers
timers.PREFIXES |= {"NEW_DUE": "!:"}
import deskraft.statemachine.state
"""
    result = subprocess.run([sys.executable, "-c", script], capture_output=True, text=True, check=False)
    assert result.stderr.endswith("NEW_DUE has no @timer_handler\n")


@pytest.mark.system
def test_tables_do_not_load_if_the_module_of_one_is_not_imported() -> None:
    script = """
import sys, types
sys.modules["deskraft.statemachine.snapshot.tables.past"] = types.ModuleType("past")
import deskraft.statemachine.snapshot.tables
"""
    result = subprocess.run([sys.executable, "-c", script], capture_output=True, text=True, check=False)
    assert result.stderr.endswith("KeyError: 'past_terms'\n")


def test_registering_second_timer_handler_raises() -> None:
    with pytest.raises(TypeError, match="two handlers"):
        timer_handler(timers.BOOKING_DUE)(lambda *_: None)
