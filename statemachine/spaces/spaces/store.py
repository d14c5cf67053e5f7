"""Spaces and their seats, as administrators have set them. No rules here; when seats are taken is in `occupancy.py`."""

from __future__ import annotations

from collections.abc import Iterable

from deskraft.statemachine.spaces.kiosks.model import Kiosk
from deskraft.statemachine.spaces.pictures.model import FloorPicture, PicturePart
from deskraft.statemachine.spaces.spaces.model import SeatDetails, Space, SpaceRules, seat_name
from deskraft.statemachine.spaces.spaces.seat_index import SeatIndex
from deskraft.statemachine.store.last_changes import SPACES, LastChanges


class SpaceStore:
    """Spaces with their rules and what is known of their seats. `Tables` puts in what `Occupancy` has to know as well."""

    def __init__(self, changes: LastChanges) -> None:
        self._changes = changes
        self.by_id: dict[str, Space] = {}
        self.rules: dict[str, SpaceRules] = {}  # by space; only those that an administrator has changed
        self.seat_details: dict[str, SeatDetails] = {}  # by `seat_name`; the same
        self.kiosks: dict[str, dict[str, Kiosk]] = {}  # by space and id; no space has an empty one
        self.kiosks_by_hash: dict[bytes, Kiosk] = {}  # derived
        # By space and floor; no space has an empty one.
        self.pictures: dict[str, dict[str, FloorPicture]] = {}
        self.picture_parts: dict[str, PicturePart] = {}  # by id, oldest upload first
        # Derived: the spaces whose people sit in no other one meanwhile.
        self.exclusive: set[str] = set()
        self.rooms: dict[str, set[str]] = {}  # derived: seat ids by space; no space has an empty one
        self._labels: dict[str, tuple[Space, dict[str, str]]] = {}  # derived when asked for
        self._seat_indexes: dict[str, SeatIndex] = {}  # the same

    def put(self, space: Space) -> None:
        """Add a space, or replace the record under the same id."""
        self._changes.note(SPACES)
        self.by_id[space.id] = space
        self._seat_indexes.pop(space.id, None)

    def drop(self, space_id: str, seat_ids: Iterable[str]) -> None:
        """Remove a space with its rules, seats, kiosks and pictures."""
        self._changes.note(SPACES)
        for seat_id in seat_ids:
            self.seat_details.pop(seat_name(space_id, seat_id), None)
        for kiosk_id in list(self.kiosks.get(space_id, ())):
            self.drop_kiosk(space_id, kiosk_id)
        for floor in list(self.pictures.get(space_id, ())):
            self.drop_picture(space_id, floor)
        for by_space in (self.by_id, self.rules, self.rooms, self._labels, self._seat_indexes):
            by_space.pop(space_id, None)
        self.exclusive.discard(space_id)

    def drop_seat(self, space_id: str, seat_id: str) -> None:
        """Remove the details and the kiosks of a seat that its space no longer lists."""
        self.seat_details.pop(seat_name(space_id, seat_id), None)
        self._note_kind(space_id, seat_id, room=False)
        for kiosk in [each for each in self.kiosks.get(space_id, {}).values() if each.seat_id == seat_id]:
            self.drop_kiosk(space_id, kiosk.id)

    def seat_index(self, space: Space) -> SeatIndex:
        """The index over the listed seats of a space as it is now."""
        index = self._seat_indexes.get(space.id)
        if index is None:
            index = SeatIndex(self.details_of(space.id, seat.id) for seat in space.seats)
            self._seat_indexes[space.id] = index
        return index

    def labels_of(self, space: Space) -> dict[str, str]:
        """The labels of its listed seats, by id."""
        known = self._labels.get(space.id)
        if known is None or known[0] is not space:
            known = self._labels[space.id] = space, {seat.id: seat.label for seat in space.seats}
        return known[1]

    def put_details(self, details: SeatDetails) -> None:
        """Set what is known of a seat."""
        self._changes.note(SPACES)
        self.seat_details[seat_name(details.space_id, details.seat_id)] = details
        self._seat_indexes.pop(details.space_id, None)
        self._note_kind(details.space_id, details.seat_id, room=details.kind == "room")

    def _note_kind(self, space_id: str, seat_id: str, *, room: bool) -> None:
        if room:
            self.rooms.setdefault(space_id, set()).add(seat_id)
        elif seat_id in self.rooms.get(space_id, ()):
            self.rooms[space_id].remove(seat_id)
            if not self.rooms[space_id]:
                del self.rooms[space_id]

    def some_desk(self, space: Space) -> str:
        """The first listed desk, to stand for all of them; empty if there is none."""
        rooms = self.rooms.get(space.id, ())
        return next((seat.id for seat in space.seats if seat.id not in rooms), "")

    def is_room(self, space_id: str, seat_id: str) -> bool:
        """Whether a seat is a meeting room; any other seat is a desk."""
        return seat_id in self.rooms.get(space_id, ())

    def put_rules(self, rules: SpaceRules) -> None:
        """Set the rules of a space."""
        self._changes.note(SPACES)
        self.rules[rules.space_id] = rules
        change = self.exclusive.add if rules.policy.one_seat_everywhere else self.exclusive.discard
        change(rules.space_id)

    def add_kiosk(self, kiosk: Kiosk) -> None:
        """Let another screen show a space."""
        self.kiosks.setdefault(kiosk.space_id, {})[kiosk.id] = kiosk
        self.kiosks_by_hash[kiosk.secret_hash] = kiosk

    def drop_kiosk(self, space_id: str, kiosk_id: str) -> Kiosk | None:
        """Remove and return a space's kiosk; None if there is none."""
        there = self.kiosks.get(space_id, {})
        kiosk = there.pop(kiosk_id, None)
        if kiosk is None:
            return None
        del self.kiosks_by_hash[kiosk.secret_hash]
        if not there:
            del self.kiosks[space_id]
        return kiosk

    def put_picture(self, picture: FloorPicture) -> None:
        """Lay a picture behind a floor."""
        self._changes.note(SPACES)
        there = self.pictures.setdefault(picture.space_id, {})
        before = there.get(picture.floor)
        there[picture.floor] = picture
        if before is not None:
            self.drop_unused_parts(before.parts)

    def drop_picture(self, space_id: str, floor: str) -> bool:
        """Take the picture of a floor away; whether there was one."""
        self._changes.note(SPACES)
        there = self.pictures.get(space_id, {})
        picture = there.pop(floor, None)
        if picture is None:
            return False
        if not there:
            del self.pictures[space_id]
        self.drop_unused_parts(picture.parts)
        return True

    def all_pictures(self) -> list[FloorPicture]:
        """The images of all spaces."""
        return [picture for floors in self.pictures.values() for picture in floors.values()]

    def chunks_of(self, picture: FloorPicture) -> list[bytes]:
        """The file of an image, in chunks."""
        return [self.picture_parts[each].content for each in picture.parts] or [picture.content]

    def put_picture_part(self, part: PicturePart) -> None:
        """Store a part as the newest one."""
        self.picture_parts.pop(part.id, None)
        self.picture_parts[part.id] = part

    def unused_parts(self) -> list[PicturePart]:
        """The parts that belong to no image, oldest first."""
        used = {each for picture in self.all_pictures() for each in picture.parts}
        return [part for part in self.picture_parts.values() if part.id not in used]

    def drop_unused_parts(self, ids: Iterable[str]) -> None:
        """Delete these parts, except those that belong to an image."""
        if wanted := set(ids):
            for part in self.unused_parts():
                if part.id in wanted:
                    del self.picture_parts[part.id]

    def details_of(self, space_id: str, seat_id: str) -> SeatDetails | None:
        """The configured details of a seat, or None."""
        return self.seat_details.get(seat_name(space_id, seat_id))
