"""Describes a node's HTTP interface for the compatibility check: OpenAPI routes, `/metrics` output and events."""

import json
import re
from collections.abc import Iterator, Mapping
from typing import Any

from scripts.tools.release.surface.model import Break, Node, shape

Schema = dict[str, Any]
PROBLEM = "application/problem+json"
_LOWER = ("minimum", "exclusiveMinimum", "minLength", "minItems", "minProperties")
_UPPER = ("maximum", "exclusiveMaximum", "maxLength", "maxItems", "maxProperties")
_SERIES = re.compile(r"(\w+)(?:\{(.*)\})? \S+")
_LABEL = re.compile(r'(\w+)="((?:[^"\\]|\\.)*)"')


def routes(document: Schema) -> Node:
    """Return a tree of all operations with their parameters, bodies, statuses and problem codes, plus the shared problem schema."""
    found = {"problem": _output(document, [document["components"]["schemas"]["ProblemView"]])}
    for path, methods in document["paths"].items():
        for method, operation in methods.items():
            found[f"{method.upper()} {path}"] = _operation(document, operation)
    return Node(found)


def new_successes(old: Node, new: Node, brought_by: Mapping[str, str]) -> Iterator[Break]:
    """Yield each status below 400 that an existing operation has gained, since a program may check for the exact status.

    `brought_by` names the input that alone brings a status. It excuses the status only if the old operation lacked that input.
    """
    for name, before in old.children.items():
        after = new.children.get(name, before)
        for status in after.children:
            if status.isdigit() and int(status) < 400 and status not in before.children:
                cause = brought_by.get(f"{name} {status}")
                if cause not in set(_inputs(after)) - set(_inputs(before)):
                    yield Break(f"http {name} {status}", "new success status")


def _inputs(node: Node) -> Iterator[str]:
    """Yield the name of each parameter and body field of an operation, in the form that a `Break` uses."""
    for name, child in node.children.items():
        if not name.isdigit():
            yield name
            yield from (f"{name} {inner}" for inner in _inputs(child))


def _operation(document: Schema, operation: Schema) -> Node:
    schemes = [" ".join(each) or "anonymous" for each in operation.get("security", [{}])]
    node = Node(
        accepts=None if "anonymous" in schemes else schemes, fixed={"operationId": operation["operationId"]}
    )
    for parameter in operation.get("parameters", []):
        child = node.children[f"{parameter['in']} {parameter['name']}"] = _input(
            document, [parameter["schema"]]
        )
        child.required = parameter.get("required", False)
    if body := operation.get("requestBody"):
        forms = {kind: _input(document, [each["schema"]]) for kind, each in body["content"].items()}
        node.children["body"] = Node(forms, required=body.get("required", False))
    for status, response in operation["responses"].items():
        children = {f"header {name}": Node() for name in response.get("headers", {})}
        for kind, content in response.get("content", {}).items():
            if kind == PROBLEM:
                children |= {code: Node() for code in content["examples"]}
            else:
                children[kind] = _output(document, [content["schema"]])
        node.children[status] = Node(children)
    return node


def _alternatives(document: Schema, schemas: list[Schema]) -> list[Schema]:
    """Return the schemas with `$ref`s resolved and unions flattened into their alternatives."""
    found = []
    for schema in schemas:
        if "$ref" in schema:
            found += _alternatives(
                document, [document["components"]["schemas"][schema["$ref"].split("/")[-1]]]
            )
        elif union := schema.get("anyOf") or schema.get("oneOf"):
            found += _alternatives(document, union)
        elif "const" in schema:
            found.append(schema | {"enum": [schema["const"]]})
        elif isinstance(schema.get("type"), list):
            found += [schema | {"type": kind} for kind in schema["type"]]
        else:
            found.append(schema)
    return found


def _words(schema: Schema) -> list[Any]:
    return list(schema.get("enum") or schema.get("x-extensible-enum") or [])


def _types(schema: Schema) -> list[str]:
    """Return the JSON types that the schema allows, or an empty list if it allows any type."""
    if "type" in schema:
        return [schema["type"]]
    names = {str: "string", int: "integer", bool: "boolean", type(None): "null"}
    return [names[type(word)] for word in _words(schema)]


def _members(options: list[Schema]) -> dict[str, list[Schema]]:
    members: dict[str, list[Schema]] = {}
    for option in options:
        inner = {f".{name}": each for name, each in option.get("properties", {}).items()}
        inner |= {f"[{at}]": each for at, each in enumerate(option.get("prefixItems", []))}
        inner |= {"[]": option.get("items"), "*": option.get("additionalProperties")}
        for name, each in inner.items():
            if isinstance(each, dict):
                members.setdefault(name, []).append(each)
    return members


def _is_required(name: str, options: list[Schema]) -> bool:
    return name.startswith(".") and all(
        name[1:] in option.get("required", []) for option in options if "properties" in option
    )


def _input(document: Schema, schemas: list[Schema]) -> Node:
    options = _alternatives(document, schemas)
    node = Node()
    if all(map(_types, options)):
        kinds = [
            [f"={word}" for word in option["enum"]] if "enum" in option else _types(option)
            for option in options
        ]
        node.accepts = sorted({kind for each in kinds for kind in each})
    for option in options:
        node.lower |= {name: option[name] for name in _LOWER if name in option}
        node.upper |= {name: option[name] for name in _UPPER if name in option}
        node.patterns += [option[name] for name in ("pattern", "format") if name in option]
    if schemas[0].get("default") is not None:
        node.fixed["default"] = json.dumps(schemas[0]["default"])
    for name, inner in _members(options).items():
        child = node.children[name] = _input(document, inner)
        child.required = _is_required(name, options)
    return node


def _output(document: Schema, schemas: list[Schema]) -> Node:
    options = _alternatives(document, schemas)
    node = Node({f"={word}": Node() for option in options for word in _words(option)})
    if all(map(_types, options)):
        node.gives = sorted({kind for option in options for kind in _types(option)})
    if formats := [option["format"] for option in options if "format" in option]:
        node.fixed["format"] = formats[0]
    for name, inner in _members(options).items():
        child = node.children[name] = _output(document, inner)
        child.always = _is_required(name, options)
    return node


def metrics(text: str) -> Node:
    """Return a tree of the metrics in Prometheus text output, with their types, labels and histogram bucket bounds."""
    found: dict[str, Node] = {}
    family = Node()
    for line in text.splitlines():
        if line.startswith("# TYPE "):
            name, kind = line.split()[2:]
            family = found.setdefault(name, Node(fixed={"type": kind}))
        elif series := _SERIES.fullmatch(line):
            labels = family.children.setdefault(series[1], Node()).children
            for name, value in _LABEL.findall(series[2] or ""):
                labels[f"le={value}" if name == "le" else name] = Node()
    return Node(found)


def events(samples: dict[str, list[Any]]) -> Node:
    """Return a tree of the fields in the sample CloudEvents, by event type and audience."""
    found: dict[str, list[Any]] = {}
    for audience, each in samples.items():
        for event in each:
            found.setdefault(f"{event['type']} ({audience})", []).append(event)
    return Node({name: shape(each) for name, each in found.items()})
