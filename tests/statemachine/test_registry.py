"""Tests that every command has exactly one rule, and that the rule declares the command's security traits."""

import ast
from pathlib import Path
from typing import get_args

import pytest
from msgspec import defstruct

from deskraft.statemachine import state
from deskraft.statemachine.booking.bookings.model import BookSeat
from deskraft.statemachine.dispatch import RULES
from deskraft.statemachine.protocol import Command
from deskraft.statemachine.registry import rule

AREAS = {"accounts", "booking", "cluster", "delivery", "imports", "spaces"}


def test_every_command_has_exactly_one_handler_in_its_own_package():
    assert RULES.keys() == set(get_args(Command))
    for command, found in RULES.items():
        assert found.apply.__module__ == command.__module__.removesuffix("model") + "rules"


def test_registering_second_handler_for_command_raises():
    with pytest.raises(TypeError, match="two rules"):
        rule(BookSeat, waits_for_closures=True)(lambda *_: None)


@pytest.mark.parametrize("traits", [{}, {"by_token": False}, {"step_up": True}])
def test_account_command_must_declare_its_security_properties(traits):
    command = defstruct("RenameUser", [], module="deskraft.statemachine.accounts.users.model")
    with pytest.raises(TypeError, match="must state by_token and step_up"):
        rule(command, **traits)


@pytest.mark.parametrize("traits", [{"admin": True}, {"by_token": False}, {"step_up": True}])
def test_declaring_session_property_for_command_without_session_raises(traits):
    with pytest.raises(TypeError, match="has no session"):
        rule(defstruct("Ping", []), session=False, **traits)


def test_state_module_imports_no_feature_package():
    imports = [
        node for node in ast.parse(Path(state.__file__).read_text()).body if isinstance(node, ast.ImportFrom)
    ]
    names = {
        part for node in imports for part in (*node.module.split("."), *(alias.name for alias in node.names))
    }
    assert not names & AREAS
