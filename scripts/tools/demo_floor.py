"""Draws `deskraft/demo/floor.webp`, the floor plan of the demo office: `python -m scripts.tools.demo_floor`.

The image has no text, so it suits every language. Its chairs are placed at the desks of `deskraft/demo/office.py`; the web page
draws the desks itself. The image is downloaded on the first visit and every curved edge adds bytes, so the furniture has no
outlines.
"""

import math

from PIL import Image, ImageDraw

from deskraft.demo.office import DESKS, DRAWING, HEIGHT, ROOMS, WIDTH, Desk

PAPER, WALL, LINE, GLASS = "#fbfaf7", "#4a5058", "#b4b8bd", "#bfdcec"
WOOD, FABRIC, LEAF, TILE = "#eadfcb", "#d3d8df", "#bcd8b6", "#f1f0ec"
Box = tuple[float, float, float, float]

WALLS: list[Box] = [
    (1620, 40, 1620, 1460), (1620, 560, 2360, 560), (1620, 960, 2360, 960),
    (1180, 1230, 1620, 1230), (1180, 1230, 1180, 1460), (1400, 1230, 1400, 1460),
    (40, 1020, 380, 1020), (620, 1150, 620, 1460),
]  # fmt: skip
WINDOWS: list[Box] = [
    *((x, 32, x + 280, 48) for x in (130, 490, 890, 1250, 1840)),
    *((2352, y, 2368, y + length) for y, length in ((190, 320), (660, 200), (1050, 320))),
]
# Each door is (hinge x, hinge y, angle when closed, whether it opens clockwise).
DOORS = [
    (1620, 520, 270, True),
    (1620, 600, 90, False),
    (1620, 1000, 90, False),
    (1210, 1230, 0, False),
    (1430, 1230, 0, False),
    (680, 1460, 0, False),
]
DOOR = 110
PLANTS = [(1545, 505), (830, 505), (1700, 120), (2300, 1400), (1110, 1400)]
PIXELS = (1920, 1200)


class Floor:
    """The floor plan image, with methods that draw on it."""

    def __init__(self) -> None:
        self.image = Image.new("RGB", (WIDTH, HEIGHT), PAPER)
        self.pen = ImageDraw.Draw(self.image)

    def furniture(self, box: Box, fill: str = WOOD, radius: int = 10) -> None:
        """Draw a piece of furniture as a rounded rectangle."""
        self.pen.rounded_rectangle(box, radius, fill)

    def circle(self, x: float, y: float, radius: float, fill: str) -> None:
        """Draw a filled circle, used for round tables, stools and plants."""
        self.pen.ellipse((x - radius, y - radius, x + radius, y + radius), fill)

    def chair(self, x: float, y: float) -> None:
        """Draw a chair centred on (x, y)."""
        self.furniture((x - 28, y - 28, x + 27, y + 27), FABRIC, 14)

    def chairs(self, desk: Desk) -> None:
        """Draw the chair of a desk, or the chairs along both sides of a meeting table."""
        across, down = (desk.height, desk.width) if desk.turn % 180 else (desk.width, desk.height)
        if desk.zone != ROOMS:
            away = desk.height / 2 + 32
            angle = math.radians(desk.turn)
            self.chair(desk.x - away * math.sin(angle), desk.y + away * math.cos(angle))
        elif (count := across // 110) > 1:
            for number in range(count):
                for side in (-1, 1):
                    self.chair(desk.x + (number - (count - 1) / 2) * 110, desk.y + side * (down / 2 + 32))

    def door(self, x: int, y: int, closed: int, clockwise: bool) -> None:
        """Draw a door: a gap in the wall, the open leaf, and the arc of its swing."""
        opened = closed + (90 if clockwise else -90)
        for angle, colour, width in ((closed, PAPER, 26), (opened, WALL, 4)):
            end = (
                round(x + DOOR * math.cos(math.radians(angle))),
                round(y + DOOR * math.sin(math.radians(angle))),
            )
            self.pen.line((x, y, *end), colour, width)
        self.pen.arc(
            (x - DOOR, y - DOOR, x + DOOR, y + DOOR), min(closed, opened), max(closed, opened), LINE, 3
        )

    def kitchen(self) -> None:
        """Draw the kitchen: a counter with a sink and a hob, and a round table."""
        self.pen.rectangle((40, 1020, 620, 1460), TILE)
        self.furniture((52, 1370, 612, 1448), radius=0)
        self.furniture((52, 1028, 130, 1370), radius=0)
        self.furniture((200, 1385, 300, 1435), GLASS)
        for x in (440, 490):
            self.circle(x, 1410, 18, PAPER)
        for x, y in ((290, 1190), (470, 1190), (380, 1100), (380, 1280)):
            self.circle(x, y, 25, FABRIC)
        self.circle(380, 1190, 62, WOOD)

    def lobby(self) -> None:
        """Draw the lobby: the front desk, a sofa and a side table."""
        self.chair(1040, 1270)
        self.furniture((920, 1170, 1005, 1370))
        self.furniture((880, 960, 1180, 1045), FABRIC, 22)
        for x in (980, 1080):
            self.pen.line((x, 962, x, 1043), LINE, 3)
        self.circle(1250, 1005, 40, WOOD)


def draw() -> Image.Image:
    """Draw the complete floor plan and return the image."""
    floor = Floor()
    floor.kitchen()
    floor.lobby()
    for desk in DESKS["hq"]:
        floor.chairs(desk)
    for x, y in PLANTS:
        floor.circle(x, y, 34, LEAF)
    floor.pen.rectangle((30, 30, WIDTH - 30, HEIGHT - 30), outline=WALL, width=20)
    for wall in WALLS:
        floor.pen.line(wall, WALL, 10)
    for window in WINDOWS:
        floor.pen.rectangle(window, GLASS)
    for door in DOORS:
        floor.door(*door)
    return floor.image.resize(PIXELS, Image.Resampling.NEAREST)


if __name__ == "__main__":
    draw().save(DRAWING, lossless=True, quality=100, method=6)
