"""Administration of spaces and seats, available as `Client.premises` on both clients.

    premises = client.premises
    preview = await premises.set_days("hq", "2026-12-31", reason="New Year", dry_run=True)
    await premises.set_days("hq", "2026-12-31", reason="New Year", agreed=Agreed(preview.token, "cancel"))

A change that affects accepted bookings, ends fixed desks or changes a seat's zone rules raises Refused with
code "affected-changed", and lists them in `problem.affected`. Pass that list's token in `agreed` to confirm
the change; it is applied only if the list is still the same.
"""

import re
from base64 import b64encode
from collections.abc import Mapping, Sequence
from typing import Any, Literal
lazy from urllib.parse import quote

from msgspec import Struct
from msgspec.structs import asdict

from deskraft.client._blocking import Blocking, Section, call
from deskraft.client.admin.table_files import READING_SECONDS, ReadOptions, table_body
from deskraft.client.models import (
    DayPart,
    GroupPolicy,
    Hours,
    Outage,
    Override,
    Policy,
    Question,
    SeatField,
    ZoneRules,
)
from deskraft.wire import spaces

_PART_BYTES = 192 * 1024  # The most image data sent in one request.
_MAX_PARTS = 32
_ALL = "/api/v1/admin/spaces"

ManagedSpace = spaces.ManagedSpaceView
Setup = spaces.SetupView
SpaceChange = spaces.SpaceChangeView
# The value of a seat's custom field; the type depends on the field's kind.
FieldValue = bool | int | str | None


class Agreed(Struct, frozen=True):
    """Whether to keep or cancel the bookings that a change affects. `token` is `problem.affected.token` of the refusal
    "affected-changed".
    """

    token: str = ""
    if_affected: Literal["keep", "cancel"] = "keep"


NOTHING_AGREED = Agreed()


def policy_body(policy: Override | Policy) -> dict[str, object]:
    """Convert a group's or user's limits to their request body.

    A `Policy` sets only its limits that are on.
    """
    if isinstance(policy, Override):
        return asdict(policy)
    return {name: value or None for name, value in asdict(policy).items()}


class Premises(Section):
    """The asynchronous API for managing spaces and seats. `if_match` makes a change conditional on the space's current revision."""

    async def spaces(self) -> list[ManagedSpace]:
        """Return all spaces, including retired ones."""
        return (await self._client.send("GET", _ALL, None, spaces.ManagedSpacesView)).items

    async def space(self, space_id: str) -> ManagedSpace:
        """Return a space's settings. Raises Refused with status 404 if the space does not exist."""
        return await self._client.send("GET", _path(space_id), None, ManagedSpace)

    async def create(
        self,
        space_id: str | None = None,
        *,
        name: str,
        timezone: str,
        opens: str,
        closes: str,
        slot_minutes: int,
        seats: Sequence[str],
        address: str | None = None,
        contact: str | None = None,
        key: str | None = None,
    ) -> SpaceChange:
        """Create a space with the same opening hours on every day of the week.

        `seats` are seat ids, or names in any alphabet from which ids are derived. Without `space_id`, the space's id is derived
        from `name`. Raises Refused: "space-exists", or a code for an invalid value.
        """
        body = {
            **_given(id=space_id, address=address, contact=contact), "name": name, "timezone": timezone,
            "opens": opens, "closes": closes, "slot_minutes": slot_minutes, "seats": [_seat_body(seat) for seat in seats],
        }  # fmt: skip
        return await self._client.send("POST", _ALL, body, SpaceChange, key=key)

    async def revise(
        self,
        space_id: str,
        *,
        name: str | None = None,
        address: str | None = None,
        contact: str | None = None,
        timezone: str | None = None,
        slot_minutes: int | None = None,
        hours: Mapping[str, Hours | None] | None = None,
        policy: Mapping[str, int | bool] | None = None,
        zone_rules: Sequence[ZoneRules] | None = None,
        group_policies: Sequence[GroupPolicy] | None = None,
        day_parts: Sequence[DayPart] | None = None,
        seat_fields: Sequence[SeatField] | None = None,
        questions: Sequence[Question] | None = None,
        anonymous: bool | None = None,
        keep_history_months: int | None = None,
        room_policy: Mapping[str, int | bool] | None = None,
        room_gap_minutes: int | None = None,
        retired: bool | None = None,
        reason: str = "",
        agreed: Agreed = NOTHING_AGREED,
        dry_run: bool = False,
        if_match: str = "",
        key: str | None = None,
    ) -> SpaceChange:
        """Change a space; omitted arguments stay as they are. `hours` maps weekdays ("mon" …) to hours, or to
        None for closed. `policy` maps fields to limits; 0 or False removes one. `zone_rules`,
        `group_policies`, `day_parts`, `seat_fields` and `questions` replace the whole list. Raises Refused:
        "unknown-group".
        """
        body = _given(
            name=name, timezone=timezone, slot_minutes=slot_minutes, hours=hours, policy=policy, retired=retired,
            day_parts=day_parts, anonymous=anonymous, keep_history_months=keep_history_months, room_policy=room_policy,
            room_gap_minutes=room_gap_minutes, address=address, contact=contact, questions=questions,
        )  # fmt: skip
        if zone_rules is not None:
            body["zone_rules"] = [
                {"zone": rule.zone, "groups": [group.id for group in rule.groups], "release_minutes": rule.release_minutes, "hidden": rule.hidden}
                | ({"approval_minutes": rule.approval_minutes} if rule.approval_minutes else {})
                | ({"passes_required": True} if rule.passes_required else {})
                for rule in zone_rules
            ]  # fmt: skip
        if group_policies is not None:
            body["group_policies"] = [
                {"group": group_policy.group.id, "policy": policy_body(group_policy.policy)}
                for group_policy in group_policies
            ]
        if seat_fields is not None:
            body["seat_fields"] = [
                {"id": field.id, "name": field.name, "kind": field.kind, "unit": field.unit or "", "options": field.options}
                for field in seat_fields
            ]  # fmt: skip
        return await self._change("PATCH", _path(space_id), body, reason, agreed, dry_run, if_match, key)

    async def set_days(
        self,
        space_id: str,
        first: str,
        last: str | None = None,
        *,
        hours: Hours | None = None,
        usual: bool = False,
        holiday: bool = False,
        open_closed: bool = False,
        reason: str = "",
        agreed: Agreed = NOTHING_AGREED,
        dry_run: bool = False,
        if_match: str = "",
        key: str | None = None,
    ) -> SpaceChange:
        """Close a space on the local dates `first` to `last`, or set other `hours` for them. `usual` restores
        the weekly hours.

        Other hours skip the closed days of a range, and `usual` keeps its holidays, unless `open_closed` is
        set. `holiday` marks the closed dates as holidays.
        """
        body = _given(first=first, last=last, holiday=holiday or None, open_closed=open_closed or None)
        if hours is not None:
            body |= {"opens": hours.opens, "closes": hours.closes}
        if usual:
            body["usual"] = True
        return await self._change(
            "POST", _path(space_id) + "/days", body, reason, agreed, dry_run, if_match, key
        )

    async def close_days(
        self,
        space_id: str,
        *,
        csv: str | bytes | None = None,
        country: str | None = None,
        year: int | None = None,
        region: str = "",
        language: str = "en",
        open_closed: bool = False,
        reason: str = "",
        agreed: Agreed = NOTHING_AGREED,
        dry_run: bool = False,
        if_match: str = "",
        key: str | None = None,
        options: ReadOptions | None = None,
    ) -> SpaceChange:
        """Close a space on the dates listed in a table (text, or the bytes of a CSV or .xlsx file), or on a country's upcoming
        public holidays. Raises Refused: "import-refused" with `problem.lines`.
        """
        body = _given(country=country, year=year, open_closed=open_closed or None)
        body |= {} if csv is None else table_body(csv, options)
        if country is not None:
            body |= {"region": region, "language": language}
        path = _path(space_id) + "/closures"
        return await self._change("POST", path, body, reason, agreed, dry_run, if_match, key)

    async def add_seat(
        self,
        space_id: str,
        seat_id: str,
        *,
        label: str | None = None,
        zone: str = "",
        attributes: Sequence[str] = (),
        fields: Mapping[str, FieldValue] | None = None,
        place: tuple[int, int] | None = None,
        floor: str | None = None,
        turn: int | None = None,
        size: tuple[int, int] | None = None,
        offset: tuple[int, int] | None = None,
        kind: str | None = None,
        capacity: int | None = None,
        key: str | None = None,
    ) -> SpaceChange:
        """Add a seat. `turn` is its clockwise rotation on the floor plan, in degrees. `size` and `offset` (from `place`) are in
        hundredths of a plan unit. Without `label`, `seat_id` may be a name in any alphabet. The `kind` "room" needs a
        `capacity`.

        Raises Refused: "seat-exists", "too-many-seats".
        """
        body = {
            **(_seat_body(seat_id) if label is None else {"id": seat_id}),
            "zone": zone,
            "attributes": list(attributes),
            **_given(label=label, fields=fields, floor=floor, turn=turn),
        }
        body |= _geometry(place, size, offset) | _given(kind=kind, capacity=capacity)
        return await self._client.send("POST", _path(space_id) + "/seats", body, SpaceChange, key=key)

    async def revise_seat(
        self,
        space_id: str,
        seat_id: str,
        *,
        label: str | None = None,
        zone: str | None = None,
        attributes: Sequence[str] | None = None,
        fields: Mapping[str, FieldValue] | None = None,
        place: tuple[int, int] | None = None,
        floor: str | None = None,
        turn: int | None = None,
        size: tuple[int, int] | None = None,
        offset: tuple[int, int] | None = None,
        kind: str | None = None,
        capacity: int | None = None,
        retired: bool | None = None,
        outages: Sequence[Outage] | None = None,
        reason: str = "",
        agreed: Agreed = NOTHING_AGREED,
        dry_run: bool = False,
        if_match: str = "",
        key: str | None = None,
    ) -> SpaceChange:
        """Change a seat; omitted arguments stay as they are. `outages` replaces the list of times when it is out of service. In
        `fields`, None removes a value.
        """
        body = _given(
            label=label,
            zone=zone,
            attributes=attributes,
            fields=fields,
            floor=floor,
            turn=turn,
            retired=retired,
        )
        body |= _geometry(place, size, offset) | _given(kind=kind, capacity=capacity)
        if outages is not None:
            body["outages"] = [
                {"starts_at": outage.starts_at.isoformat(), "ends_at": outage.ends_at.isoformat(), "reason": outage.reason or ""}
                for outage in outages
            ]  # fmt: skip
        path = f"{_path(space_id)}/seats/{quote(seat_id, safe='')}"
        return await self._change("PATCH", path, body, reason, agreed, dry_run, if_match, key)

    async def change_seats(
        self,
        space_id: str,
        *,
        add: Sequence[Mapping[str, Any]] = (),
        change: Sequence[Mapping[str, Any]] = (),
        delete: Sequence[str] = (),
        rules_of: str | None = None,
        reason: str = "",
        agreed: Agreed = NOTHING_AGREED,
        dry_run: bool = False,
        if_match: str = "",
        key: str | None = None,
    ) -> SpaceChange:
        """Add, change and delete seats atomically: `add=[{"label": "Booth"}]`, `change=[{"id": "A1", "retired": True}]`.

        If zones with different rules get one new name, `rules_of` is the zone whose rules it gets.
        Raises Refused: "seat-exists", "too-many-seats", "in-use".
        """
        body = _given(
            add=[*map(dict, add)] or None,
            change=[*map(dict, change)] or None,
            delete=[*delete] or None,
            rules_of=rules_of,
        )
        path = _path(space_id) + "/seat-changes"
        return await self._change("POST", path, body, reason, agreed, dry_run, if_match, key)

    async def delete_seat(
        self, space_id: str, seat_id: str, *, if_match: str = "", key: str | None = None
    ) -> SpaceChange:
        """Delete a seat that was never booked, given by id or name. Raises Refused: "in-use"."""
        path = f"{_path(space_id)}/seats/{quote(seat_id, safe='')}"
        return await self._client.send("DELETE", path, None, SpaceChange, if_match=if_match, key=key)

    async def delete(self, space_id: str, *, if_match: str = "", key: str | None = None) -> SpaceChange:
        """Delete a space that was never booked. Raises Refused: "in-use"."""
        return await self._client.send(
            "DELETE", _path(space_id), None, SpaceChange, if_match=if_match, key=key
        )

    async def setup(self) -> Setup:
        """Return which setup steps the cluster has completed, such as inviting members and configuring mail and backups."""
        return await self._client.send("GET", "/api/v1/admin/setup", None, Setup)

    async def set_picture(
        self, space_id: str, picture: bytes, *, units: int, floor: str = "", key: str | None = None
    ) -> None:
        """Set a floor plan's background image: a PNG, JPEG or WebP of at most 4 MiB. `units` is its width in the plan's units.

        Raises Refused: "invalid-body", "too-many-pictures"; "not-yet" while the cluster is being upgraded. Raises ValueError
        for a file far above the limit.
        """
        body: dict[str, Any] = {"units": units}
        if len(picture) > _PART_BYTES * _MAX_PARTS:
            raise ValueError(f"the image has {len(picture)} bytes; the limit is 4 MiB")
        if len(picture) <= _PART_BYTES:
            body["content"] = b64encode(picture).decode()
        else:
            starts = range(0, len(picture), _PART_BYTES)
            body["parts"] = [
                await self.add_picture_part(picture[offset : offset + _PART_BYTES]) for offset in starts
            ]
        await self._client.send_no_content(
            "PUT", _path(space_id) + "/picture", body, query={"floor": floor}, key=key
        )

    async def add_picture_part(self, content: bytes, *, key: str | None = None) -> str:
        """Upload up to 192 KiB of an image and return the part's id. `set_picture` does this for a large image."""
        body = {"content": b64encode(content).decode()}
        return (
            await self._client.send(
                "POST", "/api/v1/admin/picture-parts", body, spaces.PicturePartView, key=key
            )
        ).id

    async def remove_picture(self, space_id: str, *, floor: str = "", key: str | None = None) -> None:
        """Remove a floor plan's background image, if it has one."""
        await self._client.send_no_content(
            "DELETE", _path(space_id) + "/picture", None, query={"floor": floor}, key=key
        )

    async def _change(
        self,
        method: Literal["POST", "PATCH"],
        path: str,
        body: dict[str, Any],
        reason: str,
        agreed: Agreed,
        dry_run: bool,
        if_match: str,
        key: str | None,
    ) -> SpaceChange:
        body |= {"reason": reason, "affected_token": agreed.token, "if_affected": agreed.if_affected}
        query = {"dry_run": "true"} if dry_run else None
        return await self._client.send(
            method,
            path,
            body,
            SpaceChange,
            query=query,
            if_match=if_match,
            key=key,
            outside_seconds=READING_SECONDS if "file" in body else 0.0,
        )


class BlockingPremises(Blocking):
    """The blocking version of `Premises`."""

    spaces = call(Premises.spaces)
    space = call(Premises.space)
    create = call(Premises.create)
    revise = call(Premises.revise)
    set_days = call(Premises.set_days)
    close_days = call(Premises.close_days)
    add_seat = call(Premises.add_seat)
    revise_seat = call(Premises.revise_seat)
    change_seats = call(Premises.change_seats)
    delete_seat = call(Premises.delete_seat)
    delete = call(Premises.delete)
    setup = call(Premises.setup)
    set_picture = call(Premises.set_picture)
    add_picture_part = call(Premises.add_picture_part)
    remove_picture = call(Premises.remove_picture)


def _path(space_id: str) -> str:
    return f"{_ALL}/{quote(space_id, safe='')}"


def _geometry(
    place: tuple[int, int] | None, size: tuple[int, int] | None, offset: tuple[int, int] | None
) -> dict[str, Any]:
    pairs = {("x", "y"): place, ("width", "height"): size, ("offset_x", "offset_y"): offset}
    return {
        name: value for names, pair in pairs.items() if pair for name, value in zip(names, pair, strict=True)
    }


def _seat_body(seat: str) -> dict[str, str]:
    """Send the string as the seat's id if it is a valid id, and otherwise as the label."""
    return {"id" if re.fullmatch("[A-Za-z0-9][A-Za-z0-9._-]{0,31}", seat) else "label": seat}


def _given(**fields: Any) -> dict[str, Any]:
    return {name: value for name, value in fields.items() if value is not None}
