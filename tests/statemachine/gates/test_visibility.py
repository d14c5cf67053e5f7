"""Tests of the visibility rules that differ between rules versions."""

import pytest
from msgspec.structs import replace

from deskraft.statemachine.accounts.choices.model import (
    ChoicesChanged,
    OwnChoices,
    SetDeputies,
    ShowTo,
    VisibilityNarrowed,
)
from deskraft.statemachine.accounts.registration.model import RegisterUser, RegistrationRule, SetRegistration
from deskraft.statemachine.accounts.sso.model import Claims, ProviderLogIn
from deskraft.statemachine.accounts.sso_settings.model import PutProvider
from deskraft.statemachine.imports.model import ImportPeople, NewPerson
from deskraft.statemachine.versions import needed
from scripts.tools.benchmarks.worst.accounts import PROVIDER
from scripts.tools.model.builders import DAY_MS, World


@pytest.mark.parametrize(("version", "stored"), [(5, None), (6, OwnChoices("ann", shown_by="user"))])
def test_choosing_to_stay_hidden_is_recorded_from_rules_version_6(
    version: int, stored: OwnChoices | None
) -> None:
    world = World(version=version)
    assert world.do(ShowTo(""), session="s-ann").ok
    assert world.state.accounts.choices.get("ann") == stored


def test_registered_imported_and_signed_on_accounts_get_the_default_visibility() -> None:
    assert needed(SetRegistration(RegistrationRule(default_shown_to="groups")), 5) == 6
    world = World(version=6)
    assert world.do(SetRegistration(RegistrationRule(default_shown_to="groups")), session="s-root").ok
    assert world.do(RegisterUser("eva", "eva", "eva", "hash")).ok
    assert world.do(ImportPeople((NewPerson("ida", "ida", "ida", ()),)), session="s-root").ok
    assert world.do(PutProvider(replace(PROVIDER, first_login="create")), session="s-root").ok
    claims = Claims(PROVIDER.id, PROVIDER.issuer, "ola", "", "ola", "ola", "", ())
    assert world.do(ProviderLogIn("flow", claims, "ola", "s-ola", DAY_MS)).ok
    choices = world.state.accounts.choices
    assert choices == {
        key: OwnChoices(key, shown_to="groups", shown_by="default") for key in ("eva", "ida", "ola")
    }


@pytest.mark.parametrize(("version", "count"), [(10, 0), (11, 2)])
def test_narrowing_the_visibility_is_announced_from_rules_version_11(version: int, count: int) -> None:
    world = World(version=version)
    for shown_to in ("groups", "everybody", "groups", "", ""):
        assert world.do(ShowTo(shown_to), session="s-ann").ok
    events = [event for _, _, event in world.state.feed.after((0, 0), 1_000)]
    assert sum(isinstance(event, VisibilityNarrowed) for event in events) == count


@pytest.mark.parametrize(("version", "told"), [(11, ["ann", "ann"]), (12, ["ann", "ann", "bob"])])
def test_removed_deputy_gets_an_event_from_rules_version_12(version: int, told: list[str]) -> None:
    world = World(version=version)
    for deputy_ids in (("bob", "root"), ("root",)):
        assert world.do(SetDeputies(deputy_ids), session="s-ann").ok
    events = [event for _, _, event in world.state.feed.after((0, 0), 1_000)]
    assert [event.user_id for event in events if isinstance(event, ChoicesChanged)] == told
