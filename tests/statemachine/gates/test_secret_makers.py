"""Tests of the rules for the makers of service accounts' secrets, before and from version 11."""

from hashlib import sha256

import pytest
from msgspec.structs import replace

from deskraft.statemachine.accounts.deletion.model import DeleteAccount
from deskraft.statemachine.accounts.service_accounts.model import AddServiceAccount
from deskraft.statemachine.accounts.sso.model import Claims, LinkIdentity, ProviderLogIn
from deskraft.statemachine.accounts.sso_settings.model import PutProvider
from deskraft.statemachine.accounts.tokens.model import MakeToken
from deskraft.statemachine.accounts.users.model import Listing, SetBlocked, SetRole
from deskraft.statemachine.accounts.users.rules import is_blocked
from deskraft.statemachine.cluster.upgrades.model import RaiseVersion
from deskraft.statemachine.imports.model import ImportPeople, NewPerson
from deskraft.statemachine.state import restore
from scripts.tools.benchmarks.worst.accounts import PROVIDER
from scripts.tools.model.builders import DAY_MS, World

DEPARTURES = [SetBlocked("ann", blocked=True), SetRole("ann", "user"), DeleteAccount("ann")]


def with_secrets(version: int) -> World:
    """Return a world in which the administrator Ann has made the secrets "people" and "staff-list"."""
    world = World(version=version)
    assert world.do(SetRole("ann", "admin"), session="s-root").ok
    assert world.do(AddServiceAccount("sync", "sync", "sync", "admin", ""), session="s-ann").ok
    for name in ("people", "staff-list"):
        secret = MakeToken(name, name, sha256(name.encode()).digest(), (f"admin:{name}",), DAY_MS, (), "sync")
        assert world.do(secret, session="s-ann").ok
    return world


def upgrade(world: World) -> None:
    assert world.do(RaiseVersion(11)).ok
    assert restore(world.state.freeze().chunks()).timers.due_ms == world.state.timers.due_ms
    assert world.do(RaiseVersion(11)).ok  # The next entry fires the timers.


@pytest.mark.parametrize("departure", DEPARTURES)
@pytest.mark.parametrize(("version", "left"), [(10, ["people", "staff-list"]), (11, ["staff-list"])])
def test_secret_that_manages_people_ends_with_its_makers_role_from_version_11(departure, version, left):
    world = with_secrets(version)
    assert world.do(departure, session="s-root").ok
    assert list(world.state.accounts.tokens) == left


def test_secret_that_manages_people_ends_when_a_provider_deactivates_its_maker():
    world, provider = with_secrets(11), replace(PROVIDER, required_group="staff", admin_group="")
    claims = Claims(provider.id, provider.issuer, "ann", "", "ann", "ann", "", ("staff",))
    assert world.do(PutProvider(provider), session="s-root").ok
    assert world.do(LinkIdentity("link", claims), session="s-ann").ok
    assert not world.do(ProviderLogIn("flow", replace(claims, groups=()), "new", "s-new", DAY_MS)).ok
    assert list(world.state.accounts.tokens) == ["staff-list"]


@pytest.mark.parametrize("departure", DEPARTURES)
@pytest.mark.parametrize("leaves_first", [True, False])
def test_upgrade_takes_the_maker_from_the_audit_log(departure, leaves_first):
    world = with_secrets(10)
    if leaves_first:
        assert world.do(departure, session="s-root").ok
    upgrade(world)
    if not leaves_first:
        assert len(world.state.accounts.tokens) == 2
        assert world.do(departure, session="s-root").ok
    (secret,) = world.state.accounts.tokens.values()
    assert (secret.id, secret.by_user_id) == (
        "staff-list",
        "" if isinstance(departure, DeleteAccount) else "ann",
    )


def test_older_secret_waits_until_the_upgrade_has_looked_up_its_maker():
    world = with_secrets(10)
    assert world.do(SetBlocked("ann", blocked=True), session="s-root").ok
    unblock = SetBlocked("ann", blocked=False)
    world.batch(world.envelope(RaiseVersion(11)), world.envelope(unblock, session="people", scope="sync"))
    assert [outcome.code for *_, outcome in world.applied.results] == ["ok", "busy"]
    assert world.do(unblock, session="people", scope="sync").code == "unauthenticated"


def test_secret_whose_record_has_left_the_audit_log_stays_without_a_maker():
    world = with_secrets(10)
    while len(world.state.audit) > 1:
        world.state.audit.evict_one()
    upgrade(world)
    assert [secret.by_user_id for secret in world.state.accounts.tokens.values()] == ["", "ann"]


@pytest.mark.parametrize(("version", "stays_blocked"), [(10, False), (11, True)])
def test_secret_cannot_unblock_its_maker_from_version_11(version, stays_blocked):
    for by_list in (True, False):
        world = with_secrets(version)
        row = NewPerson("ann", "ann", "ann", (), blocked=True, listing=Listing(employee_id="E1"))
        assert world.do(ImportPeople((row,)), session="s-root").ok
        unblock = (
            ImportPeople((replace(row, blocked=False),)) if by_list else SetBlocked("ann", blocked=False)
        )
        world.do(unblock, session="staff-list", scope="sync")
        assert is_blocked(world.state, "ann") == stays_blocked


def test_provider_that_is_sent_as_new_is_refused_if_its_id_is_taken():
    world = World()
    codes = [world.do(PutProvider(PROVIDER, is_new), session="s-root").code for is_new in (True, False, True)]
    assert codes == ["ok", "ok", "provider-id-taken"]
