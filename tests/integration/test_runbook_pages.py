"""The runbook's pages, typed with the real shell functions, meet dead hosts, interruptions and changed files.

Each host is a folder without a node. The operator's drill types the same pages on real hosts.
"""

import json
import re
import shutil
import subprocess
from dataclasses import dataclass
from pathlib import Path

import pytest

from scripts.tools.cluster.cluster import ROOT
from scripts.tools.operator_drill.runbook_runner import blocks_of, stop_line_of, text_of
from tests.integration.support.proxies import installed
from tests.shell_programs import assert_programs_were_found, restricted_path

NUMBERS = (1, 2, 3)
# A host's file `state` has what `systemctl is-active` prints. A host without a folder is unreachable.
# The file `status` in the workstation's folder is what the nodes answer to GET /cluster.
STAND_INS = r"""
ssh() (
  cd "../${1#root@}" 2> /dev/null || exit 255
  # Unlike $PWD, this path of the host's folder never contains a space, /etc/ or /var/.
  exec {root}< .
  command=${2//\/etc\///dev/fd/$root/etc/}
  eval "${command//\/var\///dev/fd/$root/var/}"
)
systemctl() {
  case $1 in
    is-active) cat "$ROOT_OF_HOSTS/$host/state" ;;
    stop) echo inactive > "$ROOT_OF_HOSTS/$host/state" ;;
    start | restart | reload-or-restart) echo active > "$ROOT_OF_HOSTS/$host/state" ;;
    show) cat "$ROOT_OF_HOSTS/$host/limit" ;;
    reload) grep -qx active "$ROOT_OF_HOSTS/$host/state" ;;
  esac
}
curl() {
  local url=${*: -1}
  local address=${url#*//}
  if [[ $url == */cluster ]]; then cat status; else grep -qsx active "../${address%%:*}/state"; fi
}
apt-get() { :; }
chown() { :; }
nft() { :; }
runuser() { :; }
deskraft() { [[ $* != *status* ]] || echo '{"may_fail": 1}'; }
"""
CONFIG = """\
secret_file: secret  # not ca_file: certs/ca.key
tls: {cert_file: "certs/{id}.pem", key_file: 'certs/{id}.key'}
smtp:
  password_file: ./mail password
s3: {credentials_file: private/{id}.s3 , ca_file: /dev/null}
syslog: {ca_file: only-on-the-hosts.pem}
"""


@dataclass
class Site:
    """A workstation and three hosts, whose nodes are stopped."""

    root: Path

    @property
    def desk(self) -> Path:
        return self.root / "workstation"

    def host(self, number: int) -> Path:
        return self.root / f"10.0.0.{number}"

    def data(self, number: int) -> Path:
        return self.host(number) / "var/lib/deskraft"

    def states(self) -> list[str]:
        return [file.read_text().strip() for file in sorted(self.root.glob("*/state"))]

    def type(self, commands: str) -> subprocess.CompletedProcess[str]:
        done = subprocess.run(
            ["bash", "-c", f'{STAND_INS}. "$0" 2> /dev/null\n{commands}', ROOT / "deploy/runbook.sh"],
            cwd=self.desk,
            env={"PATH": restricted_path(self.root), "ROOT_OF_HOSTS": str(self.root)},
            stdin=subprocess.DEVNULL,
            capture_output=True,
            text=True,
            check=False,
        )
        assert_programs_were_found(done.stderr)
        return done

    def play(self, page: str) -> subprocess.CompletedProcess[str]:
        return self.type("".join(blocks_of(page)))


def write(path: Path, text: str) -> None:
    path.parent.mkdir(parents=True, exist_ok=True)
    path.write_text(text)


@pytest.fixture
def site(tmp_path: Path) -> Site:
    installed("jq")
    site = Site(tmp_path / "var/any site")  # A contributor's TMPDIR may have such a path.
    for name in ("deskraft.deb", "secret", "environment", "certs/ca.pem", "certs/ca.key"):
        write(site.desk / name, "current")
    write(site.desk / "cluster.yml", CONFIG)
    write(site.desk / "members/addresses", "".join(f"n{i} 10.0.0.{i}:8001\n" for i in NUMBERS))
    for number in NUMBERS:
        write(site.desk / f"certs/n{number}.pem", "current")
        write(site.desk / f"certs/n{number}.key", "current")
        write(site.desk / f"members/n{number}/n{number}.join.yml", "from the folder")
        write(site.data(number) / f"n{number}/identity.json", "good")
        write(site.host(number) / "state", "inactive\n")
        (site.host(number) / "etc/deskraft").mkdir(parents=True)
        (site.host(number) / "var/cache").mkdir()
    return site


def contents(folder: Path) -> dict[str, str]:
    return {str(file.relative_to(folder)): file.read_text() for file in folder.rglob("*") if file.is_file()}


def test_program_without_a_stand_in_does_not_run_and_fails_the_test(site: Site) -> None:
    with pytest.raises(AssertionError, match="uname: command not found"):
        site.type("on n1 uname")


@pytest.mark.parametrize("state", ["inactive", "active"])
def test_start_takes_only_join_file_and_data_from_an_outdated_folder(site: Site, state: str) -> None:
    write(site.host(1) / "state", state)
    outdated = (
        "secret",
        "environment",
        "certs/ca.pem",
        "certs/n1.pem",
        "certs/n1.key",
        "mail password",
        "options",
    )
    for name in (*outdated, "cluster.yml"):
        write(site.desk / "members/n1" / name, "old")
    for name in ("mail password", "options", "n1.join.yml", "recovery.key", "vault/s3"):
        write(site.desk / name, "current")
    (site.desk / "private").mkdir()
    (site.desk / "private/n1.s3").symlink_to("../vault/s3")
    assert site.type("start n1").returncode == 0
    delivered = contents(site.host(1) / "etc/deskraft")
    assert delivered.pop("cluster.yml").startswith(CONFIG)
    assert delivered.pop("n1.join.yml") == "from the folder"
    assert delivered == dict.fromkeys((*outdated, "private/n1.s3"), "current")
    assert (site.host(1) / "etc/deskraft/private/n1.s3").stat().st_mode & 0o077 == 0


def test_start_needs_the_current_secret_but_no_environment(site: Site) -> None:
    write(site.desk / "members/n1/n1.data/identity.json", "restored")
    write(site.desk / "members/n1/secret", "old")
    (site.desk / "secret").rename(site.desk / "elsewhere")
    assert site.type("start n1").returncode and site.type("send_config n1").returncode
    assert not contents(site.host(1) / "etc")
    (site.desk / "elsewhere").rename(site.desk / "secret")
    (site.desk / "environment").unlink()
    assert site.type("start n1").returncode == 0
    assert (site.host(1) / "etc/deskraft/n1.data/identity.json").read_text() == "restored"


@pytest.mark.parametrize(
    ("leader_id", "has_data", "host"),
    [(None, True, "10.0.0.1"), (None, False, "other"), ("n1", True, "other")],
)
def test_survivor_without_leader_keeps_the_addresses_of_a_restore(
    site: Site, leader_id, has_data, host
) -> None:
    if has_data:
        (site.desk / "members/n1/n1.data").mkdir()
    status = {"leader_id": leader_id, "members": [{"id": "n1", "api": "other:8001"}]}
    write(site.desk / "status", json.dumps(status))
    assert site.type("api_of n1").stdout == f"{host}:8001\n"


@pytest.mark.parametrize("page", ["restore", "undo-restore"])
def test_stop_line_passes_over_a_dead_host_which_never_counts_as_stopped(site: Site, page: str) -> None:
    site.type("each on 'systemctl start'")
    shutil.rmtree(site.host(1))
    assert site.type("each on 'systemctl stop'").returncode
    assert site.states() == ["active", "active"]
    assert "the host of n1, 10.0.0.1: systemctl stop" in site.type(stop_line_of(page)).stderr
    assert site.states() == ["inactive", "inactive"]
    assert site.type("require_stopped n1").returncode


@pytest.mark.parametrize("command", ["try_on n1 true", "send_certificate n1", "try_wipe 10.0.0.1"])
def test_only_an_unreachable_host_is_passed_over(site: Site, command: str) -> None:
    done = site.type(f"ssh() {{ return 1; }}; {command}")
    assert done.returncode and "NOT DONE" not in done.stderr


def test_guard_does_not_advise_deleting_restored_data_for_a_dead_host(site: Site) -> None:
    (site.desk / "members/n2/n2.data").mkdir()
    shutil.rmtree(site.host(2))
    done = site.type("start_all")
    assert done.returncode and site.states() == ["inactive", "inactive"]
    assert "--host n2=" in done.stderr and "rm -r" not in done.stderr


def test_renewal_passes_over_a_dead_host_and_starts_an_exited_node(site: Site) -> None:
    shutil.rmtree(site.host(1))
    write(site.host(2) / "state", "failed")
    write(site.host(3) / "state", "active")
    assert "run: send_certificate n1" in site.play("certificate").stderr
    assert site.states() == ["active", "active"]
    assert (site.host(3) / "etc/deskraft/certs/n3.pem").exists()


@pytest.mark.parametrize(
    ("settings", "sent"),
    [
        ("", {"certs/n1.pem", "certs/n1.key"}),
        (
            "tls:  # public\n  cert_file: site.crt\n\n# a comment\n  key_file: './site key'\n"
            'peer_tls: {cert_file: "certs/{id}.pem", key_file: "certs/{id}.key",\n  ca_file: certs/ca.pem}\n',
            {"site.crt", "site key", "certs/n1.pem", "certs/n1.key", "certs/ca.pem"},
        ),
        (
            "tls: {cert_file: /etc/ssl/own.crt, key_file: own.key}\n"
            "peer_tls:\n  cert_file: /etc/deskraft/certs/{id}.pem\n  key_file: /etc/deskraft/certs/{id}.key\n",
            {"certs/n1.pem", "certs/n1.key"},
        ),
    ],
    ids=["private", "public", "absolute"],
)
def test_renewal_sends_only_the_files_of_tls_and_peer_tls(site: Site, settings: str, sent: set[str]) -> None:
    config = re.sub(r"(?m)^tls:.*\n", settings, CONFIG) if settings else CONFIG
    write(site.desk / "cluster.yml", f"{config}nats:\n  cert_file: nats.crt\n")
    for name in ("site.crt", "site key", "mail password", "private/n1.s3", "nats.crt"):
        write(site.desk / name, "current")
    write(site.host(1) / "etc/deskraft/cluster.yml", "the host's own")
    done = site.play("certificate")
    assert done.returncode == 0
    assert contents(site.host(1) / "etc/deskraft") == {
        "cluster.yml": "the host's own",
        **dict.fromkeys(sent, "current"),
    }
    assert ("own.key is not in this folder" in done.stderr) == ("own.key" in settings)


@pytest.mark.parametrize("lacking", ["key", "setting"])
def test_renewal_fails_without_files_to_send(site: Site, lacking: str) -> None:
    if lacking == "key":
        (site.desk / "certs/n1.key").unlink()
    else:
        write(site.desk / "cluster.yml", "secret_file: secret\n")
    assert site.type("send_certificate n1").returncode
    assert not contents(site.host(1) / "etc") and site.states()[0] == "inactive"


@pytest.mark.parametrize(
    ("page", "settings", "is_set"),
    [
        ("backup", '{"backups": null}', True),
        ("backup", '{"backups": {"keep": 100}}', False),
        ("backup", "", False),
        ("backup-old", '{"backups": {"keep": 100}}', False),
    ],
)
def test_schedule_is_set_only_if_the_cluster_has_none(site: Site, page, settings, is_set) -> None:
    recorder = f"""deskraft() {{ echo "$*" >&2; [[ $* != *--json ]] || printf '{settings}'; }}\n"""
    calls = site.type(recorder + "".join(blocks_of(page))).stderr
    assert ("--every" in calls) == is_set
    assert ("cluster reload" in calls) == (page == "backup-old")


@pytest.mark.parametrize("page", ["backup-old", "disk-full"])
def test_page_keeps_the_mode_of_the_share_and_the_system_journal(page: str) -> None:
    assert not re.search(r"install -d|chown|chmod|--vacuum", "".join(blocks_of(page)))


@pytest.mark.parametrize(("limit", "is_raised"), [("1024", True), ("1048576", False), ("infinity", False)])
def test_limit_of_open_files_is_never_lowered(site: Site, limit: str, is_raised: bool) -> None:
    write(site.host(2) / "state", "active")
    write(site.host(2) / "limit", limit)
    assert site.play("open-files").returncode == 0
    assert bool(list(site.host(2).rglob("open-files.conf"))) == is_raised


def test_new_addresses_change_only_the_nodes(site: Site) -> None:
    others = (
        "trusted_proxies: [10.0.0.10]\nsmtp: {host: 10.0.0.25}\nsyslog: {server: 'tls://10.0.0.3:6514'}\n"
    )
    nodes = 'nodes:\n  n3: {{raft: "{0}:7001", api: "{0}:8001"}}\n  n4:\n    raft: {1}:7001\n'
    write(site.desk / "cluster.yml", nodes.format("10.0.0.3", "10.0.0.4") + others)
    shutil.copy(ROOT / "deploy/firewall/deskraft.nft", site.desk)
    site.play("move")
    assert (site.desk / "cluster.yml").read_text() == nodes.format("10.0.0.6", "10.0.0.4") + others
    site.type(stop_line_of("restore"))
    assert site.type(blocks_of("renumber")[0]).returncode == 0
    assert (site.desk / "cluster.yml").read_text() == nodes.format("10.0.1.6", "10.0.1.4") + others
    assert site.type("api_of n2").stdout == "10.0.1.2:8001\n"
    rules = (site.desk / "deskraft.nft").read_text()
    assert "{ 10.0.1.1-10.0.1.6 }" in rules and "{ 10.0.0.100 }" in rules


def test_guard_that_offers_turning_back_names_the_replaced_certificate(site: Site) -> None:
    (site.desk / "members/n2/n2.data").mkdir()
    write(site.host(2) / "state", "active")
    advice = site.type("start_all").stderr
    assert "rm -r members" in advice and "certs issue ID --host" in advice


def test_retiring_passes_over_a_dead_host_and_names_it(site: Site) -> None:
    shutil.rmtree(site.host(1))
    assert "run: wipe 10.0.0.1" in site.play("retire").stderr
    assert not site.data(2).exists() and site.data(3).exists()


def test_rollback_starts_a_node_that_has_exited_and_says_what_it_awaits(site: Site) -> None:
    write(site.host(1) / "state", "failed")
    definition = blocks_of("rolling-upgrade")[0].splitlines()[0]
    done = site.type(f"{definition}\nupgrade n1")
    assert done.returncode == 0 and site.states()[0] == "active"
    assert "until n1 is ready" in done.stderr and "journalctl --unit deskraft@n1" in done.stderr


def test_rotation_can_be_continued_from_any_line_that_sends_the_secret(site: Site) -> None:
    write(site.desk / "secret", "old\nbackup-key key\n")
    lines = blocks_of("secure")[-1].splitlines(keepends=True)
    assert site.type("".join(lines + lines[2:] + lines[4:])).returncode == 0
    new, *others = (site.host(3) / "etc/deskraft/secret").read_text().splitlines()
    assert len(new) == 64 and others == ["old", "backup-key key"]
    assert site.type("".join(lines[2:])).returncode, "a new terminal does not have the new secret"
    assert (site.desk / "secret").read_text().splitlines() == [new, *others]


def restore(site: Site, mark: str, reached: tuple[int, ...]) -> None:
    """Leave the files of a restore whose data has been installed on the `reached` hosts."""
    write(site.desk / "members/set-aside", "".join(f"n{i}.old-{mark}\n" for i in NUMBERS))
    for number in NUMBERS:
        folder = site.data(number) / f"n{number}"
        if number in reached:
            folder.rename(f"{folder}.old-{mark}")
        else:
            folder = site.desk / f"members/n{number}/n{number}.data"
        write(folder / "identity.json", mark)


def identities(site: Site) -> list[str]:
    return [(site.data(number) / f"n{number}/identity.json").read_text() for number in NUMBERS]


@pytest.mark.parametrize("reached", [(), (1,), NUMBERS])
def test_interrupted_restore_is_undone_also_twice_and_cannot_be_completed(site: Site, reached) -> None:
    restore(site, "aaaa", reached)
    write(site.host(2) / "etc/deskraft/n2.data/identity.json", "aaaa")
    for _ in range(2):
        site.type(stop_line_of("undo-restore"))
        assert site.play("undo-restore").returncode == 0
        assert identities(site) == ["good"] * 3 and site.states() == ["active"] * 3
    assert not list(site.root.rglob("*.data"))


def test_undo_that_was_interrupted_anywhere_is_continued_and_leaves_earlier_restores(site: Site) -> None:
    restore(site, "aaaa", NUMBERS)
    restore(site, "bbbb", NUMBERS)
    assert site.type("undo n1").returncode == 0
    (site.data(2) / "n2").rename(site.data(2) / "n2.undone-bbbb")
    assert site.play("undo-restore").returncode == 0
    assert identities(site) == ["aaaa"] * 3


@pytest.mark.parametrize("doubt", ["earlier restore", "fresh host", "no list"])
def test_undo_changes_no_host_if_it_is_unsure(site: Site, doubt: str) -> None:
    restore(site, "aaaa", NUMBERS)
    if doubt == "earlier restore":
        restore(site, "bbbb", (1,))
    elif doubt == "fresh host":
        shutil.rmtree(site.data(3) / "n3.old-aaaa")
    else:
        (site.desk / "members/set-aside").unlink()
    before = [contents(site.host(number)) for number in NUMBERS]
    assert site.play("undo-restore").returncode
    assert [contents(site.host(number)) for number in NUMBERS] == before
    assert not list(site.desk.rglob("*.data"))


def test_undo_goes_on_without_a_dead_host(site: Site) -> None:
    restore(site, "aaaa", NUMBERS)
    shutil.rmtree(site.host(3))
    assert site.play("undo-restore").returncode
    section = text_of("undo-restore").partition("## If a host is dead")[2]
    for command in re.findall(r"`([^`\n]* && [^`\n]*)`", section):
        assert site.type(command).returncode == 0
    assert [(site.data(number) / f"n{number}/identity.json").read_text() for number in (1, 2)] == ["good"] * 2
    assert site.states() == ["active"] * 2


def test_restore_page_checks_the_backup_before_it_stops_a_node_and_compares_again() -> None:
    before, _, after = text_of("restore").partition(stop_line_of("restore"))
    check, real_restore, _ = blocks_of("restore")
    assert check in before and "--also ." in check and "--drill" in check
    assert real_restore in after and "--also ." in real_restore


def test_restore_page_starts_no_node_without_restored_data(site: Site) -> None:
    assert site.type(blocks_of("restore")[-1]).returncode
    assert site.states() == ["inactive"] * 3
