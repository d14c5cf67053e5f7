"""A new booking limit is a field of `Policy` and of `PolicyView`. These tests name what else it needs."""

import ast
import re
from pathlib import Path
from types import SimpleNamespace
from typing import get_args

import pytest
from msgspec import UnsetType
from msgspec.structs import fields

from deskraft.api.cluster import setup
from deskraft.api.spaces.spaces.schemas import OverrideBody, PolicyBody, PolicyNumber
from deskraft.statemachine.booking.policies import is_policy_valid
from deskraft.statemachine.booking.policy_refusals import POLICY_REFUSALS
from deskraft.statemachine.outcomes import Code
from deskraft.statemachine.spaces.spaces.model import COUNTED_PERIODS, Policy, SpaceRules
from deskraft.wire.policies import LIMIT_REFUSALS, LIMIT_TRAITS, Switch

ROOT = Path(__file__).parents[2]
TYPES = {field.name: field.type for field in fields(Policy)}
# Each place that needs words or values of its own for a policy: the files, the form of an entry, and what to add.
PLACES = [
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
        is_present = bool(re.search(entry.format(name=name), text))
        assert is_present, f"The policy {name} needs {what} ({files})."


def test_every_limit_has_traits_with_a_control_of_its_type() -> None:
    types = {
        name: bool if isinstance(traits.control, Switch) else int for name, traits in LIMIT_TRAITS.items()
    }
    assert types == TYPES, "Declare the limit in PolicyView, in deskraft/wire/policies.py."


@pytest.mark.parametrize(("body", "absent"), [(PolicyBody, UnsetType), (OverrideBody, UnsetType | None)])
def test_request_body_has_every_limit_with_its_type(body, absent) -> None:
    expected = {name: (bool if kind is bool else PolicyNumber) | absent for name, kind in TYPES.items()}
    declared = {field.name: field.type for field in fields(body) if field.name != "inherited"}
    assert declared == expected, f"Add the limit to {body.__name__}, in api/spaces/spaces/schemas.py."


def test_undo_knows_the_period_of_every_limit() -> None:
    assert COUNTED_PERIODS.keys() == TYPES.keys(), "Add the limit to COUNTED_PERIODS, beside Policy."


@pytest.mark.parametrize("name", TYPES)
def test_setup_accepts_a_limit_that_counts_a_members_bookings(name: str, monkeypatch) -> None:
    """A limit on the bookings at one time or in one period keeps a member from booking every seat."""
    monkeypatch.setattr(setup, "rules_of", lambda *_: SpaceRules("hq", policy=Policy(**{name: 1})))
    state = SimpleNamespace(spaces=SimpleNamespace(by_id=["hq"]))
    counts_bookings = COUNTED_PERIODS[name] in ("booking", "day", "week", "month")
    is_enough = counts_bookings or name in ("live_bookings", "one_seat_everywhere", "approval_minutes")
    assert setup.spaces_without_limits(state) == ([] if is_enough else ["hq"]), "Check its `stops_hoarding`."


def test_every_declared_refusal_is_one_that_the_rules_give() -> None:
    assert {refusal.code for refusal in LIMIT_REFUSALS} <= codes_of_policy_checks()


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
