"""Administration of user groups, available as `Client.groups` on both clients.

    await client.groups.create("founders", "Founders")
    await client.groups.change("founders", add=[await client.people.find("ada")])

To reserve a zone for a group, use `Client.premises.revise(…, zone_rules=…)`. For non-administrators every method raises Refused
"forbidden".
"""

from collections.abc import Callable, Sequence
from urllib.parse import quote

from deskraft.client._blocking import Blocking, Section, call
from deskraft.client.models import Group, Members, PolicyWarning
from deskraft.wire.groups import GroupsView

_ALL = "/api/v1/admin/groups"


class Groups(Section):
    """The asynchronous API for user groups. Methods raise Refused with status 404 for an unknown group."""

    async def all(self) -> list[Group]:
        """Return all groups, oldest first."""
        return (await self._client.send("GET", _ALL, None, GroupsView)).items

    async def get(self, group_id: str) -> Members:
        """Return a group and its members."""
        return await self._client.send("GET", _path(group_id), None, Members)

    async def create(self, group_id: str, name: str, *, key: str | None = None) -> Group:
        """Create a group. Raises Refused: "group-exists", "too-many-groups"."""
        return await self._client.send("POST", _ALL, {"id": group_id, "name": name}, Group, key=key)

    async def rename(self, group_id: str, name: str, *, key: str | None = None) -> None:
        """Rename a group. Its id does not change. Raises Refused: "group-exists"."""
        await self._client.send_no_content("PATCH", _path(group_id), {"name": name}, key=key)

    async def remove(self, group_id: str, *, key: str | None = None) -> None:
        """Remove a group. Raises Refused: "group-in-use" while it has limits or a reserved zone."""
        await self._client.send_no_content("DELETE", _path(group_id), None, key=key)

    async def change(
        self,
        group_id: str,
        *,
        add: Sequence[str] = (),
        remove: Sequence[str] = (),
        key: str | None = None,
        on_warning: Callable[[PolicyWarning], object] | None = None,
    ) -> None:
        """Add and remove users by their ids, atomically.

        `on_warning` is called for each user who now books without passes. Raises Refused: "user-not-found", "too-many-groups",
        "group-full".
        """
        body = {"add": list(add), "remove": list(remove)}
        await self._client.send_for_warnings("POST", _path(group_id) + "/members", body, on_warning, key=key)


class BlockingGroups(Blocking):
    """The blocking version of `Groups`."""

    all = call(Groups.all)
    get = call(Groups.get)
    create = call(Groups.create)
    rename = call(Groups.rename)
    remove = call(Groups.remove)
    change = call(Groups.change)


def _path(group_id: str) -> str:
    return f"{_ALL}/{quote(group_id, safe='')}"
