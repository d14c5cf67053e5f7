"""Shared helpers for the tests of import history."""

from deskraft.statemachine.state import restore
from scripts.tools.model.checker import complaints
from scripts.tools.model.snapshot_roundtrip import differences


def tally(view):
    return view["added"], view["unchanged"], view["skipped"]


def errors(view):
    return [(each["line"], each["code"]) for each in view["lines"]]


def assert_valid(state):
    assert complaints(state) == differences(state) == []
    assert restore(state.freeze().chunks()).checksum() == state.checksum()
