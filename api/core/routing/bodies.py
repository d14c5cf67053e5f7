"""The base of request bodies, and field types that features share. Unknown fields are rejected."""

from __future__ import annotations

from typing import Annotated, Any

from msgspec import Meta, Struct

from deskraft.api.core.local_time import MAX_SLOTS

MAX_NAME_CHARACTERS = 64  # no identifier in the state is longer
MAX_SECRET_CHARACTERS = 64  # of a link's secret, with slack for copy and paste

SlotCount = Annotated[int, Meta(ge=1, le=MAX_SLOTS, description="How many slots in a row.")]
Name = Annotated[str, Meta(min_length=1, max_length=MAX_NAME_CHARACTERS)]


class Body(Struct, frozen=True, forbid_unknown_fields=True, dict=True):
    """A request body."""

    @property
    def sent(self) -> Any:
        """The JSON that it was decoded from: a field that was left out there stays out, whatever default it has in this program."""
        return self.__dict__.get("sent", {})


class EmptyBody(Body, frozen=True):
    """Nothing; the body may be left out."""
