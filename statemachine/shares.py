"""Per-account shares of cluster-wide limits, so that one account cannot exhaust a limit or evict other accounts' data.

`scripts/tools/reference/shares.py` lists every limit with its share.
"""


def exceeds_share(own: int, total: int, limit: int, divisor: int) -> bool:
    """Return whether an account that holds `own` of `total` items has more than 1/`divisor` of the capacity that is still free.

    The share shrinks as the table fills, so the largest holders are refused first (Choudhury and Hahne, "Dynamic Queue Length
    Thresholds for Shared-Memory Packet Switches", 1998).
    """
    return own * divisor > limit - total
