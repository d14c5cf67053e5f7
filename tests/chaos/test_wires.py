"""A slow wire is as slow as it was asked to be."""

from __future__ import annotations

from scripts.tools.chaos.wires import CHUNK_BYTES, Pace


def test_late_pauses_do_not_add_up() -> None:
    """Else 50 MiB at 4 MB/s take a minute and a half on a busy machine, and the product seems to be slow."""
    pace, now, chunks = Pace(), 100.0, (50 << 20) // CHUNK_BYTES
    for _ in range(chunks):
        pause_seconds = pace.pause_seconds(CHUNK_BYTES, 4_000_000, now)
        now += pause_seconds + 0.02 if pause_seconds else 0.0
    assert 13.0 < now - 100.0 < 13.3


def test_a_wire_that_was_at_rest_makes_up_for_nothing() -> None:
    """Or it would carry a minute's bytes at once."""
    pace = Pace()
    pace.pause_seconds(1_000, 10_000, 100.0)
    assert pace.pause_seconds(10_000, 10_000, 200.0) > 0.9
