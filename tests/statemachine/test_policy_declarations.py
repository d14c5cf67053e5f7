"""A new booking policy is a field of `Policy` and an entry of `POLICY_REFUSALS`. These tests name what else it needs."""

import ast
import re
from pathlib import Path
from typing import get_args

import pytest
from msgspec.structs import fields

from deskraft.statemachine.booking.policies import is_policy_valid
from deskraft.statemachine.booking.policy_refusals import POLICY_REFUSALS
from deskraft.statemachine.outcomes import Code
from deskraft.statemachine.spaces.spaces.model import Policy

ROOT = Path(__file__).parents[2]
# Each place that needs words or values of its own for a policy: the files, the form of an entry, and what to add.
PLACES = [
    (
        "api/spaces/spaces/schemas.py",
        r"class PolicyBody\(.*(\n(?!class ).*)*\n    {name}: ",
        "a field of PolicyBody",
    ),
    (
        "api/spaces/spaces/schemas.py",
        r"class OverrideBody\(.*(\n(?!class ).*)*\n    {name}: ",
        "a field of OverrideBody",
    ),
    ("deskraft/wire/spaces.py", r" {name}: ", "a field of PolicyView"),
    ("client/cli/commands/spaces/*.py", r'"(--)?{option}["/]', "an option in policy_options.py"),
    ("api/web/screens/admin/limits.js", r" {name}: ", "an entry of LIMITS"),
    ("api/web/locales/en.json", r'"admin\.rule\.{name}"', "the label of the setting"),
    ("docs/integrating/bookings.md", r"`{name}`", "a row of the table of policies"),
    ("tests/api/invariants/features/*.py", r"\b{name}\b", "values in LIMITS of settings.py"),
]
# These refusals also carry a `Limit`, but no policy answers a new booking with them.
OTHER_REFUSALS = {"malformed", "other-kind", "over-capacity", "too-late-to-cancel"}


@pytest.mark.parametrize(("files", "entry", "what"), PLACES, ids=[place[0] for place in PLACES])
def test_every_policy_has_its_entry(files: str, entry: str, what: str) -> None:
    text = "".join(path.read_text(encoding="utf-8") for path in ROOT.glob(files))
    for name in Policy.__struct_fields__:
        is_present = bool(re.search(entry.format(name=name, option=name.replace("_", "-")), text))
        assert is_present, f"The policy {name} needs {what} ({files})."


def codes_of_policy_checks() -> set[str]:
    """Return the codes that begin a pair such as `"too-long", Limit(…)` in the modules that check policies."""
    codes = set()
    for path in (ROOT / "statemachine/booking").rglob("*.py"):
        source = path.read_text(encoding="utf-8")
        if "LimitViolation" not in source:
            continue
        for node in ast.walk(ast.parse(source)):
            match node:
                case ast.Tuple([ast.Constant(str(code)), ast.Call() | ast.Attribute() | ast.Name(), *_]):
                    codes.add(code)
    return codes & set(get_args(Code))


def test_every_refusal_of_a_policy_is_declared() -> None:
    assert codes_of_policy_checks() - OTHER_REFUSALS == set(POLICY_REFUSALS), (
        "Declare the refusal in statemachine/booking/policy_refusals.py."
    )


@pytest.mark.parametrize("name", [field.name for field in fields(Policy) if field.type is int])
def test_negative_limit_is_invalid(name: str) -> None:
    assert is_policy_valid(Policy(**{name: 1}))
    assert not is_policy_valid(Policy(**{name: -1}))
