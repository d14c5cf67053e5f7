"""Generates the HTTP API reference pages: endpoints, JSON types and error codes."""

import json
from collections.abc import Callable, Iterator
from functools import cache
from typing import Any, get_args

from scripts.tools.reference.source import find, link, quoted, table

Schema = dict[str, Any]
BOUNDS = {
    "minimum": "≥ {}",
    "maximum": "≤ {}",
    "minLength": "≥ {} characters",
    "maxLength": "≤ {} characters",
    "minItems": "≥ {} items",
    "maxItems": "≤ {} items",
    "format": "{}",
}


@cache
def _document() -> Schema:
    document: Schema = find("document")(find("API_ROUTES"), "demo")
    return document


def _type(schema: Schema, named: Callable[[str], str] = "`{}`".format) -> str:
    """Describe a JSON Schema in a few words. `named` formats the name of a referenced type."""
    if "$ref" in schema:
        return named(schema["$ref"].rpartition("/")[2])
    if "anyOf" in schema:
        return " or ".join(_type(option, named) for option in schema["anyOf"])
    if "enum" in schema:
        return quoted(json.dumps(value) for value in schema["enum"])
    if "x-extensible-enum" in schema:
        return quoted(json.dumps(value) for value in schema["x-extensible-enum"]) + ", or a later addition"
    kind = schema.get("type", "any")
    if isinstance(schema.get("items"), dict):
        kind = f"array of {_type(schema['items'], named)}"
    bounds = [text.format(schema[key]) for key, text in BOUNDS.items() if key in schema]
    return f"{kind} ({', '.join(bounds)})" if bounds else str(kind)


def _area(path: str) -> str:
    """Return the section title for an endpoint: the first path segment after /api/v1, or the first two under `admin`."""
    if not path.startswith("/api/v1/"):
        return "Outside /api/v1"
    words = path.split("/")[3:]
    return "/".join(words[: 2 if words[0] == "admin" else 1])


def _codes(call: Any) -> list[str]:
    return [code for _, codes in sorted(find("problems_of")(call).items()) for code in codes]


def _endpoint(call: Any) -> Iterator[str]:
    operation = _document()["paths"][call.path][call.method.lower()]
    yield f"### {call.method} {call.path}"
    explanation, _, access = operation["description"].rpartition("Access: ")
    yield f"**{operation['summary']}.** {explanation}".strip()
    facts = {"Access": access.removesuffix(".")}
    for media_type, content in operation.get("requestBody", {}).get("content", {}).items():
        facts["Body"] = _type(content["schema"])
        facts["Body"] += "" if call.needs_body else ", optional"
        facts["Body"] += " as a form" * media_type.endswith("urlencoded")
        if example := content.get("example"):
            facts["Example"] = f"`{json.dumps(example, ensure_ascii=False)}`"
    responses = []
    for status in call.answers:
        contents = operation["responses"][str(status)].get("content", {})
        bodies = [
            _type(content["schema"]) if "$ref" in content["schema"] else f"`{media_type}`"
            for media_type, content in contents.items()
        ]
        responses.append(f"{status} {' or '.join(bodies)}".strip())
    facts["Response"] = "; ".join(responses)
    supported = {"Idempotency-Key": call.takes_key, "If-Match": call.matched, "If-None-Match": call.tagged}
    facts["Headers"] = quoted(name for name, used in supported.items() if used)
    facts["Errors"] = quoted(code for code in _codes(call) if code in call.problems)
    yield "\n".join(f"- {name}: {text}" for name, text in facts.items() if text)
    if call.query:
        rows = [
            (f"`{each.name}`" + ", required" * each.required, _type(each.schema), each.description)
            for each in call.query
        ]
        yield table(("Parameter", "Type", "Meaning"), rows)


def endpoints() -> Iterator[str]:
    """Yield the Markdown blocks of api.md, the endpoint reference."""
    areas: dict[str, list[Any]] = {}
    for call in sorted(find("API_ROUTES"), key=lambda call: (_area(call.path), call.path, call.method)):
        areas.setdefault(_area(call.path), []).append(call)
    yield "# API reference"
    yield (
        "Every endpoint, with the [errors](errors.md) that are specific to it. The [API guide](../../integrating/api.md) has the rules "
        "that all endpoints share. For the fields of a type such as `BookBody`, open `/docs` or `/openapi.json` on any node, "
        "or [generate the list of types](../../README.md#reference)."
    )
    yield " · ".join(link(area) for area in areas)
    for area, calls in areas.items():
        yield f"## {area}"
        for call in calls:
            yield from _endpoint(call)


def types() -> Iterator[str]:
    """Yield the Markdown blocks of types.md, the reference of JSON body types."""
    yield "# API types"
    yield "The JSON bodies of the [API](../../docs/reference/generated/api.md). A field with a default may be omitted."
    for name, schema in sorted(_document()["components"]["schemas"].items()):
        yield f"## {name}"
        yield "\n".join(line.strip() for line in schema.get("description", "").splitlines())
        rows = []
        for field, each in schema.get("properties", {}).items():
            default = f"`{json.dumps(each['default'])}`" if "default" in each else "omitted"
            required = field in schema.get("required", ())
            rows.append(
                (f"`{field}`", _type(each, link), "" if required else default, each.get("description", ""))
            )
        if rows:
            yield table(("Field", "Type", "Default", "Meaning"), rows)


def errors() -> Iterator[str]:
    """Yield the Markdown blocks of errors.md, the table of error codes."""
    cached = set(get_args(find("Code"))) - {"key-reused"} - find("NOT_REMEMBERED")
    yield "# Error codes"
    yield (
        "The `type` of an [error](../../integrating/api.md#errors) is `urn:deskraft:problem:` and one of these codes. "
        "*Retry* marks responses with `Retry-After`. *Cached* marks refusals that are stored under the `Idempotency-Key` "
        "when the log decided them; what a node refuses before it proposes a command is never cached."
    )
    rows = [
        (
            f"`{code}`",
            kind.status,
            "yes" * kind.retry,
            "yes" * (code in cached),
            f"{kind.title}. {kind.detail}",
        )
        for code, kind in sorted(find("KINDS").items(), key=lambda item: (item[1].status, item[0]))
    ]
    yield table(("Code", "Status", "Retry", "Cached", "Meaning"), rows)
