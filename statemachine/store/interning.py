"""Interning of equal values. Without it, a third of a decoded booking's memory is copies of its space, seat, user and cells."""

from collections.abc import Callable
from functools import lru_cache

# Size of each LRU cache. `sys.intern` is not used, because it does not accept numbers.
INTERNED_VALUES = 65_536

intern_text: Callable[[str], str] = lru_cache(INTERNED_VALUES)(str)
intern_number: Callable[[int], int] = lru_cache(INTERNED_VALUES)(int)
