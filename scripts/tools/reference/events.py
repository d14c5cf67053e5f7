"""Generates the event reference: a sample of every event type, encoded as consumers receive it."""

import json
from collections.abc import Iterator
from typing import Any

from scripts.tools.members.every_event import EVERY_EVENT
from scripts.tools.reference.source import docstring, find

POSITION = (7, 2)


def _sample(public_event: Any, view: Any) -> str:
    event = find("cloud_event")("demo", POSITION, public_event, view)
    return f"```json\n{json.dumps(event, indent=2, ensure_ascii=False)}\n```"


def _readers(public_event: Any) -> str:
    if public_event.public is not None and public_event.public.type == public_event.type:
        return "all users" + (
            ", `by_user_id` to administrators only" if "by_user_id" in public_event.data else ""
        )
    readers = (
        "administrators"
        + ", staff of the space" * bool(public_event.desks)
        + ", logged-in staff" * bool(public_event.for_all_staff)
        + " and the user" * bool(public_event.users)
    )
    return readers + ("; others see only the public part" if public_event.public is not None else "")


def events() -> Iterator[str]:
    """Yield the Markdown blocks of events.md, the event reference."""
    yield "# Event types"
    yield "A sample of every kind of event. [Events](../../integrating/events.md) explains how to receive them."
    for event in EVERY_EVENT:
        public_event = find("to_public_event")(event)
        yield f"## `{public_event.type}`"
        # Only the first paragraph is public; the rest describes the stored record.
        yield docstring(type(event)).partition("\n\n")[0]
        yield f"Visible to {_readers(public_event)}."
        yield _sample(public_event, public_event)
        if public_event.public is not None and public_event.public.type != public_event.type:
            yield f"<details><summary>as others see it: <code>{public_event.public.type}</code></summary>"
            yield _sample(public_event, public_event.public)
            yield "</details>"
