"""Tests of the commands that a leader proposes automatically: requiring peer TLS and seeding the backup schedule."""

import pytest

from deskraft.statemachine.cluster.backups.model import BackupSchedule, SeedBackups
from deskraft.statemachine.cluster.backups.rules import OFF
from deskraft.statemachine.cluster.flags import PEER_TLS
from deskraft.statemachine.cluster.peer_tls.model import RequirePeerTls
from deskraft.statemachine.state import restore
from scripts.tools.model.builders import World
from tests.statemachine.support.operations import SEED


def test_tls_requirement_is_in_snapshots_and_audit_log() -> None:
    made = World()
    for required in (False, True, True, False):
        assert made.do(RequirePeerTls(required)).ok
        assert (PEER_TLS in restore(made.state.freeze().chunks()).cluster_flags) is required
    assert [each.what for each in made.state.audit] == ["peer-tls-required", "peer-tls-optional"]


def test_initial_backup_schedule_does_not_override_admin_choice() -> None:
    made = World()
    assert made.do(SEED).ok and made.state.backup_schedule == [SEED.schedule]
    assert made.do(OFF, session="s-root").ok
    assert made.do(SEED).ok and made.state.backup_schedule == []


@pytest.mark.parametrize("to", ["s3://", "s3://key:secret@backups/x", "https://example.org/x", "here"])
def test_backup_location_must_be_absolute_path_or_bucket(to: str) -> None:
    assert World().do(SeedBackups(BackupSchedule(60, 3, to))).code == "malformed"
