"""Tests that the registration rule from cluster.yml is applied once and never replaces a rule that an administrator set."""

from deskraft.statemachine.accounts.registration.model import (
    RegistrationRule,
    SeedRegistration,
    SetRegistration,
)
from deskraft.statemachine.cluster.flags import REGISTRATION_SEEDED
from deskraft.statemachine.state import restore
from scripts.tools.model.builders import World
from tests.statemachine.support.worlds import upgraded

SEED = SeedRegistration(RegistrationRule("invitation"))


def test_initial_registration_rule_is_applied_once() -> None:
    world = World()
    assert world.do(SeedRegistration(RegistrationRule("domain"))).code == "malformed"
    assert world.do(SEED).ok and world.state.registration.rule == SEED.rule
    assert REGISTRATION_SEEDED in restore(world.state.freeze().chunks()).cluster_flags
    assert world.do(SetRegistration(RegistrationRule()), session="s-root").ok
    assert world.do(SEED).ok and world.state.registration.rule.registration == "open"


def test_initial_registration_rule_requires_rules_version_3_and_keeps_admin_choice() -> None:
    world = World(version=2)
    assert world.do(SEED).code == "malformed"
    assert world.do(SetRegistration(RegistrationRule("closed")), session="s-root").ok
    upgraded(world)
    assert world.do(SEED).ok and world.state.registration.rule.registration == "closed"
