"""The desks of the demo's two spaces. `scripts/tools/demo_floor.py` draws the floor plan of `hq` around them.

Lengths are in hundredths of a floor plan unit.
"""

from pathlib import Path
from typing import Any, NamedTuple

DRAWING = Path(__file__).with_name("floor.webp")
WIDTH, HEIGHT = 2400, 1500  # The size of the floor plan drawing.
DESK_WIDTH, DESK_DEPTH = 160, 96
OPEN, QUIET, ROOMS, RIVER = "Open space", "Quiet room", "Rooms", "River view"


class Desk(NamedTuple):
    """A seat, positioned by its centre. At a rotation of 0, the chair is below the desk."""

    id: str
    zone: str
    x: int
    y: int
    turn: int = 0
    attributes: tuple[str, ...] = ()
    label: str = ""
    width: int = DESK_WIDTH - 6
    height: int = DESK_DEPTH - 6
    capacity: int | None = None  # How many people fit in a room; None for a desk.

    def fields(self) -> dict[str, Any]:
        """Return the seat's fields in the format that the API accepts."""
        x, offset_x = divmod(self.x - self.width // 2, 100)
        y, offset_y = divmod(self.y - self.height // 2, 100)
        position = {"x": x, "y": y, "offset_x": offset_x, "offset_y": offset_y}
        return (
            self._asdict()
            | position
            | {"label": self.label or self.id, "kind": "room" if self.capacity else "desk"}
        )


def _bench(letter: str, left: int, top: int, *attributes: str) -> list[Desk]:
    """Return two facing rows of four desks. The first desk of the lower row is next to the aisle and marked accessible."""
    return [
        Desk(
            f"{letter}{4 * row + column + 1}",
            OPEN,
            left + column * DESK_WIDTH + DESK_WIDTH // 2,
            top + row * DESK_DEPTH + DESK_DEPTH // 2,
            turn=0 if row else 180,
            attributes=(*attributes, *(["accessible"] if (row, column) == (1, 0) else [])),
        )
        for row in range(2)
        for column in range(4)
    ]


ADDRESSES = {"hq": "13 Myasnitskaya St", "neva": "8 Nevsky Ave"}
DESKS = {
    "hq": [
        *_bench("A", 130, 190, "window", "monitor"),
        *_bench("B", 890, 190, "window"),
        *_bench("C", 130, 630, "monitor"),
        *_bench("D", 890, 630),
        Desk("Q1", QUIET, 1900, 130, 0, ("quiet", "window")),
        Desk("Q2", QUIET, 2070, 130, 0, ("quiet", "window", "monitor")),
        Desk("Q3", QUIET, 2280, 270, 90, ("quiet", "window", "monitor")),
        Desk("Q4", QUIET, 2280, 440, 90, ("quiet", "window")),
        Desk("P1", ROOMS, 1290, 1345, 0, ("quiet",), "Booth 1", 180, 170),
        Desk("P2", ROOMS, 1510, 1345, 0, ("quiet",), "Booth 2", 180, 170),
        Desk("M1", ROOMS, 2040, 760, 0, ("monitor",), "Meeting room", 340, 160, 6),
        Desk("M2", ROOMS, 2030, 1210, 0, ("monitor", "accessible"), "Boardroom", 470, 220, 10),
    ],
    "neva": [
        *(Desk(f"W{n}", RIVER, 170 * n, 100, 0, ("window",)) for n in range(1, 5)),
        *(Desk(f"Q{n}", QUIET, 170 * n, 330, 180, ("quiet",)) for n in range(1, 5)),
    ],
}
