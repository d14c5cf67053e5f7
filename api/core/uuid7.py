"""Id generation: UUIDv7 (RFC 9562), so that ids sort roughly by creation time.

Ids are generated outside the state machine, which has neither randomness nor a clock.
"""

import os

# Random values fetched per batch, because `os.urandom` is a system call and releases the interpreter lock.
_DRAWN_AT_ONCE = 128
_VARIANT = dict(zip("0123456789abcdef", "89ab" * 4, strict=True))

_unused: list[str] = []  # Prefetched random values of 20 hexadecimal digits each.
os.register_at_fork(after_in_child=_unused.clear)


def uuid7(now_ms: int) -> str:
    """Return a new UUIDv7 string, made from the cluster's clock and 74 random bits."""
    try:
        random = _unused.pop()
    except IndexError:
        random, *others = os.urandom(10 * _DRAWN_AT_ONCE).hex(" ", 10).split()
        _unused.extend(others)
    time = (now_ms & 0xFFFF_FFFF_FFFF).to_bytes(6).hex("-", -4)
    return f"{time}-7{random[:3]}-{_VARIANT[random[3]]}{random[4:7]}-{random[8:]}"
