"""A model of one mailbox's life: its owner is imported, invited, joins in each way, changes address, is blocked, unblocked
and erased, and the address is reused, in random order.
"""

from random import Random

import pytest

from scripts.tools.model.builders import DAY_MS
from scripts.tools.model.snapshot_roundtrip import differences
from tests.statemachine.support.account_model import ADDRESSES, Life

STEPS = (
    Life.is_imported, Life.is_imported, Life.gets_address_from_list, Life.is_invited, Life.opens_earlier_link,
    Life.accepts_link, Life.registers, Life.resets, Life.signs_on, Life.signs_on_unverified,
    Life.mistypes_address, Life.turns_emails_off, Life.changes_address, Life.is_blocked, Life.is_unblocked, Life.is_erased,
    Life.enters_new_code,
)  # fmt: skip


@pytest.mark.parametrize("seed", range(4))
def test_an_address_leads_to_one_account_in_any_order_of_events(seed: int) -> None:
    rng = Random(seed)
    for _ in range(12):
        life = Life()
        for _ in range(25):
            life.world.now_ms += DAY_MS  # Daily limits and the delay before reset links are not modelled.
            rng.choice(STEPS)(life, rng.choice(ADDRESSES))
            life.check()
        assert differences(life.world.state) == []
