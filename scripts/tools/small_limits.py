"""Shrinks size and batch constants in tests, so that work routinely spans several log entries, batches or pages.

With production sizes, tests only ever exercise the first chunk and miss the defects in handling later ones. So a share of the
simulator runs uses sizes of 1, 2 and 3 (`Settings.small_limits`), as do the random logs of
`tests/statemachine/test_small_limits.py`. Production code has no switch for this: module attributes are patched for the
duration of a `with` block.
"""

import importlib
import random
import sys
from collections.abc import Iterator, Mapping
from contextlib import contextmanager
from functools import lru_cache
from typing import Any, Final

ROOMS: Final = ("deskraft.statemachine.", "deskraft.node.")
SIZES: Final = (1, 2, 3)
CHUNK_SHARE: Final = 0.7

# Constants that limit how much work is done at once, with the small values to try. No value may change the outcome.
CHUNKS: Final[Mapping[str, tuple[int, ...]]] = {
    "deskraft.node.raft.core.APPLY_COMMANDS_PER_STEP": SIZES,
    "deskraft.node.raft.proposer.MAX_ENTRIES_IN_FLIGHT": SIZES,
    "deskraft.node.delivery.sink_scheduler.LAZY_EVENTS": SIZES,
    "deskraft.node.delivery.sink_scheduler.MAX_AHEAD": SIZES,
    "deskraft.node.delivery.sink_scheduler.MAX_EXAMINED": SIZES,
    "deskraft.node.delivery.sink_scheduler.MAX_WIDTH": SIZES,
    "deskraft.node.storage.group_commit.GROUP_BYTES": SIZES,
    # A smaller window needs a round trip per entry, so lagging followers would never catch up.
    "deskraft.node.raft.guards.WINDOW_BYTES": (
        1_000,
        3_000,
        10_000,
    ),
    "deskraft.node.raft.log.MESSAGE_BYTES": SIZES,
    # At least 2, because the Raft library requests two entries to detect whether there is more than one.
    "deskraft.node.raft.log.MESSAGE_ENTRIES": (
        2,
        3,
        4,
    ),
    "deskraft.node.raft.proposals.MAX_BATCH_BYTES": SIZES,
    "deskraft.node.raft.proposals.MAX_BATCH_COMMANDS": SIZES,
    # Smaller chunks would need more round trips than fit into a simulator run.
    "deskraft.node.snapshot_transfer.CHUNK_BYTES": (
        5_000,
        10_000,
        20_000,
    ),
    "deskraft.node.snapshot_transfer.MIN_CHUNK_BYTES": (1_000, 2_000, 3_000),
    "deskraft.statemachine.store.frozen_view.USERS_EXAMINED": SIZES,
    "deskraft.statemachine.limits.MAX_DUE_PER_ENTRY": SIZES,
    "deskraft.statemachine.limits.MAX_HELD_EVENTS": SIZES,
    "deskraft.statemachine.store.paged_list.PAGE_ITEMS": SIZES,
    "deskraft.statemachine.store.paged_list.RUN_ITEMS": SIZES,
    "deskraft.statemachine.accounts.users.erasure.ERASE_STEP": SIZES,
    # Smaller chunks would need one step per row, which takes half the time of a simulator run.
    "deskraft.statemachine.snapshot.codec.CHUNK_BYTES": (
        200,
        500,
        1_000,
    ),
    "deskraft.statemachine.booking.bookings.store.MAX_DAY_TUPLE": SIZES,
    "deskraft.statemachine.store.timers.STALE_DUES_KEPT": SIZES,
    "deskraft.statemachine.store.expiry_queue.STALE_ENDS_KEPT": SIZES,
}

# A work budget so small that an entry has room for about one step of deferred work, and commands often get `busy`.
TINY_BUDGET: Final[Mapping[str, int]] = {
    "deskraft.statemachine.budget.ENTRY_WORK": 20,
    "deskraft.statemachine.budget.COMMAND_WORK": 10,
    "deskraft.statemachine.booking.waitlist.refit.MAX_REFITTED_AT_ONCE": 1,
}


def drawn_limits(rng: random.Random, share: float) -> dict[str, int]:
    """With probability `share`, return a random small value for most constants in `CHUNKS`. Otherwise return no overrides."""
    if rng.random() >= share:
        return {}
    return {name: rng.choice(sizes) for name, sizes in CHUNKS.items() if rng.random() < CHUNK_SHARE}


@contextmanager
def limited(sizes: Mapping[str, float]) -> Iterator[None]:
    """Override constants, given as `module.NAME`, for the duration of the block, including in modules that imported them."""
    before: list[tuple[dict[str, object], str, object]] = []
    try:
        for path, size in sizes.items():
            module, _, name = path.rpartition(".")
            value = getattr(importlib.import_module(module), name)
            for names in _namespaces(len(sys.modules)):
                if names.get(name) is value:
                    before.append((names, name, value))
                    names[name] = size
        _clear_caches(sizes)
        yield
    finally:
        for names, name, value in before:
            names[name] = value
        _clear_caches(sizes)


def _clear_caches(sizes: Mapping[str, float]) -> None:
    """Clear the booking rules' function caches, whose results are valid only while the limits stay the same."""
    if sizes:
        for function in _cached_functions(len(sys.modules)):
            function.cache_clear()


@lru_cache(maxsize=1)
def _namespaces(_module_count: int) -> list[dict[str, Any]]:
    """Return the globals of the loaded modules in `ROOMS`. The argument renews the cached result after an import."""
    return [vars(module) for name, module in list(sys.modules.items()) if name.startswith(ROOMS)]


@lru_cache(maxsize=1)
def _cached_functions(module_count: int) -> list[Any]:
    return [
        value
        for names in _namespaces(module_count)
        if names["__name__"].startswith("deskraft.statemachine.booking.")
        for value in names.values()
        if hasattr(value, "cache_clear")
    ]
