"""Tests of the daily codes and links of one client address, which differ between rules versions 6 and 7."""

import pytest

from deskraft.statemachine.accounts.password_recovery.model import AskReset
from deskraft.statemachine.limits import MAX_CODES_PER_NETWORK, MAX_CODES_PER_OFFICE
from tests.statemachine.support.account_model import Life
from tests.statemachine.support.accounts import request_as, set_address


@pytest.mark.parametrize(
    ("version", "earlier", "code"),
    [
        (6, MAX_CODES_PER_NETWORK, "too-many-from-network"),
        (7, MAX_CODES_PER_NETWORK, "ok"),
        (7, MAX_CODES_PER_OFFICE, "too-many-from-network"),
    ],
)
def test_whole_office_behind_one_address_gets_its_codes_from_rules_version_7(version, earlier, code):
    world = Life(version).world
    for number in range(earlier):
        assert world.do(AskReset(f"r{number}", number.to_bytes(32), "", "office"), scope=f"reset:{number}").ok
    assert request_as(world, "ann", set_address("ann@example.org", "office")) == code
