"""One object for equal values. Each decoded booking brings its own copy of its space, seat, user and cells: a third of its memory."""

from __future__ import annotations

from collections.abc import Callable
from functools import lru_cache

# The most recently used ones; `sys.intern` takes no numbers, and on Python 3.12 never frees.
INTERNED_VALUES = 65_536

intern_text: Callable[[str], str] = lru_cache(INTERNED_VALUES)(str)
intern_number: Callable[[int], int] = lru_cache(INTERNED_VALUES)(int)
