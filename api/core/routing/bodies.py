"""The base class of request bodies, and field types shared between features. Unknown fields are rejected."""

from datetime import datetime
from functools import cache
from typing import Annotated, Any

from msgspec import NODEFAULT, Meta, Struct, structs

from deskraft.api.core.local_time import MAX_SLOTS

MAX_NAME_CHARACTERS = 64  # Maximum length of an id in a request. No id in the state is longer.
MAX_SECRET_CHARACTERS = 64  # Maximum length of the secret code from a link, with slack for copy and paste.
_WRITTEN_AS_SENT = frozenset((str, int))

SlotCount = Annotated[int, Meta(ge=1, le=MAX_SLOTS, description="The number of consecutive slots.")]
Name = Annotated[str, Meta(min_length=1, max_length=MAX_NAME_CHARACTERS)]


class Body(Struct, frozen=True, forbid_unknown_fields=True, dict=True):
    """A request body."""

    @property
    def sent(self) -> Any:
        """Return the JSON that the body was decoded from, without the fields that have their default value.

        Generated clients send every default, so no handler may be able to tell one from an omitted field.
        """
        return _without_defaults(self, self.__dict__.get("sent", {}))


class EmptyBody(Body, frozen=True):
    """An empty request body, which may be omitted."""


def _without_defaults(value: Any, sent: Any) -> Any:
    """Return the JSON that `value` was decoded from, without defaults and with normalised timestamps."""
    if isinstance(value, datetime):
        return value
    if isinstance(value, Struct) and isinstance(sent, dict):
        fields = _fields(type(value))
        members = {}
        for json_name, sent_member in sent.items():
            name, default = fields[json_name]
            member = getattr(value, name)
            if member != default:
                if type(member) in _WRITTEN_AS_SENT:
                    members[json_name] = sent_member
                else:
                    members[json_name] = _without_defaults(member, sent_member)
        return members
    if isinstance(value, list | tuple) and isinstance(sent, list):
        return [_without_defaults(*pair) for pair in zip(value, sent, strict=True)]
    return sent


@cache
def _fields(kind: type[Struct]) -> dict[str, tuple[str, Any]]:
    """Return the attribute name and default value of each field of the struct, by its JSON name."""
    return {
        field.encode_name: (
            field.name,
            field.default if field.default_factory is NODEFAULT else field.default_factory(),
        )
        for field in structs.fields(kind)
    }
