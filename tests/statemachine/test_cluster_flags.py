"""What leaders propose by themselves: required TLS, and the first backup schedule."""

from __future__ import annotations

import pytest

from deskraft.statemachine.cluster.backups.model import BackupSchedule, SeedBackups
from deskraft.statemachine.cluster.backups.rules import OFF
from deskraft.statemachine.cluster.flags import PEER_TLS
from deskraft.statemachine.cluster.peer_tls.model import RequirePeerTls
from deskraft.statemachine.state import State, restore
from scripts.tools.model.builders import World
from tests.statemachine.test_backup_schedule import world

SEED = SeedBackups(BackupSchedule(60, 3, "s3://backups/deskraft"))


def test_both_wait_for_their_version() -> None:
    assert {World(State()).do(each).code for each in (SEED, RequirePeerTls(True))} == {"malformed"}


def test_required_tls_is_in_snapshots_and_in_the_audit() -> None:
    made = world()
    for required in (False, True, True, False):
        assert made.do(RequirePeerTls(required)).ok
        assert (PEER_TLS in restore(made.state.freeze().chunks()).cluster_flags) is required
    assert [each.what for each in made.state.audit] == ["peer-tls-required", "peer-tls-optional"]


def test_a_seed_never_undoes_what_an_administrator_chose() -> None:
    made = world()
    assert made.do(SEED).ok and made.state.backup_schedule == [SEED.schedule]
    assert made.do(OFF, session="s-root").ok
    assert made.do(SEED).ok and made.state.backup_schedule == []


@pytest.mark.parametrize("to", ["s3://", "s3://key:secret@backups/x", "https://example.org/x", "here"])
def test_a_location_is_a_path_or_a_bucket(to: str) -> None:
    assert world().do(SeedBackups(BackupSchedule(60, 3, to))).code == "malformed"
