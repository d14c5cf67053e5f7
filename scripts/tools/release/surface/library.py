"""Records and compares the Python client's importable names, signatures and types.

Objects are inspected at run time, because the blocking methods and lazy exports exist only then. griffe lists
each module's definitions and checks parameter changes. Classes are compared by their members, so a class may be moved or
renamed as long as its public name stays. A record's constructor is compared only if the record is importable and some method
accepts it.
"""

import collections.abc
import importlib
import inspect
import re
import sys
import types
import typing
from collections.abc import Iterable, Iterator
from pathlib import Path
from typing import Any

import griffe
import msgspec
from msgspec import Struct

from scripts.tools.release.surface.model import Break

_PROTOCOLS = {
    "__enter__",
    "__exit__",
    "__aenter__",
    "__aexit__",
    "__iter__",
    "__aiter__",
    "__getitem__",
    "__len__",
}
_KINDS = {
    "POSITIONAL_ONLY": griffe.ParameterKind.positional_only,
    "POSITIONAL_OR_KEYWORD": griffe.ParameterKind.positional_or_keyword,
    "VAR_POSITIONAL": griffe.ParameterKind.var_positional,
    "KEYWORD_ONLY": griffe.ParameterKind.keyword_only,
    "VAR_KEYWORD": griffe.ParameterKind.var_keyword,
}


class Type(Struct, frozen=True, omit_defaults=True):
    """One alternative of a union type. `name` is a class's full name, or `=value` for a literal.

    Each of `arguments` is itself a union, and an empty union means `Any`.
    """

    name: str
    arguments: list[list[Type]] = []


class Parameter(Struct, frozen=True, omit_defaults=True):
    """A function parameter. `default` is the repr of its default value, or None if the parameter is required."""

    name: str
    kind: str
    default: str | None
    type: list[Type]


class Member(Struct, frozen=True, omit_defaults=True):
    """A class, function, coroutine or value. `type` is the class itself, the return type, or the value's type."""

    kind: str
    type: list[Type] = []
    parameters: list[Parameter] = []


class Class(Struct):
    """The recorded members of a class. For an exception, `caught_as` lists its base classes."""

    members: dict[str, Member] = {}
    caught_as: list[str] = []
    is_record: bool = False


class Library(Struct):
    """The client's public names by module, and every Deskraft class reachable from them."""

    modules: dict[str, dict[str, Member]] = {}
    classes: dict[str, Class] = {}


def defined_names(module_name: str) -> list[str]:
    """Return the module's `__all__`, or else the public names that it defines rather than imports."""
    module = importlib.import_module(module_name)
    if hasattr(module, "__all__"):
        return list(module.__all__)
    path = Path(str(module.__file__))
    members = griffe.visit(module_name, path, path.read_text(encoding="utf-8")).members
    return [
        name
        for name, member in members.items()
        if not (
            member.is_alias
            or name.startswith("_")
            or isinstance(getattr(module, name, None), typing.TypeVar | typing.ParamSpec)
        )
    ]


def describe(names: dict[str, list[str]]) -> Library:
    """Import and describe the given names, listed by module."""
    library = Library()
    for module_name, wanted in names.items():
        module = importlib.import_module(module_name)
        library.modules[module_name] = {name: _member(getattr(module, name), library) for name in wanted}
    return library


def _member(value: Any, library: Library, *, bound: bool = False) -> Member:
    if inspect.isclass(value):
        return Member("class", _union(value, library))
    if not inspect.isroutine(value):
        return Member("value")
    signature, scope = inspect.signature(value), getattr(inspect.unwrap(value), "__globals__", {})
    returned = _union(signature.return_annotation, library, scope)
    parameters = _parameters(signature, library, scope)[bound:]
    return Member("coroutine" if inspect.iscoroutinefunction(value) else "function", returned, parameters)


def _parameters(signature: inspect.Signature, library: Library, scope: dict[str, Any]) -> list[Parameter]:
    return [
        Parameter(
            each.name,
            each.kind.name,
            None if each.default is each.empty else re.sub(r" at 0x\w+", "", repr(each.default)),
            _union(each.annotation, library, scope),
        )
        for each in signature.parameters.values()
    ]


def _union(hint: Any, library: Library, scope: dict[str, Any] | None = None) -> list[Type]:
    if isinstance(hint, typing.ForwardRef):
        hint = hint.__forward_arg__
    if isinstance(hint, str):
        holder = types.SimpleNamespace(__annotations__={"hint": hint})
        try:
            hint = typing.get_type_hints(holder, vars(collections.abc) | (scope or {}))["hint"]
        except NameError:  # The name is imported only under TYPE_CHECKING, so treat it as Any.
            return []
    origin, arguments = typing.get_origin(hint), typing.get_args(hint)
    if origin is typing.Annotated:
        return _union(arguments[0], library, scope)
    if origin in (typing.Union, types.UnionType):
        options = [_union(each, library, scope) for each in arguments]
        return [kind for option in options for kind in option] if all(options) else []
    if origin is typing.Literal:
        return [Type(f"={each!r}") for each in arguments]
    kind = origin or (type(None) if hint is None else hint)
    if not inspect.isclass(kind) or kind in (Any, object, inspect.Parameter.empty):
        return []
    name = f"{kind.__module__}.{kind.__qualname__}".removeprefix("builtins.")
    if _is_ours(kind) and name not in library.classes:
        library.classes[name] = Class()  # Insert a placeholder first, because the class may refer to itself.
        library.classes[name] = _class(kind, library)
    return [Type(name, [_union(each, library, scope) for each in arguments if each is not ...])]


def _is_ours(kind: type) -> bool:
    return kind.__module__.partition(".")[0] == "deskraft"


def _class(kind: type, library: Library) -> Class:
    found = Class(is_record=issubclass(kind, Struct))
    for base in filter(_is_ours, reversed(kind.__mro__)):
        scope = vars(sys.modules[base.__module__])
        hints = _assigned_in_constructor(base) | inspect.get_annotations(base)
        for name, value in vars(base).items():
            if isinstance(value, property) or type(value).__name__ == "cached_property":
                getter = getattr(value, "fget", None) or value.func
                hints[name] = inspect.signature(getter).return_annotation
            elif name in hints or (name.startswith("_") and name not in {*_PROTOCOLS, "__init__"}):
                continue
            else:
                found.members[name] = _member(getattr(base, name), library, bound=inspect.isfunction(value))
        for name, hint in hints.items():
            if not name.startswith("_"):
                found.members[name] = Member("value", _union(hint, library, scope))
    if issubclass(kind, Struct):
        hints = {field.name: field.type for field in msgspec.structs.fields(kind)}
        fields = [
            each.replace(annotation=hints.get(each.name, each.annotation))
            for each in inspect.signature(kind).parameters.values()
        ]
        found.members["__init__"] = Member(
            "function", [], _parameters(inspect.Signature(fields), library, {})
        )
    if issubclass(kind, BaseException):
        found.caught_as = [base.__name__ for base in kind.__mro__[1:]]
    return found


def _assigned_in_constructor(kind: type) -> dict[str, Any]:
    """Return the attributes that `__init__` assigns. An attribute assigned from a class call gets that type; all others get `Any`."""
    if not inspect.isfunction(
        constructor := vars(kind).get("__init__")
    ) or constructor.__code__.co_filename.startswith("<"):
        return {}
    assigned = re.findall(r"self\.(\w+)(?:: [^=\n]+)? = (?:([A-Z]\w+)\()?", inspect.getsource(constructor))
    return {name: made or Any for name, made in assigned}


class Comparison:
    """Finds the breaking changes between a release's Python client and a later one."""

    def __init__(self, old: Library, new: Library) -> None:
        self._old, self._new = old, new
        self._compared: set[tuple[str, str]] = set()
        self._pending: list[tuple[str, str]] = []
        self._passed_in = {
            name
            for each in old.classes.values()
            for member_name, member in each.members.items()
            if not (each.is_record and member_name == "__init__")
            for parameter in member.parameters
            for name in _names(parameter.type)
        } & {
            kind.name
            for members in old.modules.values()
            for member in members.values()
            for kind in member.type
        }

    def breaks(self) -> Iterator[Break]:
        """Yield every breaking change. Each class is reported once, under its name in the old release."""
        for module, members in self._old.modules.items():
            if module in self._new.modules:
                yield from self._members(members, self._new.modules[module], f"python {module}")
            else:
                yield Break(f"python {module}", "removed")
        while self._pending:
            name, new_name = self._pending.pop()
            old, new = self._old.classes[name], self._new.classes[new_name]
            members = dict(old.members)
            if old.is_record and name not in self._passed_in:
                del members["__init__"]
            yield from self._members(members, new.members, f"python {name}")
            for base in old.caught_as:
                if base not in new.caught_as:
                    yield Break(f"python {name}", f"no longer caught as {base}")

    def _members(self, old: dict[str, Member], new: dict[str, Member], parent: str) -> Iterator[Break]:
        for name, before in old.items():
            place, after = f"{parent}.{name}", new.get(name)
            if after is None:
                yield Break(place, "removed")
            elif after.kind != before.kind:
                yield Break(place, f"was a {before.kind}, is a {after.kind}")
            else:
                for kind in self._incompatibilities(after.type, before.type, is_input=False):
                    yield Break(place, f"may be {kind}")
                yield from _signature_breaks(before, after, place)
                types_now = {each.name: each.type for each in after.parameters}
                for each in before.parameters:
                    for kind in self._incompatibilities(
                        each.type, types_now.get(each.name, []), is_input=True
                    ):
                        yield Break(f"{place}({each.name})", f"no longer accepts {kind}")

    def _incompatibilities(self, given: list[Type], expected: list[Type], *, is_input: bool) -> list[str]:
        """Return the alternatives of the union `given` that are not assignable to `expected`.

        For a parameter, `given` is the old type; for a result, it is the new type.
        """
        if not given or not expected:
            return []
        return [
            _text(kind)
            for kind in given
            if not any(self._fits(kind, each, is_input=is_input) for each in _likeliest(kind, expected))
        ]

    def _fits(self, given: Type, expected: Type, *, is_input: bool) -> bool:
        pair = (given.name, expected.name) if is_input else (expected.name, given.name)
        if pair[0] in self._old.classes and pair[1] in self._new.classes:
            if pair not in self._compared:
                self._compared.add(pair)
                self._pending.append(pair)
            return True
        if given.name.startswith("='") and expected.name == "str":
            return True
        # String literals in results are open sets, so new values are allowed.
        if expected.name.startswith("='") and not is_input:
            return given.name == "str" or given.name.startswith("='")
        if given.name != expected.name and not _is_subclass(given.name, expected.name):
            return False
        pairs = zip(given.arguments, expected.arguments, strict=False)
        return not any(self._incompatibilities(one, other, is_input=is_input) for one, other in pairs)


def _likeliest(kind: Type, options: list[Type]) -> list[Type]:
    """Return the alternatives of the union that have the same name as `kind`, or all alternatives if none does."""
    return [each for each in options if _text(each) == _text(kind)] or options


def _is_subclass(name: str, base_name: str) -> bool:
    """Return whether `name` is a subtype of `base_name`. Only built-in types and `collections.abc` are supported."""
    known: dict[str, type] = {
        kind.__name__: kind for kind in (bool, int, float, str, bytes, list, tuple, dict, set, frozenset)
    }
    known |= {f"collections.abc.{each}": getattr(collections.abc, each) for each in collections.abc.__all__}
    if (name, base_name) == ("int", "float"):
        return True
    return name in known and base_name in known and issubclass(known[name], known[base_name])


def _names(union: Iterable[Type]) -> Iterator[str]:
    for kind in union:
        yield kind.name
        for argument in kind.arguments:
            yield from _names(argument)


def _text(kind: Type) -> str:
    arguments = ", ".join(" | ".join(map(_text, each)) or "Any" for each in kind.arguments)
    name = kind.name[1:] if kind.name.startswith("=") else kind.name.rpartition(".")[2]
    return name.replace("NoneType", "None") + (f"[{arguments}]" if arguments else "")


def _signature_breaks(old: Member, new: Member, place: str) -> Iterator[Break]:
    if old.parameters != new.parameters:
        for breakage in griffe.find_breaking_changes(_as_module(old), _as_module(new)):
            name = (breakage.old_value or breakage.new_value).name
            yield Break(f"{place}({name})", breakage.kind.value.lower())


def _as_module(member: Member) -> griffe.Module:
    parameters = [
        griffe.Parameter(each.name, kind=_KINDS[each.kind], default=each.default)
        for each in member.parameters
    ]
    module = griffe.Module("module")
    module.set_member("function", griffe.Function("function", parameters=griffe.Parameters(*parameters)))
    return module
