"""Tests of email confirmation codes: daily limits per address and per network, and no codes for an address whose owner has declined."""

import pytest

from deskraft.statemachine.accounts.registration.model import RegisterUser
from deskraft.statemachine.delivery.address_consent import rules as address_consent
from deskraft.statemachine.delivery.address_consent.model import DeclineAddress
from deskraft.statemachine.delivery.address_consent.rules import DAY_MS, DECLINED_MS, mailbox_of
from deskraft.statemachine.delivery.notifications.model import ConfirmAddress
from deskraft.statemachine.delivery.notifications.rules import addressee
from deskraft.statemachine.limits import MAX_CODES_PER_ADDRESS, MAX_CODES_PER_NETWORK
from deskraft.statemachine.protocol import KEEP_NODE_KEY_MS
from deskraft.statemachine.state import restore
from scripts.tools.model.builders import World
from scripts.tools.small_limits import limited
from tests.statemachine.support.accounts import VICTIM, log_in, request_as, set_address


def people(world: World, count: int) -> list[str]:
    """Register and log in `count` new users, and return their ids."""
    users = [f"u{number}" for number in range(count)]
    for user in users:
        assert world.do(RegisterUser(user, user, user, f"hash-{user}"), scope=f"login:{user}").ok
        log_in(world, user, f"s-{user}")
    return users


def test_codes_per_address_are_limited_across_accounts() -> None:
    """Twelve accounts in twelve networks request a code for different spellings of one address."""
    world = World()
    spelled = (VICTIM, "Victim@Example.org", "vic.tim@example.org", "victim+news@example.org")
    codes = [
        request_as(world, user, set_address(spelled[number % 4], f"c{number}"))
        for number, user in enumerate(people(world, 12))
    ]
    assert codes == ["ok"] * MAX_CODES_PER_ADDRESS + ["too-many-codes"] * (12 - MAX_CODES_PER_ADDRESS)
    assert request_as(world, "u11", set_address("other@example.org")) == "ok"
    world.now_ms += DAY_MS - 1
    assert request_as(world, "u11", set_address()) == "too-many-codes"
    world.now_ms += 1
    assert request_as(world, "u11", set_address()) == "ok"


def test_codes_per_network_are_limited() -> None:
    world = World()
    names = ("MAX_CODES_PER_NETWORK", "MAX_CODES_PER_OFFICE")
    with limited({f"deskraft.statemachine.limits.{name}": 3 for name in names}):
        codes = [request_as(world, user, set_address(f"{user}@example.org")) for user in people(world, 5)]
        assert codes == ["ok"] * 3 + ["too-many-from-network"] * 2
        assert request_as(world, "u4", set_address("u4@example.org", "c2")) == "ok"
        assert request_as(world, "ann", set_address("", "c1")) == "ok", "who wants no mails needs no code"
    assert MAX_CODES_PER_NETWORK > MAX_CODES_PER_ADDRESS


def test_confirmation_code_request_is_rejected_when_rate_limit_table_is_full() -> None:
    world = World()
    with limited({"deskraft.statemachine.limits.MAX_CODE_ROWS": 4}):
        assert request_as(world, "ann", set_address(VICTIM, "c1")) == "ok"
        assert request_as(world, "bob", set_address("bob@example.org", "c2")) == "ok"
        assert request_as(world, "root", set_address("root@example.org", "c3")) == "too-many-notifications"
    assert mailbox_of(VICTIM) in world.state.notifications.codes_asked


def test_opted_out_address_gets_no_confirmation_codes_and_is_removed_from_account() -> None:
    world = World()
    assert request_as(world, "ann", set_address()) == "ok"
    place, event = (world.state.index, 0), world.applied.events[0][1]
    assert addressee(world.state, place, event) is not None
    assert request_as(world, "bob", set_address()) == "ok"
    waiting, events = (world.state.index, 0), world.applied.events[0][1]
    decline = DeclineAddress("ann", mailbox_of(VICTIM))
    assert world.do(decline, scope="not-me", session="").ok
    assert world.state.notifications.settings["ann"].address == ""
    assert addressee(world.state, waiting, events) is None, "what another had asked for is not mailed either"
    for user in ("ann", "bob"):
        assert request_as(world, user, set_address("VICTIM+again@example.org")) == "address-declined"
    restored = restore(world.state.freeze().chunks())
    assert restored.checksum() == world.state.checksum()
    assert address_consent.has_declined(restored, VICTIM)
    assert world.do(DeclineAddress("bob", mailbox_of(VICTIM)), scope="not-me", session="").ok
    world.now_ms += KEEP_NODE_KEY_MS
    world.batch()
    kept = b"".join(world.state.freeze().chunks())
    assert VICTIM.encode() not in kept, "whoever wants nothing from us is not kept"
    world.now_ms += DECLINED_MS
    log_in(world, "ann", "s-later")
    assert world.do(set_address(), scope="ann", session="s-later").ok


def test_opting_out_of_confirmation_mail_does_not_remove_confirmed_address() -> None:
    """A person who got the mail forwarded cannot turn off the owner's notifications."""
    world = World()
    assert request_as(world, "ann", set_address()) == "ok"
    assert world.do(ConfirmAddress(VICTIM), scope="ann", session="s-ann").ok
    assert world.do(DeclineAddress("ann", mailbox_of(VICTIM)), scope="not-me", session="").ok
    assert world.state.notifications.settings["ann"].address == VICTIM
    assert request_as(world, "ann", set_address()) == "ok", "it needs no code"


@pytest.mark.parametrize("mailbox", ["", "x" * 65])
def test_email_opt_out_with_invalid_mailbox_is_rejected_as_malformed(mailbox: str) -> None:
    assert World().do(DeclineAddress("ann", mailbox), scope="not-me", session="").code == "malformed"
