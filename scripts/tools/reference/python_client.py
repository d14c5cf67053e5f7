"""Generates the Python client reference from the signatures and docstrings of `AsyncClient`, which the blocking client wraps."""

import dataclasses
import inspect
import re
import sys
from annotationlib import Format
from collections.abc import Callable, Iterator
from typing import Any, get_type_hints

import msgspec

import deskraft
from deskraft import AsyncClient, Client, DeskraftError
from deskraft.client import models
from scripts.tools.reference import api
from scripts.tools.reference.source import docstring, link, prose, table

RECORDS = ("Agreed", "ReadOptions", "Reset", "Session")


def public_members(cls: type) -> dict[str, Any]:
    """Return the class's public methods and properties by name, including inherited ones."""
    members = {name: inspect.getattr_static(cls, name) for name in dir(cls) if not name.startswith("_")}
    return {
        name: member
        for name, member in members.items()
        if inspect.isfunction(member) or isinstance(member, property)
    }


def namespaces() -> dict[str, type]:
    """Return the classes of the client's namespaces, such as `client.people`, by property name."""
    blocking = public_members(Client)
    return {
        name: get_type_hints(member.fget)["return"]
        for name, member in public_members(AsyncClient).items()
        if isinstance(member, property) and _returned(blocking[name].fget).startswith("Blocking")
    }


def _signature(function: Any) -> inspect.Signature:
    """Return the signature with its annotations as the source spells them."""
    return inspect.signature(function, annotation_format=Format.STRING)


def _returned(function: Any) -> str:
    return str(_signature(function).return_annotation)


def _parameters(function: Callable[..., Any]) -> str:
    """Format the function's parameters as in the source, with evaluated defaults. Python's own rendering varies by version."""
    words: list[str] = []
    for parameter in list(_signature(function).parameters.values())[1:]:
        stars = {"VAR_POSITIONAL": "*", "VAR_KEYWORD": "**"}.get(parameter.kind.name, "")
        if parameter.kind is parameter.KEYWORD_ONLY and not any(word.startswith("*") for word in words):
            words.append("*")
        default = "" if parameter.default is parameter.empty else f" = {_value(parameter.default)}"
        words.append(f"{stars}{parameter.name}: {parameter.annotation}{default}")
    return ", ".join(words)


def _value(default: object) -> str:
    if isinstance(default, msgspec.Struct):
        return f"{type(default).__name__}()"
    return repr(default)


def _text(definition: object) -> str:
    """Return the object's docstring as Markdown, leaving indented examples unchanged."""
    paragraphs = docstring(definition).split("\n\n")
    return "\n\n".join(
        text if text.startswith("    ") else prose(" ".join(text.split())) for text in paragraphs
    )


class _Types:
    """Links the type names in signatures to their descriptions on the client page. API types are described by the API's schema."""

    def __init__(self) -> None:
        self._in_api = set(re.findall(r"^## (\w+)$", "\n".join(api.types()), re.MULTILINE))
        self.local = {name: getattr(deskraft, name) for name in RECORDS} | {"Problem": models.Problem}

    def links(self, signature: str, module: str) -> str:
        """Return a sentence that links to each Deskraft type in the signature, resolving the names in `module`."""
        links = {}
        for prefix, name in re.findall(r"(?:(\w+)\.)?\b([A-Z][a-z]\w*)", signature):
            scope = sys.modules[module]
            cls = getattr(getattr(scope, prefix) if prefix else scope, name, None)
            if not inspect.isclass(cls) or not cls.__module__.startswith("deskraft."):
                continue
            if cls.__module__.startswith("deskraft.wire") and cls.__name__ in self._in_api:
                links[name] = f"`{cls.__name__}` of the API"
            else:
                self.local[cls.__name__] = cls
                links[name] = f"[{name}](#{cls.__name__.lower()})"
        return f"Types: {', '.join(links.values())}." if links else ""


def _calls(prefix: str, members: dict[str, Any], types: _Types) -> Iterator[str]:
    yield ", ".join(f"[{name}](#{prefix.replace('.', '')}{name})" for name in members)
    for name, member in members.items():
        function: Any = member.fget if isinstance(member, property) else member
        call = ":" if isinstance(member, property) else f"({_parameters(function)}) ->"
        signature = f"{name}{call} {_returned(function)}"
        yield f"### {prefix}{name}"
        yield f"`{signature}`"
        yield _text(function)
        yield types.links(signature, function.__module__)


def _fields(cls: Any) -> list[str]:
    annotations = inspect.get_annotations(cls, format=Format.STRING)
    if not issubclass(cls, msgspec.Struct):
        defaults = {
            field.name: field.default_factory() if callable(field.default_factory) else field.default
            for field in dataclasses.fields(cls)
        }
    else:
        defaults = {field.name: field.default for field in msgspec.structs.fields(cls)}
    missing = (msgspec.NODEFAULT, dataclasses.MISSING)
    return [
        f"{name}: {kind}" + ("" if defaults[name] in missing else f" = {_value(defaults[name])}")
        for name, kind in annotations.items()
    ]


def _exceptions() -> Iterator[str]:
    exported = [getattr(deskraft, name) for name in deskraft.__all__]
    errors = [cls for cls in exported if inspect.isclass(cls) and issubclass(cls, DeskraftError)]
    for cls in sorted(errors, key=lambda cls: inspect.getsourcelines(cls)[1]):
        yield f"### {cls.__name__}"
        base = "" if cls is DeskraftError else f"A kind of {link(cls.__mro__[1].__name__)}. "
        yield base + _text(cls)
        properties = {name: member for name, member in vars(cls).items() if isinstance(member, property)}
        if properties:
            yield table(
                ("Attribute", "Meaning"),
                [(f"`{name}`", _text(member)) for name, member in properties.items()],
            )


def python_client() -> Iterator[str]:
    """Yield the Markdown blocks of client.md, the Python client reference."""
    types, groups, members = _Types(), namespaces(), public_members(AsyncClient)
    yield "# Python client"
    yield (
        "`from deskraft import Client, AsyncClient`. Both have the methods below: await those of `AsyncClient`, and read an "
        "`AsyncIterator` with `async for`. `Client` blocks, and returns an `Iterator` instead. "
        "[The guide](../../integrating/client.md) has examples."
    )
    yield (
        "`key` is a write's [idempotency key](../../integrating/api.md#exactly-once); by default the client makes one. "
        'Dates and times given as strings, such as "2030-12-02" and "10:00", are local to the space; a `datetime` needs a time zone. '
        'A quoted name such as "seat-taken" is the [code](errors.md) of a `Refused`.'
    )
    yield table(
        ("Section", "For"),
        [
            (
                link("client"),
                "Logging in, seats, bookings, events, imports, sign-in settings and the cluster.",
            ),
            *((link(f"client.{name}"), _text(members[name])) for name in groups),
            (link("Exceptions"), "What calls raise."),
            (link("Types"), "What calls take and return, besides [the API's types](api.md)."),
        ],
    )
    yield "## client"
    yield f"`Client({_parameters(Client.__init__)})`"
    yield _text(AsyncClient)
    offered = public_members(Client)
    yield from _calls("client.", {name: members[name] for name in offered if name not in groups}, types)
    for name, cls in groups.items():
        yield f"## client.{name}"
        yield _text(members[name])
        yield from _calls(f"client.{name}.", public_members(cls), types)
    yield "## Exceptions"
    yield "Import them from `deskraft`."
    yield from _exceptions()
    yield "## Types"
    for name, cls in sorted(types.local.items()):
        yield f"### {name}"
        yield f"`from {'deskraft' if name in RECORDS else cls.__module__} import {name}`"
        yield _text(cls)
        yield "\n".join(f"- `{field}`" for field in _fields(cls))
