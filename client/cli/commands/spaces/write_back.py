"""Reads limits and rules that the API replaces as a whole, and writes them back with a change.

They stay JSON objects throughout. The client's types would drop the fields that a later release has added, and so erase them.
"""

from __future__ import annotations

from collections.abc import Callable, Mapping
from typing import TYPE_CHECKING, Any
from urllib.parse import quote

import msgspec

from deskraft.client.admin.admin_spaces import SpaceChange
from deskraft.client.cli.commands.spaces.policy_options import NO_LIMITS

if TYPE_CHECKING:
    from deskraft.client._async_client import Client

Json = dict[str, Any]


def entry_named(entries: list[Json], key: str, name: str) -> Json:
    """Return the entry whose `key` is `name`, or a new one."""
    return next((entry for entry in entries if entry[key] == name), {key: name})


def with_limits(entries: list[Json], key: str, name: str, changes: Mapping[str, object]) -> list[Json]:
    """Return the policies with that of `name` changed, or removed if there are no changes.

    A policy keeps its position and a new one comes last, because the first group that matches a user applies.
    """
    by_name = {entry[key]: entry for entry in entries}
    if changes:
        entry = entry_named(entries, key, name)
        policy = entry.get("policy") or msgspec.to_builtins(NO_LIMITS)
        by_name[name] = entry | {"policy": policy | dict(changes)}
    else:
        by_name.pop(name, None)
    return list(by_name.values())


def without_unset(fields: Json, *off_if_empty: str) -> Json:
    """Omit the nulls, which a request does not accept, and the named fields where they are 0 or false."""
    return {
        name: value
        for name, value in fields.items()
        if value is not None and (value or name not in off_if_empty)
    }


def policy_entry_body(entry: Json) -> Json:
    """Convert a user's or group's entry with a `policy` to its form in a request."""
    return without_unset(entry) | {"policy": without_unset(entry["policy"], *NO_LIMITS.__struct_fields__)}


async def revise_list(
    client: Client, space_id: str, name: str, change: Callable[[list[Json]], list[Json]]
) -> SpaceChange:
    """Replace a space's list `name` with the result of `change`, unless the space has changed meanwhile."""
    path = f"/api/v1/admin/spaces/{quote(space_id, safe='')}"
    space = (await client.send("GET", path, None, Json))["space"]
    body = {name: change(space.get(name, []))}
    return await client.send("PATCH", path, body, SpaceChange, if_match=space["revision"])
