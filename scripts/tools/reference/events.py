"""The page with a sample of every event, encoded as consumers receive it."""

from __future__ import annotations

import json
from collections.abc import Iterator
from typing import Any

from scripts.tools.members.every_event import EVERY_EVENT
from scripts.tools.reference.source import docstring, find

POSITION = (7, 2)


def _sample(story: Any, view: Any) -> str:
    event = find("cloud_event")("demo", POSITION, story, view)
    return f"```json\n{json.dumps(event, indent=2, ensure_ascii=False)}\n```"


def _readers(story: Any) -> str:
    if story.public is not None and story.public.type == story.type:
        return "all users" + (", `by_user_id` to administrators only" if "by_user_id" in story.data else "")
    readers = (
        "administrators" + ", staff of the space" * bool(story.desks) + " and the user" * bool(story.users)
    )
    return readers + ("; others see only the public part" if story.public is not None else "")


def events() -> Iterator[str]:
    """events.md"""
    yield "# Event types"
    yield "A sample of every kind of event. [Events](../../integrating/events.md) explains how to receive them."
    for event in EVERY_EVENT:
        story = find("story_of")(event)
        yield f"## `{story.type}`"
        yield docstring(type(event)).partition("\n\n")[0]  # the rest is about the stored record
        yield f"Visible to {_readers(story)}."
        yield _sample(story, story)
        if story.public is not None and story.public.type != story.type:
            yield f"<details><summary>as others see it: <code>{story.public.type}</code></summary>"
            yield _sample(story, story.public)
            yield "</details>"
