"""Generates the reference of stored and transmitted structures: tables, commands, peer messages and their nested records."""

import re
from collections.abc import Iterable, Iterator
from typing import Any, Literal, get_args, get_origin, get_type_hints

from msgspec import Struct

from scripts.tools.reference.source import comment_at, docstring, find, link, quoted, sources, table


def _structs_in(annotation: Any) -> Iterator[type[Struct]]:
    if get_origin(annotation) is None and isinstance(annotation, type) and issubclass(annotation, Struct):
        yield annotation
    for argument in get_args(annotation):
        yield from _structs_in(argument)


def _reachable(annotations: Iterable[Any]) -> set[type[Struct]]:
    found: set[type[Struct]] = set()
    pending = list(annotations)
    while pending:
        for struct in set(_structs_in(pending.pop())) - found:
            found.add(struct)
            pending += get_type_hints(struct).values()
    return found


def _type(annotation: Any) -> str:
    origin, arguments = get_origin(annotation), get_args(annotation)
    if origin is Literal:
        return quoted(map(repr, arguments)) if len(arguments) <= 20 else "str"
    if origin is list or Ellipsis in arguments:
        return f"array of {_type(arguments[0])}"
    if origin in (tuple, dict):
        return f"({', '.join(map(_type, arguments))})"
    if arguments:
        return (
            "an event"
            if set(arguments) >= set(get_args(find("Event")))
            else " or ".join(map(_type, arguments))
        )
    name = "nil" if annotation is type(None) else annotation.__name__
    return link(name) if any(_structs_in(annotation)) else name


def _field_comments(struct: type[Struct]) -> dict[str, str]:
    path = struct.__module__.removeprefix("deskraft.").replace(".", "/")
    text = sources().get(f"{path}.py") or sources()[f"{path}/__init__.py"]
    body = re.search(rf"^class {struct.__name__}\(.*?(?=^\w|\Z)", text, re.MULTILINE | re.DOTALL)
    lines = body[0].splitlines() if body else []
    fields = {number: re.match(r"    (\w+): ", line) for number, line in enumerate(lines)}
    return {found[1]: comment_at(lines, number) for number, found in fields.items() if found}


def _struct(struct: type[Struct]) -> Iterator[str]:
    name, tag, since = struct.__name__, struct.__struct_config__.tag, find("SINCE")
    yield f"### {name}"
    yield docstring(struct)
    yield (
        f"Tag `{tag}`." * (tag is not None) + f" Since version {since.get(name)}." * (name in since)
    ).strip()
    hints, comments = get_type_hints(struct), _field_comments(struct)
    rows = [
        (f"`{field}`", _type(hints[field]), since.get(f"{name}.{field}", ""), comments.get(field, ""))
        for field in struct.__struct_fields__
    ]
    if rows:
        yield table(("Field", "Type", "Since", "Meaning"), rows)


def _export(export: Any) -> str:
    return f"`{export}`" if isinstance(export, str) else f"no: {export.reason}"


def records() -> Iterator[str]:
    """Yield the Markdown blocks of records.md, the reference of tables, commands, events and peer messages."""
    tables, since = find("TABLES"), find("SINCE")
    commands, messages, events = (get_args(find(name)) for name in ("Command", "Message", "Event"))
    inner = _reachable([*(spec.row_type for spec in tables.values()), *commands, *messages, find("Envelope")])
    sections = {
        "Records": inner - {*commands, *messages, *events},
        "Commands": set(commands),
        "Events": set(events),
        "Peer messages": set(messages),
    }
    yield "# Records and tables"
    yield (
        "Each structure is a msgpack array of its fields in this order, preceded by its tag if it has one. *Since* is the version of "
        "the rules that added it. [Storage](../../docs/internals/storage.md) has the file formats."
    )
    yield " · ".join(map(link, ("Tables", *sections)))
    yield "## Tables"
    yield "The replicated state, in snapshot order. All indexes are rebuilt from these."
    rows = [
        (f"`{name}`", _type(spec.row_type), since.get(name, ""), docstring(spec.load))
        for name, spec in tables.items()
    ]
    yield table(("Table", "Row", "Since", "Notes"), rows)
    yield "### Personal data"
    yield "The other tables hold none. *Export* is the field of `GET /api/v1/me/export`."
    personal = [
        (f"`{name}`", data.holds, data.erasure.value, _export(data.export))
        for name, spec in tables.items()
        if (data := spec.personal)
    ]
    yield table(("Table", "Holds", "After erasure", "Export"), personal)
    for title, structs in sections.items():
        yield f"## {title}"
        for struct in sorted(structs, key=lambda struct: (struct.__name__, struct.__module__)):
            yield from _struct(struct)
