"""Storage for spaces and seats as configured by administrators. It contains no business rules; `occupancy.py` tracks booked time."""

from collections.abc import Iterable, Mapping

from msgspec.structs import replace

from deskraft.statemachine.booking.past.store import PastStore
from deskraft.statemachine.spaces.kiosks.model import Kiosk
from deskraft.statemachine.spaces.pictures.model import FloorPicture, PicturePart
from deskraft.statemachine.spaces.spaces.model import SeatDetails, Space, SpaceRules, seat_name
from deskraft.statemachine.spaces.spaces.seat_index import SeatIndex
from deskraft.statemachine.store.last_changes import SPACES, LastChanges


class SpaceStore:
    """Stores spaces with their rules and seat details.

    Spaces and seat details are written through `Tables`, which also updates `Occupancy`.
    """

    def __init__(self, changes: LastChanges, past: PastStore) -> None:
        self._past = past
        self._changes = changes
        self.by_id: dict[str, Space] = {}
        # The rules of each space that an administrator has changed, by space id.
        self.rules: dict[str, SpaceRules] = {}
        # The details of each seat that an administrator has configured, by `seat_name`.
        self.seat_details: dict[str, SeatDetails] = {}
        # The kiosks by space id and kiosk id. Spaces without kiosks are removed.
        self.kiosks: dict[str, dict[str, Kiosk]] = {}
        self.kiosks_by_hash: dict[bytes, Kiosk] = {}  # A derived index of the kiosks by key hash.
        # Floor plan images by space id and floor. Empty dicts are removed.
        self.pictures: dict[str, dict[str, FloorPicture]] = {}
        self.picture_parts: dict[str, PicturePart] = {}  # The image parts by id, oldest upload first.
        # Derived: the ids of the spaces whose policy sets `one_seat_everywhere`.
        self.exclusive: set[str] = set()
        # Derived: the ids of the spaces with a cancellation cutoff in their own, a group's or the rooms' policy.
        self.with_cutoff: set[str] = set()
        self.rooms: dict[str, set[str]] = {}  # Derived: room ids by space. Empty sets are removed.
        self._labels: dict[str, tuple[Space, dict[str, str]]] = {}  # A lazy cache for `labels_of`.
        self._seat_indexes: dict[str, SeatIndex] = {}  # A lazy cache for `seat_index`.

    def put(self, space: Space) -> None:
        """Add a space, or replace the space with the same id."""
        self._changes.note(SPACES)
        if self._past.replaced.is_open and space.id in self.by_id:
            self._past.replaced.spaces.setdefault(space.id, self.by_id[space.id])
        self.by_id[space.id] = space
        self._seat_indexes.pop(space.id, None)

    def drop(self, space_id: str, seat_ids: Iterable[str]) -> None:
        """Remove a space with its rules, seats, kiosks and pictures."""
        self._changes.note(SPACES)
        self._past.note_rules(space_id, self.rules.get(space_id), None)
        self._past.drop_space(space_id)
        for seat_id in seat_ids:
            self.seat_details.pop(seat_name(space_id, seat_id), None)
        for kiosk_id in list(self.kiosks.get(space_id, ())):
            self.drop_kiosk(space_id, kiosk_id)
        for floor in list(self.pictures.get(space_id, ())):
            self.drop_picture(space_id, floor)
        for by_space in (self.by_id, self.rules, self.rooms, self._labels, self._seat_indexes):
            by_space.pop(space_id, None)
        self.exclusive.discard(space_id)
        self.with_cutoff.discard(space_id)

    def drop_seat(self, space_id: str, seat_id: str) -> None:
        """Remove the details and the kiosks of a seat that its space no longer lists."""
        self._note_seat(space_id, seat_id)
        self.seat_details.pop(seat_name(space_id, seat_id), None)
        self._note_kind(space_id, seat_id, room=False)
        for kiosk in [
            candidate for candidate in self.kiosks.get(space_id, {}).values() if candidate.seat_id == seat_id
        ]:
            self.drop_kiosk(space_id, kiosk.id)

    def seat_index(self, space: Space) -> SeatIndex:
        """Return the cached index of the space's active seats, building it if necessary."""
        index = self._seat_indexes.get(space.id)
        if index is None:
            index = SeatIndex(self.details_of(space.id, seat.id) for seat in space.seats)
            self._seat_indexes[space.id] = index
        return index

    def labels_of(self, space: Space) -> dict[str, str]:
        """Return the labels of the space's active seats, keyed by seat id."""
        cached = self._labels.get(space.id)
        if cached is None or cached[0] is not space:
            cached = self._labels[space.id] = space, {seat.id: seat.label for seat in space.seats}
        return cached[1]

    def put_details(self, details: SeatDetails) -> None:
        """Add or replace the details of a seat."""
        self._changes.note(SPACES)
        self._note_seat(details.space_id, details.seat_id)
        self.seat_details[seat_name(details.space_id, details.seat_id)] = details
        self._seat_indexes.pop(details.space_id, None)
        self._note_kind(details.space_id, details.seat_id, room=details.kind == "room")

    def _note_seat(self, space_id: str, seat_id: str) -> None:
        if self._past.replaced.is_open:
            self._past.replaced.seats.setdefault((space_id, seat_id), self.details_of(space_id, seat_id))

    def _note_kind(self, space_id: str, seat_id: str, *, room: bool) -> None:
        if room:
            self.rooms.setdefault(space_id, set()).add(seat_id)
        elif seat_id in self.rooms.get(space_id, ()):
            self.rooms[space_id].remove(seat_id)
            if not self.rooms[space_id]:
                del self.rooms[space_id]

    def some_desk(self, space: Space) -> str:
        """Return the id of the space's first desk, as a representative of any desk, or an empty string if there is none."""
        rooms = self.rooms.get(space.id, ())
        return next((seat.id for seat in space.seats if seat.id not in rooms), "")

    def is_room(self, space_id: str, seat_id: str) -> bool:
        """Return whether a seat is a meeting room. Any other seat is a desk."""
        return seat_id in self.rooms.get(space_id, ())

    def put_rules(self, rules: SpaceRules) -> None:
        """Set the rules of a space."""
        self._changes.note(SPACES)
        self._past.note_rules(rules.space_id, self.rules.get(rules.space_id), rules)
        self.rules[rules.space_id] = rules
        change = self.exclusive.add if rules.policy.one_seat_everywhere else self.exclusive.discard
        change(rules.space_id)
        policies = rules.policy, rules.room_policy, *(entry.policy for entry in rules.group_policies)
        if any(policy is not None and policy.cancel_cutoff_minutes for policy in policies):
            self.with_cutoff.add(rules.space_id)
        else:
            self.with_cutoff.discard(rules.space_id)

    def add_kiosk(self, kiosk: Kiosk) -> None:
        """Store a kiosk, and index it by its secret hash."""
        self.kiosks.setdefault(kiosk.space_id, {})[kiosk.id] = kiosk
        self.kiosks_by_hash[kiosk.secret_hash] = kiosk

    def drop_kiosk(self, space_id: str, kiosk_id: str) -> Kiosk | None:
        """Remove and return a space's kiosk; None if there is none."""
        space_kiosks = self.kiosks.get(space_id, {})
        kiosk = space_kiosks.pop(kiosk_id, None)
        if kiosk is None:
            return None
        del self.kiosks_by_hash[kiosk.secret_hash]
        if not space_kiosks:
            del self.kiosks[space_id]
        return kiosk

    def put_picture(self, picture: FloorPicture) -> None:
        """Store a floor's background image, and delete the unused parts of the image that it replaces."""
        self._changes.note(SPACES)
        floors = self.pictures.setdefault(picture.space_id, {})
        before = floors.get(picture.floor)
        floors[picture.floor] = picture
        if before is not None:
            self.drop_unused_parts(before.parts)

    def drop_picture(self, space_id: str, floor: str) -> bool:
        """Delete a floor's background image, and return whether there was one."""
        self._changes.note(SPACES)
        floors = self.pictures.get(space_id, {})
        picture = floors.pop(floor, None)
        if picture is None:
            return False
        if not floors:
            del self.pictures[space_id]
        self.drop_unused_parts(picture.parts)
        return True

    def move_pictures(self, space_id: str, names: Mapping[str, str], revision: str) -> None:
        """Give the images of these floors to the floors with the new names, all at once."""
        self._changes.note(SPACES)
        floors = self.pictures[space_id]
        floors |= {new: replace(floors.pop(old), floor=new, revision=revision) for old, new in names.items()}

    def all_pictures(self) -> list[FloorPicture]:
        """Return the floor plan images of all spaces."""
        return [picture for floors in self.pictures.values() for picture in floors.values()]

    def chunks_of(self, picture: FloorPicture) -> list[bytes]:
        """Return the content of an image file as a list of chunks."""
        return [self.picture_parts[part_id].content for part_id in picture.parts] or [picture.content]

    def put_picture_part(self, part: PicturePart) -> None:
        """Store an image part, and mark it as the most recently uploaded."""
        self.picture_parts.pop(part.id, None)
        self.picture_parts[part.id] = part

    def unused_parts(self) -> list[PicturePart]:
        """Return the uploaded parts that belong to no image, oldest first."""
        used = {part_id for picture in self.all_pictures() for part_id in picture.parts}
        return [part for part in self.picture_parts.values() if part.id not in used]

    def drop_unused_parts(self, ids: Iterable[str]) -> None:
        """Delete these parts, except those that belong to an image."""
        if candidate_ids := set(ids):
            for part in self.unused_parts():
                if part.id in candidate_ids:
                    del self.picture_parts[part.id]

    def details_of(self, space_id: str, seat_id: str) -> SeatDetails | None:
        """Return the configured details of a seat, or None."""
        return self.seat_details.get(seat_name(space_id, seat_id))
