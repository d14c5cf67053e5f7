"""Checks that a release's fixtures never change once they are recorded."""

from scripts.tools.release import checksums, fixtures


def test_every_fixture_matches_its_recorded_checksum():
    assert checksums.found() == checksums.listed(), (
        "restore a changed fixture from git; list a new one with: python -m scripts.tools.release.checksums"
    )


def test_recording_new_checksums_keeps_old_checksum_of_modified_fixture(tmp_path):
    (tmp_path / checksums.NAME).touch()
    (tmp_path / "1.0.0").mkdir()
    (tmp_path / "1.0.0/old").write_text("as released")
    checksums.add_new(tmp_path)
    (tmp_path / "1.0.0/old").write_text("changed")
    (tmp_path / "1.0.0/new").write_text("added")
    checksums.add_new(tmp_path)
    differing = checksums.found(tmp_path).items() - checksums.listed(tmp_path).items()
    assert [name for name, _ in differing] == ["1.0.0/old"]


def test_new_release_drops_its_predecessors_interface_and_keeps_its_data(tmp_path):
    (tmp_path / checksums.NAME).touch()
    (tmp_path / "1.0.0").mkdir()
    for name in (fixtures.MANUAL, "deskraft-1.0.0.whl", fixtures.BACKUP):
        (tmp_path / "1.0.0" / name).write_text("as released")
    checksums.add_new(tmp_path)
    checksums.add_new(tmp_path, dropped=fixtures.drop_replaced(tmp_path / "1.0.0"))
    assert list(checksums.listed(tmp_path)) == list(checksums.found(tmp_path)) == [f"1.0.0/{fixtures.BACKUP}"]


def test_new_release_keeps_the_wheel_that_request_costs_are_measured_against(tmp_path):
    folder = tmp_path / fixtures.COST_BASELINE
    folder.mkdir()
    for name in (fixtures.MANUAL, "deskraft.whl"):
        (folder / name).touch()
    assert fixtures.drop_replaced(folder) == [f"{folder.name}/{fixtures.MANUAL}"]
