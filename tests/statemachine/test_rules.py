"""Tests of the rules fingerprint: it is the same for the same code on any runtime, and changes whenever the meaning of the log does."""

from collections.abc import Iterator
from typing import Annotated, Literal

import pytest
from msgspec import Meta, Struct, defstruct
from msgspec.inspect import type_info

from deskraft.statemachine import limits, rules_fingerprint
from deskraft.statemachine.released import RELEASED
from deskraft.statemachine.versions import SINCE, VERSION
from tests.statemachine import outcomes


@pytest.fixture(autouse=True)
def forgotten() -> Iterator[None]:
    yield
    rules_fingerprint.fingerprint.cache_clear()


class Leaf(Struct, array_like=True, tag=7):
    word: Literal["b", "a"]
    number: Annotated[int, Meta(ge=0)] = 3


class Tree(Struct, array_like=True, tag=8):
    children: list[Leaf | Tree]
    names: dict[str, tuple[int, ...]] | None


def test_type_description_contains_only_wire_format_details() -> None:
    """The expected text is literal, so the test fails if another Python or msgspec version describes types differently."""
    assert rules_fingerprint._described(type_info(Tree), {}, VERSION) == (
        "(8 True False children:(ListType (UnionType (0) (7 True False word:(LiteralType 'a' 'b') number=3:(IntType ge=0)))) "
        "names:(UnionType (DictType (StrType) (VarTupleType (IntType))) (NoneType)))"
    )


@pytest.mark.system
def test_changed_log_outcomes_require_new_fingerprint_revision() -> None:
    """Otherwise nodes with different rules but the same fingerprint would connect and then diverge."""
    now, before = outcomes.today(), outcomes.pinned()
    again = "Then pin it: python -m tests.statemachine.outcomes"
    assert now.outcomes == before.outcomes or now.rules_version != before.rules_version, (
        "The same log has other outcomes than before. If a rule does something else now, raise FINGERPRINT_REVISION in "
        "statemachine/rules_fingerprint.py; "
        f"if only the form of what is told has changed, leave it. {again}"
    )
    assert now == before, f"FINGERPRINT_REVISION was raised. {again}"


def test_released_rules_version_still_has_its_recorded_fingerprint(monkeypatch: pytest.MonkeyPatch) -> None:
    monkeypatch.setitem(RELEASED, 1, "as released")
    monkeypatch.delitem(RELEASED, 2)
    assert rules_fingerprint.fingerprints(range(1, 3)) == ("as released", rules_fingerprint.fingerprint())


@pytest.mark.slow
def test_schema_of_older_version_omits_later_additions(monkeypatch: pytest.MonkeyPatch) -> None:
    """Cover a later command, field, table and outcome code."""
    before = rules_fingerprint.schemas(VERSION)
    for name in ("CheckIn", "CancelBooking.revision", "declined", "seat-taken"):
        monkeypatch.setitem(SINCE, name, VERSION + 1)
    now = rules_fingerprint.schemas(VERSION)
    assert before["command 38"] and "command 38" not in now
    assert before["command 7"] == now["command 7"].removesuffix(")") + " revision='':(StrType))"
    assert before["tables"].replace(" declined ", " ") == now["tables"]
    assert "'seat-taken'" in before["table outcomes"] and "'seat-taken'" not in now["table outcomes"]
    assert rules_fingerprint.schemas(VERSION + 1) == before


@pytest.mark.system
def test_rules_fingerprint_changes_when_schema_revision_or_limit_changes(
    monkeypatch: pytest.MonkeyPatch,
) -> None:
    def struct(*fields: tuple[str, type], tag: int = 1) -> type:
        return defstruct("Command", fields, array_like=True, tag=tag)

    base = struct(("seat", str), ("slots", int))
    others = [
        struct(("seat", str), ("slots", int), tag=2),
        struct(("slots", int), ("seat", str)),
        struct(("seat", str), ("slots", str)),
        struct(("seat", str)),
    ]
    seen = {rules_fingerprint.fingerprint(kind=kind) for kind in (base, *others)}
    assert len(seen) == 5
    again = struct(("seat", str), ("slots", int))
    assert rules_fingerprint.fingerprint(kind=again) == rules_fingerprint.fingerprint(kind=base)
    for module, name in ((rules_fingerprint, "FINGERPRINT_REVISION"), (limits, "MAX_SESSIONS_PER_USER")):
        rules_fingerprint.fingerprint.cache_clear()
        monkeypatch.setattr(module, name, getattr(module, name) + 1)
        seen.add(rules_fingerprint.fingerprint(kind=base))
    assert len(seen) == 7
