"""The length of a Hypothesis search whose examples are expensive."""

from hypothesis import settings

SHORT_EXAMPLES = (
    25  # A release records this many logs of each test: see `scripts/tools/pinned_rules/collect.py`.
)


def examples(nightly: int) -> int:
    """Return `nightly` if the examples are fresh. A run that draws the same examples each time stays short."""
    return min(nightly, SHORT_EXAMPLES) if settings().derandomize else nightly
