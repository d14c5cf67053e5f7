"""Custom mail templates: the allowed placeholders and their substitution.

A name in braces is replaced once, by plain text: whatever a seat is called, it can bring neither another name in braces nor HTML.
"""

from __future__ import annotations

import re
from collections.abc import Mapping

NAMES = ("seat", "space", "when", "reason", "usual")
"""`usual` is the sentence that the mail would have begun with."""

_NAME = re.compile(r"\{(\w*)\}")


def validate_template(template: str) -> str | None:
    """Why a template cannot be used, or None."""
    unknown = [name for name in _NAME.findall(template) if name not in NAMES]
    if unknown:
        return f"{{{unknown[0]}}} is not one of " + ", ".join(f"{{{name}}}" for name in NAMES)
    if "{" in (left := _NAME.sub("", template)) or "}" in left:
        return "has a brace that is not part of " + ", ".join(f"{{{name}}}" for name in NAMES)
    return None


def filled(template: str, values: Mapping[str, str]) -> str:
    """The text. A name without a value is left out."""
    return " ".join(_NAME.sub(lambda found: values.get(found[1], ""), template).split())
