"""Tests that the staff list workload passes addresses on, and that its checker notices a link that outlives its address."""

from deskraft.statemachine.imports import updates
from scripts.tools.simulator.workloads import staff_lists
from scripts.tools.simulator.workloads.single_state import Alone


def run(monkeypatch):
    monkeypatch.setattr("scripts.tools.simulator.workloads.product.STAFF_LISTS_SHARE", 0.3)
    monkeypatch.setattr("scripts.tools.simulator.workloads.product.INVITATIONS_SHARE", 0.9)
    alone = Alone(1, version_4=True, staff_lists=True, restored_share=0.02)
    alone.run(6)
    return alone


def test_lists_pass_addresses_between_active_people_without_a_violation(monkeypatch):
    alone = run(monkeypatch)
    lists = [
        operation for operation in alone.operations if operation.kind == "staff-list" and operation.outcome.ok
    ]
    assert any(person.address_from for operation in lists for person in operation.command.people)
    assert (alone.parted, alone.product.complaints(alone.state)) == ("", [])


def test_checker_notices_planted_bug_that_keeps_invitations_after_a_change_of_address(monkeypatch):
    update = updates.update

    def keeping_the_invitation(tables, context, actor_id, user, person):
        store = tables.registration
        invitation = store.invitations.get(store.by_account.get(user.id))
        update(tables, context, actor_id, user, person)
        if invitation and user.id not in store.by_account:
            store.put(invitation)

    monkeypatch.setattr(updates, "update", keeping_the_invitation)
    alone = run(monkeypatch)
    assert any(
        "before a list took" in text for text in staff_lists.complaints(alone.product.acts, alone.state)
    )
