"""Fixed desks (seats assigned to one user), available as `Client.assignments` on both clients.

    desk = await client.assignments.assign("hq", "A1", await client.people.find("ada"), "2026-12-01")
    await client.assignments.release("hq", desk.id, "2026-12-14", "2026-12-18")

Dates are local to the space, and both ends of a range are included.
"""

from collections.abc import Sequence
from urllib.parse import quote, urlencode

from deskraft.client._blocking import Blocking, Section, call
from deskraft.client.admin.admin_spaces import NOTHING_AGREED, Agreed
from deskraft.wire.assignments import AssignmentsView, AssignmentView

Assignment = AssignmentView


class Assignments(Section):
    """The asynchronous API for fixed desks. Methods raise Refused "assignment-not-found" if the assignment is missing or hidden
    from the caller.
    """

    async def assign(
        self,
        space_id: str,
        seat_id: str,
        user_id: str,
        first: str,
        until: str | None = None,
        *,
        weekdays: Sequence[str] = (),
        agreed: Agreed = NOTHING_AGREED,
        reason: str = "",
        key: str | None = None,
    ) -> Assignment:
        """Assign a fixed desk to a user; for staff. `weekdays` are "mon" to "sun", by default all.

        Raises Refused: "seat-assigned"; "affected-changed" if bookings conflict. These are listed in `problem.affected`; pass
        its token in `agreed` to confirm.
        """
        body = {
            "seat_id": seat_id, "user_id": user_id, "from": first, "until": until, "weekdays": list(weekdays) or None,
            "affected_token": agreed.token, "if_affected": agreed.if_affected, "reason": reason,
        }  # fmt: skip
        return await self._client.send("POST", _path(space_id), body, Assignment, key=key)

    async def of_space(self, space_id: str, *, past: bool = False) -> list[Assignment]:
        """Return a space's fixed desks: all of them for its staff, otherwise the caller's own. `past` lists the ended ones instead."""
        path = _path(space_id) + ("?when=past" if past else "")
        return (await self._client.send("GET", path, None, AssignmentsView)).items

    async def mine(self, *, user_id: str | None = None, past: bool = False) -> list[Assignment]:
        """Return the fixed desks, in all spaces, of the caller or of a user whom the caller acts for. `past` lists the ended ones instead."""
        query = urlencode(
            {"when": "past" if past else "upcoming"} | ({"user_id": user_id} if user_id else {})
        )
        return (await self._client.send("GET", f"/api/v1/assignments?{query}", None, AssignmentsView)).items

    async def get(self, space_id: str, assignment_id: str) -> Assignment:
        """Return a fixed desk assignment, including its released days."""
        return await self._client.send("GET", _path(space_id, assignment_id), None, Assignment)

    async def end(self, space_id: str, assignment_id: str, *, key: str | None = None) -> None:
        """End a fixed desk assignment immediately; for staff."""
        await self._client.send_no_content("DELETE", _path(space_id, assignment_id), None, key=key)

    async def shorten(
        self, space_id: str, assignment_id: str, until: str, *, key: str | None = None
    ) -> Assignment:
        """Move the last date of a fixed desk assignment earlier; for staff."""
        path = _path(space_id, assignment_id)
        return await self._client.send("PATCH", path, {"until": until}, Assignment, key=key)

    async def release(
        self,
        space_id: str,
        assignment_id: str,
        first: str,
        last: str | None = None,
        *,
        key: str | None = None,
    ) -> Assignment:
        """Release days of a fixed desk: the waitlist gets them first, and then any user can book them."""
        path = _path(space_id, assignment_id, "release")
        return await self._client.send("POST", path, {"first": first, "last": last}, Assignment, key=key)

    async def reclaim(
        self,
        space_id: str,
        assignment_id: str,
        first: str,
        last: str | None = None,
        *,
        key: str | None = None,
    ) -> Assignment:
        """Reclaim released days of a fixed desk atomically. Raises Refused: "day-booked"."""
        path = _path(space_id, assignment_id, "reclaim")
        return await self._client.send("POST", path, {"first": first, "last": last}, Assignment, key=key)


class BlockingAssignments(Blocking):
    """The blocking version of `Assignments`."""

    assign = call(Assignments.assign)
    of_space = call(Assignments.of_space)
    mine = call(Assignments.mine)
    get = call(Assignments.get)
    end = call(Assignments.end)
    shorten = call(Assignments.shorten)
    release = call(Assignments.release)
    reclaim = call(Assignments.reclaim)


def _path(space_id: str, *more: str) -> str:
    return "/".join(
        quote(segment, safe="") for segment in ("", "api", "v1", "spaces", space_id, "assignments", *more)
    )
