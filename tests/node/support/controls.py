"""Runs a regression test with its fix removed, and checks that it then fails."""

from collections.abc import Iterator
from contextlib import contextmanager

import pytest

with_and_without_fix = pytest.mark.parametrize("guarded", [True, False])


@contextmanager
def planted(
    guarded: bool,
    owner: object,
    name: str,
    defect: object,
    expected_text: str | None,
    error: type[Exception] = AssertionError,
) -> Iterator[None]:
    """Unless `guarded`, replace the attribute `name` of `owner` with `defect` and require the block to raise `error`."""
    if guarded:
        yield
        return
    with pytest.MonkeyPatch.context() as patch:
        patch.setattr(owner, name, defect)
        with pytest.raises(error, match=expected_text):
            yield
