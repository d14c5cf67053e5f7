"""Tests of the offline tools on directories left by crashed nodes: each directory verifies, and a backup restores a new cluster."""

from pathlib import Path

import pytest

from deskraft.node.archive import segments
from deskraft.node.backup.verify import examine_backup, examine_directories, examine_directory
from deskraft.node.config.cluster_file import Bootstrap, Config, NodeAddress
from deskraft.node.storage import backup, data_directory
from deskraft.node.storage.backup_key import RecoveryKey
from deskraft.node.storage.disk import RealDisk
from scripts.tools.simulator.archive import ARCHIVES_SOON, Archives
from scripts.tools.simulator.disk import SimDisk
from scripts.tools.simulator.settings import Settings
from scripts.tools.simulator.world import World
from scripts.tools.small_limits import limited

MOST = 40  # The most directories to verify per simulation.


def _left_behind(
    seed: int, archives: bool, monkeypatch: pytest.MonkeyPatch
) -> tuple[World, list[dict[str, bytes]]]:
    """Run a simulation, and return it with an image of the node's files after each crash."""
    images: list[dict[str, bytes]] = []
    crash = SimDisk.crash

    def noting(disk: SimDisk, machine: bool | None = None) -> None:
        crash(disk, machine)
        images.append(disk.image())

    monkeypatch.setattr(SimDisk, "crash", noting)
    faults = ("crash", "crash_in_call", "power_loss", "failing_sync", "full_disk", "install", "snapshot")
    settings = Settings(
        faults=faults,
        fault_seconds=12.0,
        fault_every_seconds=0.4,
        calm_seconds=8.0,
        segment_bytes=128 << 10,
        archives=archives,
    )
    # Do not damage archive files, which `verify` would correctly report.
    monkeypatch.setattr(Archives, "_strike", lambda _: None)
    world = World(seed, settings)
    world.run()
    return world, [image for image in images if "identity.json" in image]


def _write(image: dict[str, bytes], folder: Path) -> Path:
    folder.mkdir()
    for name, content in image.items():
        (folder / name).write_bytes(content)
    return folder


@pytest.mark.parametrize(
    ("seed", "archives"),
    [(4, True), *(pytest.param(seed, False, marks=pytest.mark.nightly) for seed in (1, 2, 3))],
)
def test_data_directory_passes_verification_after_crash_and_backup_can_be_restored(
    seed: int, archives: bool, tmp_path: Path, monkeypatch: pytest.MonkeyPatch
) -> None:
    """After any crash, `verify` reports no fault and changes no file. `restore` accepts a backup of a node's final state."""
    world, images = _left_behind(seed, archives, monkeypatch)
    with limited(ARCHIVES_SOON if archives else {}):
        _prove_and_restore(world, images, tmp_path)


def _prove_and_restore(world: World, images: list[dict[str, bytes]], tmp_path: Path) -> None:
    assert len(images) > 10
    segment_bytes = world.settings.segment_bytes
    for number, image in enumerate(images[:MOST]):
        folder = _write(image, tmp_path / str(number))
        examined = examine_directory(folder, segment_bytes)
        assert examined.proved, (number, sorted(image), examined.faults)
        assert {path.name: path.read_bytes() for path in folder.iterdir()} == image
    last = [_write(node.disk.image(), tmp_path / node.node_id) for node in world.nodes.values()]
    assert all(each.proved for each in examine_directories(last, segment_bytes))

    disk = RealDisk(last[0])
    opened = data_directory.open_storage(disk, data_directory.owner_of(disk), segment_bytes)
    view = opened.state.archive.view()
    assert bool(view.rows) == world.settings.archives
    archive = [segments.content(disk, view, number) for number in view.segments]
    disk.close()
    assert opened.head is not None
    head = backup.BackupHead(
        "desks", "n1", 0, opened.head.last_index, opened.head.last[2], opened.journal.base
    )
    key = RecoveryKey.generate()
    (tmp_path / "backup").write_bytes(
        b"".join(backup.chunks(head, opened.state.freeze(), [key.backup_key], archive))
    )
    assert examine_backup(tmp_path / "backup", key).proved
    nodes = {f"m{number}": NodeAddress("127.0.0.1", number, "127.0.0.1", number) for number in (1, 2, 3)}
    config = Config("desks", nodes, tmp_path / "new", tmp_path / "secret", 1000, Bootstrap("a", "P", ()))
    restored = backup.restore_cluster(tmp_path / "backup", config, key)
    assert all(each.proved for each in examine_directories(restored.directories))
