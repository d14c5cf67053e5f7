"""Writes a booking as an iCalendar (RFC 5545) `VEVENT`, for both calendar feeds and emails.

A calendar app that gets a booking by email and from a feed must see a single event, so both take `UID` and `SEQUENCE` from this module.

Guarantees for calendar apps:

- `UID` consists of the booking id and the cluster name, and does not change when the booking is moved or cancelled.
- `SEQUENCE` is the log index of the booking's revision, so it grows with every change. RFC 5545 limits it to 31 bits.
- A desk booking shows its owner as free for meetings. A room booking shows as busy, and so does any booking in the calendar of
  a seat or space. Outlook needs two properties of its own for this; without them it shows an invitation as tentative
  (MS-OXCICAL).
- Times are in UTC, so no `VTIMEZONE` is needed. Only a series in an email has its own `UID` and local times (`mail/itip.py`).
"""

import re
import time
from collections.abc import Iterable, Sequence
from functools import lru_cache

from deskraft.statemachine.booking.bookings.model import LIVE, Booking
from deskraft.statemachine.record import CELL_MS
from deskraft.statemachine.spaces.spaces.model import Space
from deskraft.statemachine.state import State

MAX_SEQUENCE = 2**31 - 1
MAX_LINE_OCTETS = 75  # The maximum length of a line, excluding the line break (RFC 5545, 3.1).

_ESCAPES = str.maketrans(
    dict.fromkeys(map(chr, (*range(0x20), 0x7F))) | {"\\": "\\\\", ";": "\\;", ",": "\\,", "\n": "\\n"}
)
_NOT_PLAIN = re.compile(f"[{re.escape(''.join(map(chr, _ESCAPES)))}]")
_BUSY = ("TRANSP:OPAQUE", "X-MICROSOFT-CDO-BUSYSTATUS:BUSY", "X-MICROSOFT-CDO-INTENDEDSTATUS:BUSY")
_FREE = ("TRANSP:TRANSPARENT", "X-MICROSOFT-CDO-BUSYSTATUS:FREE", "X-MICROSOFT-CDO-INTENDEDSTATUS:FREE")


def event_lines(
    booking: Booking,
    space: Space | None,
    cluster: str,
    changed_ms: int,
    extra: Iterable[str] = (),
    who: str = "",
    label: str = "",
    *,
    busy: bool = False,
    times: Sequence[str] = (),
) -> list[str]:
    """Return the unfolded `VEVENT` lines of a booking that was last changed at `changed_ms`. `extra` holds additional properties.

    The summary shows `who` (the occupant or the purpose) or else the space's name. Without `label`, the seat is named by its id.
    With `busy`, a live booking blocks its time. `times` replaces `DTSTART` and `DTEND`.
    """
    space_name = text(space.name if space else booking.space_id)
    label = text(label or booking.seat_id)
    address = text(f", {space.street_address}") if space and space.street_address else ""
    cancelled = booking.status not in LIVE  # Released and declined bookings also count as cancelled.
    status = "CANCELLED" if cancelled else "TENTATIVE" if booking.status == "requested" else "CONFIRMED"
    return [
        "BEGIN:VEVENT",
        f"UID:{uid_of(booking.id, cluster)}",
        f"DTSTAMP:{instant(changed_ms)}",
        f"LAST-MODIFIED:{instant(changed_ms)}",
        f"CREATED:{instant(booking.created_at_ms)}",
        f"SEQUENCE:{sequence_of(booking.revision)}",
        *(
            times
            or (
                f"DTSTART:{instant(booking.start_cell * CELL_MS)}",
                f"DTEND:{instant(booking.end_cell * CELL_MS)}",
            )
        ),
        f"SUMMARY:{label} – {text(who) if who else space_name}",
        f"LOCATION:{space_name}\\, {label}{address}",
        f"STATUS:{status}",
        *(_BUSY if busy and not cancelled else _FREE),
        *extra,
        "END:VEVENT",
    ]


def uid_of(booking_id: str, cluster: str) -> str:
    """Return the booking's iCalendar `UID`."""
    return f"{text(booking_id)}@{text(cluster)}.deskraft"


def sequence_of(revision: str) -> int:
    """Return the iCalendar `SEQUENCE` for a booking revision: its log index, capped at 31 bits."""
    return min(int(revision.partition(".")[0]), MAX_SEQUENCE)


def label_of(state: State, space_id: str, seat_id: str) -> str:
    """Return the seat's label, or its id if the space or the seat is not found."""
    space = state.spaces.by_id.get(space_id)
    if space is None:
        return seat_id
    label = state.spaces.labels_of(space).get(seat_id)
    if label is not None:
        return label
    details = state.spaces.details_of(space_id, seat_id)  # Only the details keep a retired seat's label.
    return seat_id if details is None else details.label


@lru_cache(maxsize=4096)  # The bookings of a feed share a few times of each day.
def instant(instant_ms: int) -> str:
    """Format Unix milliseconds as an iCalendar DATE-TIME in UTC (RFC 5545, 3.3.5)."""
    return time.strftime("%Y%m%dT%H%M%SZ", time.gmtime(instant_ms // 1000))


def text(value: str) -> str:
    """Escape a TEXT value (RFC 5545, 3.3.11). Control characters other than line breaks are not allowed, and are dropped."""
    if not _NOT_PLAIN.search(value):
        return value
    return value.replace("\r\n", "\n").translate(_ESCAPES)


def parameter(value: str) -> str:
    """Quote a parameter value (RFC 5545, 3.2). Forbidden characters are escaped per RFC 6868 or dropped."""
    escaped = value.replace("^", "^^").replace('"', "^'").replace("\r\n", "^n").replace("\n", "^n")
    return '"' + "".join(char for char in escaped if char >= " " and char != "\x7f") + '"'


def content(lines: Iterable[str]) -> bytes:
    """Fold and encode content lines into an iCalendar object."""
    encoded = [line.encode() for line in lines]
    folded = [line if len(line) <= MAX_LINE_OCTETS else _folded(line) for line in encoded]
    return b"\r\n".join([*folded, b""])


def _folded(line: bytes) -> bytes:
    """Fold a long line of UTF-8 between its characters."""
    chunks = []
    while len(line) > MAX_LINE_OCTETS:
        end = MAX_LINE_OCTETS
        while line[end] & 0xC0 == 0x80:  # This octet continues a character.
            end -= 1
        chunks.append(line[:end])
        line = b" " + line[end:]
    return b"\r\n".join([*chunks, line])
