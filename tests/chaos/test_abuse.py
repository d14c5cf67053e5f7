"""How people are served beside those who mean harm is reckoned from their calls alone."""

from __future__ import annotations

import subprocess
import sys

from scripts.tools.chaos import scaled
from scripts.tools.chaos.checker import HEALED_SECONDS, honest, in_quiet, too_slow
from scripts.tools.chaos.faults import Struck
from scripts.tools.chaos.people import Call

LOOK = Call(0.0, 0.01, "look", "n1", 200, "", final=True, write=False)
LATER = LOOK._replace(kind="log in", status=429, code="overloaded")
SILENT = LOOK._replace(status=0, final=False)


def test_less_than_999_of_1000_is_told() -> None:
    """An answer that says "later" is no service, and what comes before and after the abuse does not count."""
    abuse = Struck("hash-flood", ("n1",), began=100.0, ended=110.0)
    served = [LOOK._replace(began=100 + number / 100) for number in range(999)]
    outside = [SILENT._replace(began=99.9), SILENT._replace(began=110.0)]
    one_failed = honest([*outside, LATER._replace(began=105.0), *served], [abuse])["hash-flood"]
    assert (one_failed.asked, one_failed.enough) == (1000, True)
    two_failed = honest([SILENT._replace(began=106.0), LATER._replace(began=105.0), *served], [abuse])
    assert not two_failed["hash-flood"].enough
    result = two_failed["hash-flood"].complaint("hash-flood")
    assert result == (
        "hash-flood: only 99.80% of the other clients' 1001 requests were served; "
        "failed: log in: 429 overloaded (1), look: no answer (1)"
    )


def test_what_another_fault_did_is_not_blamed_on_the_abuse() -> None:
    """Nor what was asked before it and had to wait for it, nor the moments after it."""
    struck = [
        Struck("slow-readers", ("n1",), began=100.0, ended=120.0),
        Struck("kill", ("n2",), began=105.0, ended=107.0),
    ]
    asked = (104.0, 106.0, 107.0 + HEALED_SECONDS - 0.1, 107.0 + HEALED_SECONDS + 0.1)
    calls = [SILENT._replace(began=began, seconds=1.5) for began in asked]
    assert honest(calls, struck)["slow-readers"].asked == 1


def test_a_machine_that_is_too_busy_is_known_by_its_quiet_moments() -> None:
    """Those that nothing touches, not even the end of a fault."""
    struck = [
        Struck("kill", ("n2",), began=105.0, ended=107.0),
        Struck("hash-flood", (), began=50.0, ended=120.0),
    ]
    asked = (49.0, 49.995, 106.0, 110.5, 120.0 + HEALED_SECONDS - 0.1, 120.0 + HEALED_SECONDS + 0.1)
    quiet = in_quiet([SILENT._replace(began=began) for began in asked], struck)
    assert (quiet.asked, quiet.enough) == (2, False)


def test_others_must_stay_within_200_ms_at_p99_beside_a_heavy_member():
    def complaints(slow, quiet_seconds=0.01):
        struck = [Struck("heavy-member", (), began=100.0, ended=110.0)]
        calls = [LOOK._replace(began=101.0, seconds=0.3 if number < slow else 0.01) for number in range(1000)]
        return too_slow(honest(calls, struck), in_quiet([LOOK._replace(seconds=quiet_seconds)], struck))

    assert complaints(9) == complaints(20, quiet_seconds=0.15) == []
    assert complaints(20) == ["heavy-member: the others' requests took 300 ms at p99, more than 200"]


def test_a_member_can_have_room_for_fewer_keys() -> None:
    """The module is run as it would be alone, in the same process."""
    program = "from deskraft.statemachine.state import State; print(State().idempotency.keys_left(''))"
    command = [*scaled.command({scaled.KEYS: 160}), sys.executable, "-m", "timeit"]
    ended = subprocess.run([*command, "-n1", "-r1", program], capture_output=True, text=True, check=True)
    assert ended.stdout.startswith("10\n")
