"""Compares the instructions that each command executes with the work that it charges to the entry's budget (`statemachine/budget.py`).

A rejection can cost as much as a success, so every declared worst case runs three times: sent by an unrelated user, sent as
declared, and repeated after it has taken effect.
"""

from functools import partial
from typing import NamedTuple

from deskraft.statemachine import limits, versions
from deskraft.statemachine.booking.series.model import Series
from deskraft.statemachine.protocol import Command, decode_envelope, encode_batch
from scripts.tools.benchmarks.worst import accounts, run
from scripts.tools.benchmarks.worst.meters import InstructionMeter
from scripts.tools.benchmarks.worst.office import MEMBER, REGULAR, REVISION, Office, cell
from scripts.tools.benchmarks.worst.registry import ENTRIES, EntryCase
from scripts.tools.benchmarks.worst.sizes import Size

CROWDED = Size(128, 1_000, 100, 1_500, 0.1, 0.1)
HOARDED_BOOKINGS = 3_000  # Extra bookings for each of MEMBER and REGULAR.
FIRST_HOARDED_DAY = 10
HOARDED_SEATS = 10

# A unit of work is roughly a microsecond, or 50 to 100 instructions; the rest is tolerance.
INSTRUCTIONS_PER_WORK = 160
FREE_INSTRUCTIONS = 5_000  # Allowance for the fixed overhead of an entry with one command.


class Charge(NamedTuple):
    """The instructions executed and the work charged by an entry with one command, including any timers that were due."""

    name: str
    code: str
    instructions: int
    work: int

    @property
    def is_too_low(self) -> bool:
        """Return whether the command executed far more instructions than its charge covers."""
        return self.instructions > FREE_INSTRUCTIONS + INSTRUCTIONS_PER_WORK * self.work


def crowded_office() -> Office:
    """Build an office in which the two users who send the commands hold thousands of bookings, grouped in series."""
    office = accounts.fill(Office(CROWDED))
    state = office.state
    for first_seat, user_id in ((20, MEMBER), (20 + HOARDED_SEATS, REGULAR)):
        ids = [
            office.add_booking(
                user_id, first_seat + number % HOARDED_SEATS, cell(FIRST_HOARDED_DAY, number // HOARDED_SEATS)
            ).id
            for number in range(HOARDED_BOOKINGS)
        ]
        for first in range(0, len(ids), limits.MAX_SERIES_BOOKINGS):
            booking_ids = tuple(ids[first : first + limits.MAX_SERIES_BOOKINGS])
            state.series.add(
                Series(f"{user_id}{first}", user_id, "FREQ=DAILY", booking_ids, office.now_ms, REVISION)
            )
    return office


def measure(office: Office, names: list[str]) -> list[Charge]:
    """Measure the charges of the named cases, each in a forked process so that `office` is not modified."""
    return [charge for name in names for charge in run.in_fork(partial(_measure_case, ENTRIES[name], office))]


def _measure_case(case: EntryCase, office: Office) -> list[Charge]:
    built = case.build(office)
    office.batch()  # Apply an empty entry first, to run the timers that the preparation left due.
    assert built is not None, "a timer has no command"
    command = built[0] if isinstance(built, list) else built
    stranger = REGULAR if case.by == MEMBER else MEMBER
    by_stranger = run.in_fork(partial(_send, office, f"{case.name}, by another user", command, stranger))
    declared = _send(office, case.name, command, case.by)
    code = declared.code
    while code == "busy":  # A node resends a command whose preparation has spent the entry's budget.
        code = office.batch(office.envelope_of(command, case.by))[0].code
    assert code == case.expect, declared
    return [by_stranger, declared, _send(office, f"{case.name}, repeated", command, case.by)]


def _send(office: Office, name: str, command: Command, user_id: str) -> Charge:
    state, meter = office.state, InstructionMeter()
    envelope = office.envelope_of(command, user_id)
    payload = encode_batch(office.now_ms, [envelope])
    # A process inspects each record type only once, so that is not counted.
    versions.needed(decode_envelope(envelope), state.version)
    with meter.running():
        applied = state.apply(state.index + 1, payload)
    return Charge(name, applied.results[0][3].code, int(meter.read()), applied.work)
