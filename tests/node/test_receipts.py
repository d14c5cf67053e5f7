"""Tests of `DigestHistory`, which returns the state digest at each recent log index, and None for any other index."""

from deskraft.node.raft.digest_history import DigestHistory


def digest(index: int) -> bytes:
    return index.to_bytes(16, "big")


def test_digest_history_keeps_exactly_the_most_recent_indexes() -> None:
    receipts = DigestHistory(40, digest(40), kept=8)
    for index in range(41, 60):
        receipts.note(index, digest(index))
        assert receipts.oldest == max(40, index - 7)
        for each in range(30, 70):
            known = receipts.oldest <= each <= index
            assert receipts.at(each) == (digest(each) if known else None)
