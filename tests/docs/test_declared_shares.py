"""Checks that every limit is declared as shared between accounts or not, and that every per-account quota has a test."""

import re
from functools import cache

import pytest

from scripts.tools.reference.limits import CONSTANT
from scripts.tools.reference.shares import SHARES, Share, declared, problems
from scripts.tools.reference.source import ROOT, sources


@cache
def all_limits() -> list[str]:
    return [
        f"{path.removesuffix('.py').replace('/', '.')}.{match[1]}"
        for path, text in sources().items()
        for match in filter(None, map(CONSTANT.match, text.splitlines()))
        if path == "statemachine/limits.py" or match[1].startswith("MAX_")
    ]


def test_every_limit_declares_whether_accounts_share_its_capacity() -> None:
    assert problems(all_limits(), declared()) == []


@pytest.mark.parametrize("path", ["statemachine.limits.POLLS_KEPT", "api.booking.polls.MAX_USERS"])
def test_limit_that_does_not_declare_whether_accounts_share_it_is_reported(path: str) -> None:
    assert any(fault.startswith(path) for fault in problems([*all_limits(), path], declared()))


@pytest.mark.parametrize("name", ["MAX_POLLS", "MAX_TOKENS"], ids=["stale", "twice"])
def test_stale_or_duplicate_limit_declaration_is_reported(name: str) -> None:
    assert any(fault.startswith(name) for fault in problems(all_limits(), [*declared(), name]))


@pytest.mark.parametrize("row", SHARES, ids=lambda row: row.limits.split()[0])
def test_declaration_of_limit_shared_by_accounts_cites_existing_test_and_constants(row: Share) -> None:
    path, _, test = row.test.partition("::")
    assert f"def {test}(" in (ROOT / "tests" / path).read_text(encoding="utf-8")
    assert set(re.findall(r"`([A-Z_]+)`", row.share)) <= {each.rpartition(".")[2] for each in all_limits()}
