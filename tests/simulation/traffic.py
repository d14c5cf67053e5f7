"""Users who keep booking, reading and uploading in a `MonitoredWorld`, with the deadlines of the API."""

import random
from itertools import count

from deskraft.api.core.routing.dispatcher import BUDGET_SECONDS
from deskraft.statemachine.accounts.sessions.model import OpenSession
from deskraft.statemachine.booking.bookings.model import BookSeat, DayGrid
from deskraft.statemachine.cluster.upgrades.model import RaiseVersion
from deskraft.statemachine.limits import MAX_PICTURE_BYTES
from deskraft.statemachine.protocol import Envelope, encode_envelope
from deskraft.statemachine.spaces.pictures.model import AddPicturePart
from deskraft.statemachine.spaces.pictures.rules import part_id
from deskraft.statemachine.versions import VERSION
from scripts.tools.simulator.monitored import SLOT_CELLS
from scripts.tools.simulator.workloads.clients import DAY_CELLS, FIRST_DAY

FAST_BYTES_PER_SECOND = 12_500_000  # Only a link with a bandwidth carries long messages.
PAUSE_SECONDS = 0.25  # Between two calls through one node.


class Traffic:
    """Raises the cluster to the newest rules, and logs the administrator in.

    `failures` has the start time of each booking and read that has failed.
    """

    def __init__(self, world):
        self._world = world
        self._ids = count(1 << 50)
        self._rng = random.Random(world.seed)
        self.failures = []
        self.missing_parts = 0
        for link in world.network.links.values():
            link.bandwidth = FAST_BYTES_PER_SECOND
        commands = [RaiseVersion(version + 1) for version in range(world.leader.core.state.version, VERSION)]
        for command in [*commands, OpenSession("s-admin", "admin", "hash", "", 10**10)]:
            self._write(world.leader, command, "", lambda _: None)
            world.wait(0.1)
        assert world.leader.core.state.version == VERSION

    def keep_calling(self, node, *, books=True):
        """Start a read and a booking through the node every PAUSE_SECONDS, whether or not the earlier ones have ended."""
        world = self._world
        began_at = world.now

        def ended(is_answered):
            if not is_answered:
                self.failures.append(began_at)

        self._read(node, ended)
        if books:
            self.book(node, ended)
        world.at(PAUSE_SECONDS, lambda: self.keep_calling(node, books=books))

    def book(self, node, ended=lambda _: None):
        """Book one of a few slots. That the slot is taken is an answer too."""
        grid = DayGrid(self._world.clients.revision(), SLOT_CELLS, ((FIRST_DAY, DAY_CELLS),))
        seat_id = f"A{self._rng.randrange(self._world.settings.seats)}"
        self._write(node, BookSeat(f"b{next(self._ids)}", "hq", seat_id, FIRST_DAY, 1, grid), "u1", ended)

    def send_part(self, node, user_id):
        """Send one part of a floor plan, once and without a read. It enters the log even if the user is unknown."""
        self._write(node, AddPicturePart(self._rng.randbytes(MAX_PICTURE_BYTES)), user_id, lambda _: None)

    def upload(self, node, parts=6):
        """Upload a floor plan as the page does: part by part, each after a read, and again if it is not stored."""
        contents = [self._rng.randbytes(MAX_PICTURE_BYTES) for _ in range(parts)]
        self.missing_parts += parts

        def attempt(_=None):
            self._read(node, send)

        def send(has_read):
            if has_read and part_id(contents[-1]) in node.core.state.spaces.picture_parts:
                contents.pop()
                self.missing_parts -= 1
            if has_read and contents:
                self._write(node, AddPicturePart(contents[-1]), "admin", attempt)
            elif contents:
                attempt()

        attempt()

    def _read(self, node, ended):
        token = next(self._ids)

        def give_up():
            if node.reads.pop(token, None) is not None:
                node.core.reads.drop(token)
                ended(False)

        node.reads[token] = lambda *_: self._world.at(0.0, lambda: ended(True))
        node.core.read(token)
        node.wake()
        self._world.at(BUDGET_SECONDS, give_up)

    def _write(self, node, command, user_id, ended):
        request_id = next(self._ids)
        session_id = user_id and f"s-{user_id}"
        envelope = Envelope(
            request_id, user_id or "node", str(request_id), b"f", 60_000, 1 << 50, session_id, command
        )
        node.results[request_id] = lambda outcome, _: self._world.at(0.0, lambda: ended(outcome is not None))
        node.core.execute(request_id, encode_envelope(envelope, node.core.state.version), BUDGET_SECONDS)
        node.wake()
