"""Response types whose constructors took other arguments in the first release."""

from __future__ import annotations

import inspect
from typing import Any, TypeVar, cast

import msgspec
from msgspec import Struct, StructMeta

S = TypeVar("S", bound=Struct)


class _Former(StructMeta):
    """Calling such a class makes an instance of its base, so the result equals the client's own answers, and those pass `isinstance`."""

    def __call__(cls, /, *args: Any, **kwargs: Any) -> Any:  # noqa: N805 - a metaclass
        base = cls.__mro__[1]
        given = inspect.signature(cls).bind(*args, **kwargs).arguments
        missing = (each for each in msgspec.structs.fields(base) if each.required and each.name not in given)
        return base(**{each.name: _empty(msgspec.inspect.type_info(each.type)) for each in missing}, **given)

    def __instancecheck__(cls, instance: Any) -> bool:  # noqa: N805 - a metaclass
        return isinstance(instance, cls.__mro__[1])


def former(kind: type[S], required: str, optional: str) -> type[S]:
    """`kind` with its former parameters, each a list of names. Fields that are left out get their default or an empty value."""
    either = inspect.Parameter.POSITIONAL_OR_KEYWORD
    parameters = [
        *(inspect.Parameter(name, either) for name in required.split()),
        *(inspect.Parameter(name, either, default=None) for name in optional.split()),
    ]
    # An attribute of the metaclass, since `StructMeta` computes `__signature__` and hides that of the class.
    meta = type("Former", (_Former,), {"__signature__": inspect.Signature(parameters)})
    return cast("type[S]", meta(kind.__name__, (kind,), {"__doc__": kind.__doc__}, frozen=True))


def _empty(info: msgspec.inspect.Type) -> Any:
    match info:
        case msgspec.inspect.Metadata():
            return _empty(info.type)
        case msgspec.inspect.StructType():
            return info.cls(**{each.name: _empty(each.type) for each in info.fields if each.required})
        case msgspec.inspect.StrType() | msgspec.inspect.LiteralType():
            return ""
        case msgspec.inspect.BoolType():
            return False
        case msgspec.inspect.ListType():
            return []
        case _:
            return None
