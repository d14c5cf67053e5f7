"""The base class of request bodies, and field types shared between features. Unknown fields are rejected."""

from typing import Annotated, Any

from msgspec import Meta, Struct

from deskraft.api.core.local_time import MAX_SLOTS

MAX_NAME_CHARACTERS = 64  # Maximum length of an id in a request. No id in the state is longer.
MAX_SECRET_CHARACTERS = 64  # Maximum length of the secret code from a link, with slack for copy and paste.

SlotCount = Annotated[int, Meta(ge=1, le=MAX_SLOTS, description="The number of consecutive slots.")]
Name = Annotated[str, Meta(min_length=1, max_length=MAX_NAME_CHARACTERS)]


class Body(Struct, frozen=True, forbid_unknown_fields=True, dict=True):
    """A request body."""

    @property
    def sent(self) -> Any:
        """Return the JSON that the body was decoded from. Omitted fields are absent, and are not filled in with defaults."""
        return self.__dict__.get("sent", {})


class EmptyBody(Body, frozen=True):
    """An empty request body, which may be omitted."""
