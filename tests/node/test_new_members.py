"""Tests of the members that `cluster restore` and `recover` create, and of starting from the folders that they write."""

import json
import os
import re
import shutil
import threading
import time
from functools import partial
from pathlib import Path
from types import SimpleNamespace
from unittest.mock import AsyncMock

import pytest
from click.testing import CliRunner, Result

from deskraft.api.server.join import is_restored_learner
from deskraft.console import main
from deskraft.node.backup import recovery
from deskraft.node.config.authority import Authority
from deskraft.node.config.join_file import load_join_file
from deskraft.node.errors import StorageError
from deskraft.node.raft.membership import Configuration, ConfigurationAt, MemberEntry
from deskraft.node.storage import backup, delivered_data, snapshot_files
from deskraft.node.storage.disk import RealDisk
from deskraft.node.storage.read_only_disk import ReadOnlyDisk
from deskraft.offline import running_cluster
from deskraft.statemachine.accounts.audit import rules as audit
from deskraft.statemachine.accounts.departures.model import Departure
from deskraft.statemachine.limits import DESKS_HELD_MS
from scripts.tools.model.builders import World
from tests.node.support.data_directories import KEY, SEGMENT_BYTES, directory_with_bookings

pytestmark = pytest.mark.system


def members(*numbers: int, learner: int = 0) -> Configuration:
    entries = (MemberEntry(f"n{i}", f"h{i}:7001", f"h{i}:8001", i != learner, f"{i:032x}") for i in numbers)
    return Configuration("f1", tuple(entries))


def deskraft(command: str, typed: str = "") -> Result:
    return CliRunner().invoke(main, command.split(), input=typed, catch_exceptions=False)


@pytest.fixture(autouse=True)
def workstation(tmp_path: Path, monkeypatch: pytest.MonkeyPatch) -> None:
    """Work in the folder that `deskraft init` has filled for n1 to n3, with no node running."""
    monkeypatch.chdir(tmp_path)
    monkeypatch.setattr("deskraft.offline.recover._refuse_running", lambda *_: None)
    monkeypatch.setattr(running_cluster, "running_at", AsyncMock(return_value=[]))
    monkeypatch.setattr(
        "deskraft.offline.recover.best_survivor", partial(recovery.best_survivor, segment_bytes=SEGMENT_BYTES)
    )
    assert deskraft("init --name test --host h1 --host h2 --host h3").exit_code == 0
    edit_config("/var/lib/deskraft", "data")
    Path("key").write_text(KEY.text)


def edit_config(old: str, new: str) -> None:
    Path("cluster.yml").write_text(Path("cluster.yml").read_text().replace(old, new))


def restore(
    stored: Configuration,
    options: str = "",
    removed: tuple[str, ...] = (),
    evicted: bool = False,
    records: tuple[tuple[str, str, str], ...] = (),
    typed: str = "",
    departures: tuple[Departure, ...] = (),
) -> Result:
    world = World()
    world.booked()
    for departure in departures:
        world.state.departures.put(departure)
    for position, member_id in enumerate(removed):
        audit.record(world.state, world.state.index, position, "root", "asked-to-remove-member", member_id)
    for position, record in enumerate(records, start=len(removed)):
        audit.record(world.state, world.state.index, position, "root", *record)
    audit.record(world.state, world.state.index, 9, "root", "user-blocked", "bob")
    while evicted and len(world.state.audit) > 1:
        world.state.audit.evict_one()
    head = backup.BackupHead("test", "n2", world.now_ms, world.state.index, 3, ConfigurationAt(2, stored))
    Path("backup").write_bytes(b"".join(backup.chunks(head, world.state.freeze(), [KEY.backup_key])))
    return deskraft(f"cluster restore backup --identity key {options}", typed)


def recover(stored: Configuration, survivors: tuple[int, ...], options: str = "") -> Result:
    for number in () if Path("saved").exists() else survivors:
        directory_with_bookings(Path("saved"), number, 2, members=stored)
    return deskraft(f"cluster recover --from saved --yes {options}")


def loaded(folder: str):
    """Return the members, as (id, API address, voter), and the state in a new data directory."""
    with ReadOnlyDisk(Path(folder)) as disk:
        head, state = snapshot_files.load(disk, snapshot_files.published(disk)[-1])
    return [(member.id, member.api, member.voter) for member in head.placed.configuration.members], state


def test_restore_stops_at_removed_members_until_told_which_list_counts() -> None:
    stored, removed = members(3, 4, 5), ("n1", "n2", "n3")  # n3 was moved: removed, and added again.
    refused = restore(stored, removed=removed)
    assert refused.exit_code == 1 and not Path("data").exists()
    assert (
        "lists n1, n2, which the cluster has removed" in refused.stderr and "n4 (h4:8001)" in refused.stderr
    )
    listed = restore(stored, "--members listed", removed)
    assert "LEFT OUT: n4, n5" in listed.stdout and sorted(os.listdir("data")) == ["n1", "n2", "n3"]


def test_restore_stops_at_unknown_members_after_audit_log_has_lost_their_removal() -> None:
    refused = restore(members(3, 4, 5), removed=("n1", "n2"), evicted=True)
    assert "lists n1, n2, which the cluster may have removed" in refused.stderr and not Path("data").exists()
    assert restore(members(1, 2, 3, 4), removed=("n5",), evicted=True).exit_code == 0


def test_restore_onto_new_ids_and_hosts_needs_no_option() -> None:
    result = restore(members(3, 7, 8), removed=("n9",))
    assert "NODE: n1 at h1:7001 (peers) and h1:8001 (API); new\n" in result.stdout
    assert sorted(os.listdir("data")) == ["n1", "n2", "n3"] and not list(Path().glob("members/*/*.data"))


def test_restore_writes_folders_of_stored_members_with_their_roles() -> None:
    result = restore(members(2, 4, 5, 6, learner=6), "--host n5=new:81 --out members --json")
    assert json.loads(result.stdout)["folders"] == [f"members/n{i}" for i in (2, 4, 5, 6)]
    expected = [
        ("n2", "h2:8001", True),
        ("n4", "h4:8001", True),
        ("n5", "new:81", True),
        ("n6", "h6:8001", False),
    ]
    assert loaded("members/n5/n5.data")[0] == expected
    assert Path("members/addresses").read_text() == "".join(f"{id_} {api}\n" for id_, api, _ in expected)
    assert load_join_file(Path("members/n5"), "n5").address.raft == "new:7001"
    assert Authority.open(Path("certs")).renew("n5", 1).hosts == ("new",)
    assert "PASSWORD" not in Path("members/n2/environment").read_text()
    assert not Path("data").exists() and not list(Path("members").glob("new-*"))


@pytest.mark.parametrize(("count", "is_learner"), [(3, False), (4, True), (5, False), (6, True)])
def test_stored_learner_stays_one_only_beside_three_or_five_voters(count: int, is_learner: bool) -> None:
    """A backup of three or five nodes has a learner if it was taken while a voter was moved or replaced."""
    stored, last = members(*range(1, count + 1), learner=count), f"n{count}"
    result = restore(stored, "--members stored --out members")
    assert f"h{count}:8001 (API), a {'learner' if is_learner else 'voter once it runs'}" in result.stdout
    assert load_join_file(Path("members", last), last).learner == is_learner
    assert restore(stored, "--members stored").exit_code == 0
    assert is_restored_learner(last, Path("data", last)) == is_learner
    assert not is_restored_learner("n1", Path("data/n1"))


def let_n2_run(monkeypatch: pytest.MonkeyPatch, *, at_terminal: bool) -> None:
    running_cluster.running_at.side_effect = lambda apis: [api for api in apis if api == "h2:8001"]
    stdin = SimpleNamespace(isatty=lambda: at_terminal)
    monkeypatch.setattr(running_cluster, "sys", SimpleNamespace(stdin=stdin))


@pytest.mark.parametrize("options", ["", "--host n1=spare --out members"])
def test_declined_restore_beside_running_node_writes_nothing(
    monkeypatch: pytest.MonkeyPatch, options: str
) -> None:
    def tree() -> dict[Path, bytes | bool]:
        return {
            path: path.is_dir() or path.read_bytes() for path in Path().rglob("*") if path.name != "backup"
        }

    let_n2_run(monkeypatch, at_terminal=True)
    before = tree()
    result = restore(members(1, 2, 3), options, typed="n\n")
    assert (result.exit_code, tree()) == (1, before)
    assert "Nothing was changed" in result.stderr


@pytest.mark.parametrize(
    ("at_terminal", "options", "asks"),
    [(True, "", True), (True, "--yes", False), (True, "--json", False), (False, "", False)],
)
def test_restore_beside_running_node_warns_and_asks_only_at_terminal(
    monkeypatch: pytest.MonkeyPatch, at_terminal: bool, options: str, asks: bool
) -> None:
    let_n2_run(monkeypatch, at_terminal=at_terminal)
    result = restore(members(1, 2, 3), options, typed="y\n")
    assert (result.exit_code, "[y/N]" in result.stderr, Path("data/n2").exists()) == (0, asks, True)
    assert "running at h2:8001" in result.stderr and "everything after 2027-01-15" in result.stderr


def test_restore_onto_spare_host_asks_nothing_and_names_replaced_files(
    monkeypatch: pytest.MonkeyPatch,
) -> None:
    let_n2_run(monkeypatch, at_terminal=True)
    before = files(Path("certs"))
    result = restore(members(1, 2, 4), "--host n2=spare --out members")
    assert (result.exit_code, result.stderr) == (0, "")
    named = [os.path.relpath(path) for path in re.findall(r"REPLACES: (.+?),", result.stdout)]
    assert named == ["certs/n2.pem", "members/addresses"]
    assert {name for name, _ in before.items() - files(Path("certs")).items()} == {"n2.pem", "n2.key"}
    assert "REPLACES" not in restore(members(1, 3, 4), "--members stored --out elsewhere").stdout


def test_restore_drill_does_not_probe() -> None:
    assert restore(members(1, 2, 3), "--drill").exit_code == 0
    running_cluster.running_at.assert_not_called()


def test_recovery_keeps_learner() -> None:
    assert recover(members(1, 2, 3, 4, learner=4), (1,), "--members stored --out members").exit_code == 0
    assert load_join_file(Path("members/n4"), "n4").learner


def move_began(node_id: str) -> tuple[str, str, str]:
    return "asked-to-remove-member", node_id, json.dumps({"known": True, "moves_to": "new:7001,new:8001"})


@pytest.mark.parametrize(("count", "is_learner"), [(3, False), (4, True), (5, False)])
def test_backup_from_middle_of_move_has_node_at_its_new_address(count: int, is_learner: bool) -> None:
    last = f"n{count}"
    result = restore(members(*range(1, count)), "--members stored --out members", records=(move_began(last),))
    assert result.exit_code == 0 and "two voters" not in result.stdout
    assert loaded(f"members/{last}/{last}.data")[0][-1] == (last, "new:8001", False)
    assert load_join_file(Path("members", last), last).learner == is_learner


def test_node_from_middle_of_move_can_get_another_host() -> None:
    assert restore(members(1, 2), "--host n3=other --out members", records=(move_began("n3"),)).exit_code == 0
    assert load_join_file(Path("members/n3"), "n3").address.api == "other:8001"


@pytest.mark.parametrize(
    "later",
    [
        ("asked-to-remove-member", "n3", "{}"),
        ("member-added", "n2", "{}"),  # The operator gave up the move, and added another node instead.
        ("cluster-restored", "", ""),
    ],
)
def test_cluster_that_has_two_nodes_on_purpose_is_restored_with_warning(later: tuple[str, str, str]) -> None:
    result = restore(members(1, 2), "--members stored", records=(move_began("n3"), later))
    assert "only two voters" in result.stdout and sorted(os.listdir("data")) == ["n1", "n2"]
    assert "If n3 was being moved" in result.stdout  # Nodes of 0.9.0 record no new addresses.


def test_refused_move_leaves_node_at_its_old_address() -> None:
    assert restore(members(1, 2, 3), "--members stored", records=(move_began("n3"),)).exit_code == 0
    assert loaded("data/n3")[0][-1] == ("n3", "h3:8001", True)


def test_interrupted_restore_has_named_nodes_and_says_what_to_delete(monkeypatch: pytest.MonkeyPatch) -> None:
    def press_ctrl_c(*_: object) -> None:
        raise KeyboardInterrupt

    monkeypatch.setattr(backup, "make_members", press_ctrl_c)
    result = restore(members(1, 2, 3))
    assert (result.exit_code, result.stdout.count("NODE: ")) == (1, 3)
    assert "may be incomplete" in result.stderr and "data/n3, and repeat" in result.stderr


@pytest.mark.parametrize("command", ["verify", "restore --out members"])
@pytest.mark.parametrize("source", ["-", "pipe"])
def test_backup_is_read_from_pipe(command: str, source: str) -> None:
    restore(members(1, 2, 3))
    data = Path("backup").read_bytes()
    if source == "pipe":
        os.mkfifo(source)
        threading.Thread(target=Path(source).write_bytes, args=(data,), daemon=True).start()
    result = CliRunner().invoke(main, f"cluster {command} {source} --identity key".split(), input=data)
    assert result.exit_code == 0, result.output


@pytest.mark.parametrize(
    ("options", "error"),
    [
        ("--host n1=a", "requires --out"),
        ("--host a --out o", "ID=HOST"),
        ("--host n1=a --host n1=b --out o", "once for each node"),
        ("--host n9=a --out o", "there is no node n9"),
        ("--host n1=h2 --out o", "the same address"),
        ("--host n1=a:0 --out o", "bad port"),
    ],
)
def test_invalid_host_option_writes_nothing(options: str, error: str) -> None:
    result = restore(members(1, 2, 3), options)
    assert (result.exit_code, error in result.stderr, Path("o").exists()) == (2, True, False)


def test_recovery_that_omits_survivor_stops_and_can_be_repeated() -> None:
    refused = recover(members(4, 5, 6), (4,))
    assert refused.exit_code == 1 and "omits the survivor n4" in refused.stderr and not Path("data").exists()
    assert recover(members(4, 5, 6), (4,), "--members stored --out members").exit_code == 0
    made, state = loaded("members/n6/n6.data")
    assert [id_ for id_, *_ in made] == ["n4", "n5", "n6"]
    assert len(state.bookings.by_id) == 2 and not state.accounts.sessions


@pytest.mark.parametrize("options", ["", "--host n1=new1 --host n2=new2 --out members"])
def test_new_addresses_of_majority_keep_bookings_and_sessions(options: str) -> None:
    for number in () if options else (1, 2):
        edit_config(f"h{number}:", f"new{number}:")
    result = recover(members(1, 2, 3), (1, 2, 3), options)
    assert "KEPT: every acknowledged write" in result.stdout and "LOST" not in result.stdout
    made, state = loaded("members/n1/n1.data" if options else "data/n1")
    assert [api for _, api, _ in made] == ["new1:8001", "new2:8001", "h3:8001"]
    assert len(state.bookings.by_id) == 2 and state.accounts.sessions


def test_new_address_of_minority_is_no_reason_to_recover() -> None:
    edit_config("h3:", "new:")
    result = recover(members(1, 2, 3), (1, 2, 3))
    assert result.exit_code == 1 and "nothing is lost: n1 and n2 are a majority" in result.stderr


@pytest.fixture
def delivered() -> Path:
    """Return the data that a recovery from saved/n1 has written for n1."""
    assert recover(members(1, 2, 3), (1,), "--out members").exit_code == 0
    return Path("members/n1/n1.data")


def files(folder: Path) -> dict[str, bytes]:
    return {file.name: file.read_bytes() for file in folder.iterdir()}


def test_delivered_data_replaces_old_data_and_is_used_only_once(delivered: Path) -> None:
    data, old, new = Path("saved/n1"), files(Path("saved/n1")), files(delivered)
    shutil.copytree(delivered, "sent-again")
    assert files(delivered_data.install(delivered, data)) == old
    assert files(data) == new and not delivered.exists()
    (data / "journal-0000000009.seg").write_bytes(b"later entries")
    assert delivered_data.install(Path("sent-again"), data) is None
    assert (data / "journal-0000000009.seg").exists() and not Path("sent-again").exists()


def test_older_delivery_does_not_replace_newer_data(delivered: Path) -> None:
    with pytest.raises(StorageError, match="may be older"):
        delivered_data.install(Path("saved/n1"), delivered)
    assert Path("saved/n1/identity.json").exists()


def test_second_recovery_from_same_data_does_not_replace_data_of_first(delivered: Path) -> None:
    """Both recoveries start at the same index, but the first cluster may have taken bookings since."""
    data = Path("host/n1")
    delivered_data.install(delivered, data)
    installed = files(data)
    shutil.rmtree("saved")
    assert recover(members(1, 2, 3), (1,), "--out again").exit_code == 0
    with pytest.raises(StorageError, match="may be older"):
        delivered_data.install(Path("again/n1/n1.data"), data)
    assert files(data) == installed


def test_delivered_data_is_not_mixed_with_other_files(delivered: Path) -> None:
    Path("saved/n1/identity.json").unlink()
    Path("saved/n1/journal-0000000009.seg").touch()
    with pytest.raises(StorageError, match="holds other files"):
        delivered_data.install(delivered, Path("saved/n1"))


def test_interrupted_delivery_is_completed_at_next_start(
    delivered: Path, monkeypatch: pytest.MonkeyPatch
) -> None:
    new, rename = files(delivered), RealDisk.rename

    def fail_at_identity(disk: RealDisk, old: str, name: str) -> None:
        if name == "identity.json":
            raise OSError("power cut")
        rename(disk, old, name)

    with monkeypatch.context() as patch:
        patch.setattr(RealDisk, "rename", fail_at_identity)
        with pytest.raises(OSError, match="power cut"):
            delivered_data.install(delivered, Path("data/n1"))
    assert delivered_data.install(delivered, Path("data/n1")) is None
    assert files(Path("data/n1")) == new


def test_restore_lists_the_folders_that_its_nodes_set_aside() -> None:
    directory_with_bookings(Path("data"), 1, 2, members=members(1, 2, 3))
    assert restore(members(1, 2, 3), "--members stored --out members").exit_code == 0
    names = Path("members/set-aside").read_text().split()
    assert [name.partition(".")[0] for name in names] == ["n1", "n2", "n3"]
    assert delivered_data.install(Path("members/n1/n1.data"), Path("data/n1")) == Path("data", names[0])


def test_restore_restarts_the_seven_days_of_every_leaver():
    long_ago_ms = time.time_ns() // 1_000_000 - 2 * DESKS_HELD_MS
    running = Departure("ann", 1, True, "desks-held", due_ms=long_ago_ms)
    paused = Departure("bob", 1, True, "desks-held", due_ms=0, paused_ms=1)
    assert restore(members(1, 2, 3), "--yes", departures=(running, paused)).exit_code == 0
    departures = loaded("data/n1")[1].departures.by_user
    assert departures["ann"].due_ms >= long_ago_ms + 3 * DESKS_HELD_MS
    assert (departures["bob"].due_ms, departures["bob"].paused_ms) == (0, DESKS_HELD_MS)
