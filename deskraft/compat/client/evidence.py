"""Deprecated: see `deskraft.client.receipts`."""

from deskraft.client.receipts import Compared, compare

__all__ = ["Compared", "compare"]
