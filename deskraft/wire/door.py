"""Current seat availability, kiosks and QR codes."""

from typing import Annotated

from msgspec import Meta, Struct

from deskraft.wire.fields import Instant, known
from deskraft.wire.spaces import UtcOffsets


class QrCodeView(Struct, frozen=True):
    """A QR code and its content. `path` is the SVG path of its dark squares, in a drawing of `size` × `size` without a margin."""

    link: str
    size: int
    path: str


class NextView(Struct, frozen=True):
    """The next booking of a seat. `who` holds initials, on kiosks that may show them."""

    starts_at: Instant
    ends_at: Instant
    who: str | None


class SeatNowView(Struct, frozen=True):
    """A seat's current state."""

    id: str
    label: str
    state: Annotated[
        str,
        known("free", "taken", "closed", "reserved"),
        Meta(
            description="`closed`: the space is closed, or the seat is out of service. `reserved`: the seat is "
            "free only for groups that the reader is not in."
        ),
    ]
    until: Annotated[
        Instant | None,
        Meta(description="When the state changes next; null if it does not change within two weeks."),
    ]
    who: Annotated[str | None, Meta(description="The occupant's initials, on screens that may show them.")]
    next: Annotated[NextView | None, Meta(description="The next booking of today or tomorrow.")]
    kind: Annotated[str, known("desk", "room")] = "desk"


class NowView(Struct, frozen=True):
    """The current state of every seat in a space."""

    space_id: str
    name: str
    timezone: str
    seats: list[SeatNowView]
    own_fixed_desks: Annotated[
        tuple[str, ...], Meta(description="Ids of the seats that the caller holds now as fixed desks.")
    ] = ()
    utc_offsets: UtcOffsets = []


class KioskView(Struct, frozen=True):
    """A kiosk. To set it up, open `link` on the screen or scan its QR code.

    `key` and `link` are null for a caller who could not have created the kiosk. They are also null if the cluster secret has
    changed since its creation; the kiosk then keeps working.
    """

    id: str
    space_id: str
    seat_id: str | None
    name: str
    initials: bool
    created_at: Instant
    key: str | None
    link: QrCodeView | None


class KiosksView(Struct, frozen=True):
    """The kiosks of a space, oldest first."""

    items: list[KioskView]


class KioskNowView(Struct, frozen=True):
    """The data that a kiosk displays. With a `seat_id` it covers only that seat, which is omitted if it was retired."""

    name: str
    seat_id: str | None
    now: NowView
    code: Annotated[QrCodeView, Meta(description="The QR code of the seat or space.")]
