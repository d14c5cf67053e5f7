"""iCalendar (RFC 5545) as Deskraft writes it: a booking as a `VEVENT`, for the calendar feeds and for mails alike.

Why here: a program that has a booking from a mail and from a feed must see one event. So both take its name and number from here.

What readers rely on.
- `UID` is the booking's id and the cluster's name: the same for as long as the booking exists, moved or cancelled.
- `SEQUENCE` is the log index of the booking's revision: it grows with every change. RFC 5545 gives it 31 bits.
- A desk leaves its owner free for meetings. A room counts as busy, and so does any booking in the calendar of a seat or space.
  Outlook needs its own two
  properties for that: without them it shows an invitation as tentative (MS-OXCICAL).
- Times are UTC, so no `VTIMEZONE` has to be right. Only a series in a mail has its own `UID` and local times (`mail/itip.py`).
"""

from __future__ import annotations

from collections.abc import Iterable, Sequence
from datetime import UTC, datetime

from deskraft.statemachine.booking.bookings.model import LIVE, Booking
from deskraft.statemachine.record import CELL_MS
from deskraft.statemachine.spaces.spaces.model import Space

MAX_SEQUENCE = 2**31 - 1
MAX_LINE_OCTETS = 75  # without the line break (RFC 5545, 3.1)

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
    """The `VEVENT` of a booking whose last change was at `changed_ms`, not folded; `extra` are properties besides. It is called after
    `who` has the seat or what it is for, or after the space. Without `label` the seat is searched for in the space. With `busy`
    a live booking blocks its time. `times` replace its `DTSTART` and `DTEND`.
    """
    place = text(space.name if space else booking.space_id)
    label = text(label or label_of(space, booking.seat_id))
    cancelled = booking.status not in LIVE  # or released because nobody came, or declined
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
        f"SUMMARY:{label} – {text(who) if who else place}",
        f"LOCATION:{place}\\, {label}",
        f"STATUS:{status}",
        *(_BUSY if busy and not cancelled else _FREE),
        *extra,
        "END:VEVENT",
    ]


def uid_of(booking_id: str, cluster: str) -> str:
    """The name of a booking in calendars."""
    return f"{text(booking_id)}@{text(cluster)}.deskraft"


def sequence_of(revision: str) -> int:
    """A number that grows with the revisions of one booking."""
    return min(int(revision.partition(".")[0]), MAX_SEQUENCE)


def label_of(space: Space | None, seat_id: str) -> str:
    """The label of a seat."""
    for seat in space.seats if space else ():
        if seat.id == seat_id:
            return seat.label
    return seat_id


def instant(instant_ms: int) -> str:
    """A DATE-TIME in UTC (RFC 5545, 3.3.5)."""
    return datetime.fromtimestamp(instant_ms // 1000, UTC).strftime("%Y%m%dT%H%M%SZ")


def text(value: str) -> str:
    """A TEXT value (RFC 5545, 3.3.11). Other control characters are not allowed and are left out."""
    escaped = value.replace("\\", "\\\\").replace(";", "\\;").replace(",", "\\,")
    escaped = escaped.replace("\r\n", "\\n").replace("\n", "\\n")
    return "".join(each for each in escaped if each >= " " and each != "\x7f")


def parameter(value: str) -> str:
    """A quoted parameter value (RFC 5545, 3.2); forbidden characters are escaped per RFC 6868 or left out."""
    escaped = value.replace("^", "^^").replace('"', "^'").replace("\r\n", "^n").replace("\n", "^n")
    return '"' + "".join(each for each in escaped if each >= " " and each != "\x7f") + '"'


def content(lines: Iterable[str]) -> bytes:
    """The object that these content lines are."""
    return b"".join(folded(line) for line in lines)


def folded(line: str) -> bytes:
    """One content line with its break; cut between characters where it is too long."""
    if len(whole := line.encode()) <= MAX_LINE_OCTETS:
        return whole + b"\r\n"
    chunks: list[bytes] = []
    chunk = b""
    for each in line:
        octets = each.encode()
        if len(chunk) + len(octets) > MAX_LINE_OCTETS:
            chunks.append(chunk)
            chunk = b" "
        chunk += octets
    chunks.append(chunk)
    return b"\r\n".join(chunks) + b"\r\n"
