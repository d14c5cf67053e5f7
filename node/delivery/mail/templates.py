"""Custom email templates: the allowed placeholders and their substitution.

Each placeholder is replaced once, with plain text, so a seat's name cannot inject another placeholder or HTML.
"""

import re
from collections.abc import Mapping

NAMES = ("seat", "space", "when", "reason", "usual")
"""The allowed placeholders. `usual` stands for the default subject or opening sentence."""

_NAME = re.compile(r"\{(\w*)\}")


def validate_template(template: str) -> str | None:
    """Return an error message if the template is invalid, or None if it is valid."""
    unknown = [name for name in _NAME.findall(template) if name not in NAMES]
    if unknown:
        return f"{{{unknown[0]}}} is not one of " + ", ".join(f"{{{name}}}" for name in NAMES)
    if "{" in (remainder := _NAME.sub("", template)) or "}" in remainder:
        return "has a brace that is not part of " + ", ".join(f"{{{name}}}" for name in NAMES)
    return None


def filled(template: str, values: Mapping[str, str]) -> str:
    """Fill in the template's placeholders. A placeholder without a value is removed."""
    return " ".join(_NAME.sub(lambda found: values.get(found[1], ""), template).split())


def filled_lines(template: str, values: Mapping[str, str]) -> str:
    """Fill in a template like `filled`, and keep its line breaks."""
    return "\n".join(filled(line, values) for line in template.splitlines()).strip()
