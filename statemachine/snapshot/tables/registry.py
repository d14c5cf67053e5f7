"""The declaration of a snapshot table: its row type, how it is frozen (`frozen_view.py`) and loaded, and its personal data.

A loader checks the invariants (no duplicate key, no row without its owner) and then calls the same method that the rules use.
"""

from collections.abc import Callable
from typing import Any, NamedTuple

from msgspec import Raw
from msgspec.msgpack import Decoder

from deskraft.statemachine.snapshot.personal_data import PersonalData
from deskraft.statemachine.store.frozen_view import FrozenTable
from deskraft.statemachine.store.pre_images import PreImages
from deskraft.statemachine.store.tables import Tables

type Load[Row] = Callable[[Tables, Row], None]
Freeze = Callable[[Tables, PreImages], FrozenTable[Any]]


class TableSpec(NamedTuple):
    """The definition of one snapshot table. `load` inserts one row, and requires all earlier rows of the snapshot to be loaded."""

    row_type: Any
    decode: Callable[[Raw], list[Any]]
    load: Load[Any]
    freeze: Freeze
    personal: PersonalData | None


DECLARED: dict[str, TableSpec] = {}


def table[Row](
    name: str, row_type: type[Row], freeze: Freeze, personal: PersonalData | None
) -> Callable[[Load[Row]], Load[Row]]:
    """Return a decorator that registers a table, with the decorated function as its row loader."""

    def enter(load: Load[Row]) -> Load[Row]:
        decoder = Decoder(list[row_type])  # type: ignore[valid-type]  # The type is built at run time, for msgspec only.
        DECLARED[name] = TableSpec(row_type, decoder.decode, load, freeze, personal)
        return load

    return enter
