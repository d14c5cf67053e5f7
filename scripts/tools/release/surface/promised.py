"""Reduces a recorded public interface to the part that the release's user documents promise.

The generated reference shows every route, flag, metric and event, so only deprecated routes and
undocumented Python names drop out.
"""

import re

from msgspec.structs import replace

from scripts.tools.release.surface.library import Library
from scripts.tools.release.surface.recording import Surface


def promised(surface: Surface, manual: str) -> Surface:
    """Return `surface` without the names that `manual` does not show, and without deprecated routes."""
    paths = {
        path: {method: operation for method, operation in methods.items() if not operation.get("deprecated")}
        for path, methods in surface.openapi["paths"].items()
    }
    return replace(
        surface,
        openapi=surface.openapi | {"paths": paths},
        library=_documented(surface.library, manual),
    )


def _documented(library: Library, manual: str) -> Library:
    words = set(re.findall(r"\w+", manual))
    modules = {
        module: {name: member for name, member in members.items() if name in words}
        for module, members in library.modules.items()
        if module.startswith("deskraft")
        and re.search(rf"(?<![\w.]){re.escape(module)}( import |\.\w+`|`)", manual)
    }
    classes = {}
    for class_name, recorded in library.classes.items():
        members = {
            name: member
            for name, member in recorded.members.items()
            if name in words or name.startswith("__")
        }
        classes[class_name] = replace(recorded, members=members)
    return Library(modules, classes)
