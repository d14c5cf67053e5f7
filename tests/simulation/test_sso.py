"""Tests of single sign-on and the security log under faults."""

import pytest

from deskraft.api.auth.tickets import FLOW_MS, TICKET_MS
from deskraft.statemachine.limits import USED_FLOW_MS
from scripts.tools.simulator.world import Settings, ViolationError, World

SETTINGS = Settings(
    fault_seconds=15.0, calm_seconds=12.0, operation_every_seconds=0.5, visitors_every_seconds=0.03
)


def test_sso_invariants_hold_under_faults() -> None:
    world = World(0, SETTINGS)
    world.run()
    assert world.visitors is not None
    done = {each.kind for each in world.visitors.operations if each.outcome and each.outcome.ok}
    assert done >= {"ProviderLogIn", "ProviderLogOut", "DeleteAccount", "NoteFailures"}


def test_used_flow_is_remembered_until_its_tickets_have_expired() -> None:
    """The checker accepts a second use of a forgotten flow, because no request can bring that flow any more."""
    assert FLOW_MS + TICKET_MS < USED_FLOW_MS


@pytest.mark.nightly
def test_checker_detects_replayed_sso_login(monkeypatch: pytest.MonkeyPatch) -> None:
    monkeypatch.setattr("deskraft.statemachine.accounts.sso.store.SsoStore.use", lambda *_: None)
    with pytest.raises(ViolationError, match="a flow that was used"):
        World(0, SETTINGS).run()
