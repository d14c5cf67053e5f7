"""Reads and writes the `attendees` column of a bookings table: `bob; carol (declined); "Vera Orlova" <vera@example.org>; "Oleg"`.

A quoted name is a guest. An unquoted name is a member if it matches an account, and otherwise a guest. Entries are separated by
semicolons, or by commas if the cell has no semicolon.
"""

import re

from deskraft.api.core.views.people import tidy_name
from deskraft.api.imports.directory import Directory
from deskraft.api.imports.plans import Ledger
from deskraft.api.imports.reader.errors import shortened
from deskraft.api.imports.reader.table import Row
from deskraft.node.delivery.mail.address_confirmation import MAX_ADDRESS_CHARACTERS, is_address
from deskraft.statemachine.booking.rooms.model import ImportedMeeting, Invitee
from deskraft.statemachine.booking.rooms.rules import identity_of
from deskraft.statemachine.limits import MAX_ATTENDEES, MAX_GUEST_CHARS
from deskraft.statemachine.state import State

COLUMN = "attendees"
_DECLINED = "(declined)"
_QUOTED = r'"(?:[^"]|"")*+"'
_GUEST = re.compile(rf'(?:({_QUOTED})|([^"<>]*+))\s*+(?:<([^<>]*+)>)?')
_MAX_CELL_CHARS = MAX_ATTENDEES * (2 * MAX_GUEST_CHARS + MAX_ADDRESS_CHARACTERS + 20)


def cell_of(state: State, booking_id: str) -> str | None:
    """Format a booking's attendees as a cell that `read` can parse."""
    meeting = state.meetings.by_booking.get(booking_id)
    texts = []
    for attendee in () if meeting is None else meeting.attendees:
        user = state.accounts.users.get(attendee.user_id)
        quoted = attendee.name and '"' + attendee.name.replace('"', '""') + '"'
        # An attendee without a name was removed or erased, and is skipped.
        if name := quoted if user is None else user.login:
            parts = (
                name,
                attendee.email and f"<{attendee.email}>",
                _DECLINED * (attendee.status == "declined"),
            )
            texts.append(" ".join(filter(None, parts)))
    return "; ".join(texts) or None


def read(
    state: State,
    row: Row,
    directory: Directory,
    ledger: Ledger,
    booking_id: str,
    organiser_id: str,
    *,
    is_room: bool,
) -> ImportedMeeting | None:
    """Parse the attendees of a row, omitting the organiser and duplicates. Raises `LineError`."""
    cell = row.get(COLUMN)
    if not cell:
        return None
    if not is_room or cell.isdigit():
        ledger.warn(
            row, COLUMN, "attendees-ignored", "attendees are imported only by name, and only for a room", ""
        )
        return None
    texts = _split(cell[:_MAX_CELL_CHARS])
    if len(texts) > MAX_ATTENDEES or len(cell) > _MAX_CELL_CHARS:
        detail = f"a booking can have at most {MAX_ATTENDEES} attendees"
        raise row.error(COLUMN, "too-many-attendees", detail, str(MAX_ATTENDEES))
    invitees: dict[tuple[str, str, str], tuple[Invitee, bool]] = {}
    for text in texts:
        invitee = _invitee(state, row, directory, ledger, text.removesuffix(_DECLINED).strip())
        if not invitee.user_id or invitee.user_id != organiser_id:
            invitees.setdefault(identity_of(invitee), (invitee, text.endswith(_DECLINED)))
    declined = tuple(at for at, (_, has_declined) in enumerate(invitees.values()) if has_declined)
    return (
        ImportedMeeting(booking_id, tuple(invitee for invitee, _ in invitees.values()), declined)
        if invitees
        else None
    )


def _split(cell: str) -> list[str]:
    separator = ";" if ";" in re.sub(_QUOTED, "", cell) else ","
    return list(filter(None, map(str.strip, re.findall(rf"(?:{_QUOTED}|[^{separator}])++", cell))))


def _invitee(state: State, row: Row, directory: Directory, ledger: Ledger, text: str) -> Invitee:
    user = None if text.startswith('"') or "<" in text else directory.user(state, text)
    if user is not None:
        ledger.warn_of_rival(state, row, COLUMN, text, user)
        return Invitee(user.id)
    match = _GUEST.fullmatch(text)
    quoted, plain, email = match.groups("") if match else ("", "", "")
    if not email and is_address(plain):
        email = plain
    name = tidy_name(quoted[1:-1].replace('""', '"') or plain) or email[:MAX_GUEST_CHARS]
    if not 0 < len(name) <= MAX_GUEST_CHARS or (email and not is_address(email)):
        detail = f'{shortened(text)!r} is neither a login nor a guest such as "Vera" <vera@example.org>'
        raise row.error(COLUMN, "invalid-attendee", detail, shortened(text))
    if not (quoted or email):
        ledger.warn(
            row, COLUMN, "attendee-as-guest", f"{name} has no account, and is listed as a guest", name
        )
    return Invitee("", name, email)
