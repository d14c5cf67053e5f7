"""Tests of inherited limits and of the earlier settings that reports need, which rules version 11 introduced."""

import pytest
from msgspec.structs import replace

from deskraft.statemachine.accounts.sso.model import Claims, LinkIdentity, ProviderLogIn
from deskraft.statemachine.accounts.sso_settings.model import PutProvider
from deskraft.statemachine.accounts.user_limits.model import OwnLimits, OwnPolicy, SetLimits
from deskraft.statemachine.accounts.users.model import ERASED
from deskraft.statemachine.booking.policies import policy_for
from deskraft.statemachine.limits import MAX_PAST_ROWS_EACH, PAST_SWEEP_STEP
from deskraft.statemachine.record import CELL_MS
from deskraft.statemachine.spaces.spaces.model import CreateSpace, Policy, SpaceRules
from deskraft.statemachine.spaces.spaces.overrides import stored_form
from scripts.tools.benchmarks.worst.accounts import PROVIDER
from scripts.tools.model.builders import DAY_MS, new_space
from tests.statemachine.support.offices import StaffedOffice
from tests.statemachine.support.worlds import assert_valid_and_restorable, drain, send_as, upgraded

FLAT = OwnPolicy("hq", Policy())


def set_limits(world, *policies):
    assert send_as(world, SetLimits("ann", policies, (0, 0))).ok


def keep_root_logged_in(world):
    accounts = world.state.accounts
    accounts.replace_session(replace(accounts.sessions["s-root"], expires_at_ms=world.now_ms + 2 * DAY_MS))


def change_flat_rate(world, times):
    keep_root_logged_in(world)
    for number in range(times):
        world.now_ms += CELL_MS
        set_limits(world, OwnPolicy("hq", Policy(passes_required=bool(number % 2))))


@pytest.mark.parametrize(("version", "is_stored"), [(10, False), (11, True)])
def test_limits_can_inherit_from_rules_version_11(version, is_stored):
    world = StaffedOffice(version=version)
    own = OwnPolicy("hq", *stored_form({"weekly_minutes": 600}))
    world.batch(world.envelope(SetLimits("ann", (own,), (0, 0)), session="s-root"))
    assert (
        any(
            entry.inherited
            for limits in world.state.accounts.own_limits.values()
            for entry in limits.policies
        )
        == is_stored
    )


def test_stored_limits_still_replace_the_spaces_after_the_upgrade():
    world = StaffedOffice(version=10)
    assert world.set_rules(SpaceRules("hq", policy=Policy(horizon_days=30, passes_required=True))).ok
    set_limits(world, OwnPolicy("hq", Policy(weekly_minutes=600)))
    assert policy_for(upgraded(world).state, "ann", "hq") == Policy(weekly_minutes=600)


def test_limits_that_are_based_on_outdated_ones_are_refused():
    world = StaffedOffice()
    set_limits(world, FLAT)
    assert send_as(world, SetLimits("ann", (), (1, 2), OwnLimits("ann"))).code == "rules-changed"


@pytest.mark.parametrize(("version", "rows"), [(10, 0), (11, 1)])
def test_earlier_flat_rate_is_stored_from_rules_version_11(version, rows):
    world = StaffedOffice(version=version)
    change_flat_rate(world, 2)
    assert len(world.state.past.terms.rows) == rows
    assert_valid_and_restorable(world)


def test_earlier_terms_are_bounded_and_anonymised_in_steps():
    world = StaffedOffice()
    assert world.set_rules(SpaceRules("hq", keep_history_months=1)).ok
    change_flat_rate(world, MAX_PAST_ROWS_EACH + 10)
    rows = world.state.past.terms.rows
    assert len(rows) == MAX_PAST_ROWS_EACH > PAST_SWEEP_STEP
    world.now_ms += 40 * DAY_MS
    world.batch()
    assert world.state.past.swept
    assert_valid_and_restorable(world)
    drain(world)
    assert {row.user_id for row in rows.values()} == {ERASED}


@pytest.mark.parametrize(("version", "is_stored"), [(10, False), (11, True)])
def test_creation_of_a_space_is_stored_from_rules_version_11(version, is_stored):
    world = StaffedOffice(version=version)
    assert send_as(world, CreateSpace(new_space("annex"))).ok
    assert upgraded(world).state.past.created.get("annex") == (world.now_ms // CELL_MS if is_stored else None)
    assert_valid_and_restorable(world)


def test_flat_rate_pauses_while_a_provider_has_deactivated_its_member():
    world, provider = StaffedOffice(), replace(PROVIDER, required_group="staff", admin_group="")
    claims = Claims(provider.id, provider.issuer, "ann", "", "ann", "ann", "", ("staff",))
    assert world.do(PutProvider(provider), session="s-root").ok
    assert world.do(LinkIdentity("link", claims), session="s-ann").ok
    set_limits(world, FLAT)
    began = world.now_ms // CELL_MS
    for groups in (), ("staff",):
        world.now_ms += CELL_MS
        world.do(ProviderLogIn(f"flow{len(groups)}", replace(claims, groups=groups), "new", "s-new", DAY_MS))
    past = world.state.past
    assert [row.until_cell for row in past.terms.of("ann")] == [began + 1]
    assert past.terms_since["ann"] == began + 2
