"""Reads limits and rules that the API replaces as a whole, and writes them back with a change.

They stay JSON objects throughout. The client's types would drop the fields that a later release has added, and so erase them.
"""

from collections.abc import Callable, Mapping
from typing import Any
lazy from urllib.parse import quote

from deskraft.client.admin.admin_spaces import SpaceChange
lazy from deskraft.client._async_client import Client

Json = dict[str, Any]


def with_limits(entries: list[Json], key: str, name: str, changes: Mapping[str, object]) -> list[Json]:
    """Return the request's list that changes the limits of `name`, or removes them if there are no changes.

    An entry keeps its position and a new one comes last, because an earlier group goes over a later one.
    """
    by_name: dict[str, dict[str, Any]] = {entry[key]: entry | {"policy": {}} for entry in entries}
    if changes:
        by_name[name] = by_name.get(name, {key: name}) | {"policy": dict(changes)}
    else:
        by_name.pop(name, None)
    return [without_unset(entry) for entry in by_name.values()]


def without_unset(fields: Json, *off_if_empty: str) -> Json:
    """Omit the nulls, which a request does not accept, and the named fields where they are 0 or false."""
    return {
        name: value
        for name, value in fields.items()
        if value is not None and (value or name not in off_if_empty)
    }


async def revise_list(
    client: Client, space_id: str, name: str, change: Callable[[list[Json]], list[Json]]
) -> SpaceChange:
    """Replace a space's list `name` with the result of `change`, unless the space has changed meanwhile."""
    return await revise_space(client, space_id, lambda space: {name: change(space.get(name, []))})


async def revise_space(client: Client, space_id: str, body_of: Callable[[Json], Json]) -> SpaceChange:
    """Send the change that `body_of` makes from the stored space, unless the space has changed meanwhile."""
    path = f"/api/v1/admin/spaces/{quote(space_id, safe='')}"
    space = (await client.send("GET", path, None, Json))["space"]
    return await client.send("PATCH", path, body_of(space), SpaceChange, if_match=space["revision"])
