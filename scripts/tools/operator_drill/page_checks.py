"""For each runbook page: the setup before its commands run, and the checks afterwards."""

import shutil
import socket
from collections.abc import Callable
from contextlib import suppress

from deskraft.client.errors import DeskraftError, Refused
from scripts.tools.operator_drill.hosts import BUILD, STRANGER, WORKSTATION, expect, wait
from scripts.tools.operator_drill.python_install import NEWEST, PYTHON
from scripts.tools.operator_drill.runbook_runner import PASSWORD, Stage, blocks_of, query, stop_line_of

RELEASE = BUILD / "release"
THREE = (1, 2, 3)
LATER = (4, 5, 6)  # The members' hosts once the first three have been given up.
RESTORED = (4, 5, 7)  # The members' hosts after the restore, in which host 6 is dead.
BACKUPS = "/var/backups/deskraft"
SCHEDULED_BACKUPS = f"{BACKUPS}/scheduled"  # The folder that the pages name.
OWN_BACKUPS = f"{BACKUPS}/own"  # The folder of the operator's own schedule, which no page may replace.
FAKETIME = "/usr/lib/*/faketime/libfaketimeMT.so.1"
DAY_SECONDS = 86_400
EXPIRY_SECONDS = 60  # A certificate that is to expire lasts this long, so that every node loads it in time.
# No schedule uses this bucket, so it is never contacted.
S3_SETTING = 's3: {endpoint: "http://127.0.0.1:9", credentials_file: s3-credentials}'
S3_CREDENTIALS = r"[default]\naws_access_key_id = first\naws_secret_access_key = example\n"
# The workstation's files that cannot be made again, or that the operator has edited.
KEPT_FILES = "recovery.key certs/ca.key deskraft.nft /etc/prometheus/prometheus.yml"


def _prepare(stage: Stage) -> None:
    """Boot fresh hosts and follow the installation page up to the point where the nodes are started."""
    stage.hosts.clear()
    stage.booked.clear()
    stage.hosts.fresh(WORKSTATION, *THREE)
    shutil.copytree(RELEASE, stage.folder)
    stage.open("install")
    stage.play(3)
    stage.admin_password = (stage.folder / "environment").read_text().strip().partition("=")[2]


def _restart_n2_with(stage: Stage, settings: str) -> None:
    folder = stage.hosts.root(2) / "etc/systemd/system/deskraft@.service.d"
    folder.mkdir(exist_ok=True)
    (folder / "fault.conf").write_text(f"[Service]\n{settings}\n")
    stage.hosts.shell(2, "systemctl daemon-reload; systemctl restart deskraft@n2")
    stage.type("wait_ready n2")


def _install(stage: Stage) -> None:
    _prepare(stage)
    stage.play()
    stage.hosts.shell(
        1, "systemd-analyze security --threshold=25 deskraft@n1; test ! -e /etc/deskraft/certs/ca.key"
    )
    before = stage.invocations()
    stage.hosts.shell(1, "systemctl kill --signal=KILL deskraft@n1")
    wait(lambda: stage.invocations() != before, "systemd does not restart a killed node")
    stage.type("wait_ready n1")


def _secure(stage: Stage) -> None:
    expect(stage.play().count("applied secret") == 6, "not every member took up both steps")
    stage.hosts.shell(3, "test ! -s /etc/deskraft/environment")


def _firewall(stage: Stage) -> None:
    def open_to(number: int) -> list[int]:
        ports = []
        for port in (7001, 8001, 9101):
            with socket.socket() as probe:
                probe.settimeout(5)
                probe.bind((f"10.0.0.{number}", 0))
                if probe.connect_ex(("10.0.0.1", port)) == 0:
                    ports.append(port)
        return ports

    stage.play(1)
    stage.type("echo '# edited' >> deskraft.nft")
    stage.play()
    stage.hosts.shell(1, "systemctl restart nftables")  # Reload the firewall rules, as a reboot would.
    found = [open_to(number) for number in (2, WORKSTATION, STRANGER)]
    expect(
        found == [[7001, 8001, 9101], [8001, 9101], [8001]],
        f"open to a member, Prometheus, a stranger: {found}",
    )


def _open_files(stage: Stage) -> None:
    _restart_n2_with(stage, "LimitNOFILE=1024")
    expect("open files is 1024" in stage.findings(), "the doctor overlooks the limit")
    stage.play()
    expect(not stage.findings(), "the limit is not raised")
    stage.hosts.shell(2, "sed -i s/65536/70000/ /etc/systemd/system/deskraft@.service.d/open-files.conf")
    stage.hosts.shell(2, "systemctl daemon-reload")
    expect("already 70000" in stage.repeat(), "the page lowers a higher limit")


def _watch(stage: Stage) -> None:
    stage.play()
    wait(lambda: len(query("up==1")) == 3, "Prometheus does not see three nodes")
    stage.type("echo '# edited' >> /etc/prometheus/prometheus.yml")


def _backup(stage: Stage) -> None:
    stage.play()
    wait(lambda: any(stage.hosts.shell(i, f"ls {SCHEDULED_BACKUPS}") for i in THREE), "no scheduled backup")
    stage.type(f"each on 'install -d -o deskraft -g deskraft -m 0750 {OWN_BACKUPS}'")
    stage.type(f"deskraft cluster backups --every 5h --keep 100 --to {OWN_BACKUPS}")
    wait(lambda: any(stage.hosts.shell(i, f"ls {OWN_BACKUPS}") for i in THREE), "no backup in the new folder")


def _schedule(stage: Stage) -> str:
    return stage.type("deskraft cluster backups --json | jq .backups")


def _backup_old(stage: Stage) -> None:
    schedule = _schedule(stage)
    expect(OWN_BACKUPS in schedule, f"an earlier page has replaced the schedule: {schedule}")
    for number in THREE:
        stage.hosts.shell(
            number,
            f"cd {OWN_BACKUPS}; chown root .; for f in $(ls); do mv $f desks-20200101T000000Z-1-${{f##*-}}; done",
        )
    stage.noticed()
    stage.book()
    stage.play(1)
    stage.type(f"each on 'chown deskraft {OWN_BACKUPS}'")
    stage.play()
    expect(_schedule(stage) == schedule, "the page has changed the schedule")
    stage.healthy()
    # The fresh hosts of later pages have only the package's folder.
    stage.type(f"deskraft cluster backups --every 5h --keep 100 --to {BACKUPS}")
    stage.type(f"each on 'rm -r {OWN_BACKUPS} {SCHEDULED_BACKUPS}'")


def _disk_full(stage: Stage) -> None:
    def refusal() -> str:
        try:
            stage.book()
        except Refused as refused:
            return refused.code
        return ""

    fill = "fallocate --length $(($(df --output=avail -m / | tail -1) - 70))M /var/cache/apt/archives/old.deb"
    stage.hosts.shell(2, fill)
    wait(stage.findings, "the doctor overlooks the disk")
    stage.book()
    stage.hosts.shell(3, fill)
    stage.noticed()
    wait(lambda: refusal() == "no-room", "bookings are not refused")
    stage.book(0)
    stage.play()
    wait(lambda: not refusal(), "bookings are still refused")


def _clock(stage: Stage) -> None:
    library = stage.hosts.shell(2, f"ls {FAKETIME}").strip()
    _restart_n2_with(
        stage,
        f"Environment=LD_PRELOAD={library} FAKETIME=+30 FAKETIME_DONT_FAKE_MONOTONIC=1 FAKETIME_FORCE_MONOTONIC_FIX=0",
    )
    stage.noticed()
    stage.book()
    stage.play()
    _restart_n2_with(stage, "")  # Remove the clock offset, simulating a correction by NTP.


def _certificate(stage: Stage) -> None:
    stage.type("deskraft cluster certs renew n2 --days 3; send_config n2; deskraft cluster reload")
    stage.noticed()
    stage.book()
    before = stage.invocations()
    stage.hosts.shell(3, "echo '# edited on the host' >> /etc/deskraft/cluster.yml")
    stage.play()
    stage.healthy()
    expect(stage.invocations() == before, "a node has restarted")
    expect("edited" in stage.hosts.shell(3, "cat /etc/deskraft/cluster.yml"), "the renewal sends other files")
    _let_certificates_expire(stage)
    stage.hosts.shell(1, "systemctl restart deskraft@n1")
    wait(
        lambda: stage.hosts.shell(1, "systemctl is-failed deskraft@n1"), "n1 runs with an expired certificate"
    )
    stage.open("certificate")
    stage.play()
    stage.healthy()
    expect(len(stage.invocations() - before) == 1, "not just n1 has restarted")


def _let_certificates_expire(stage: Stage) -> None:
    """Give every node a one-day certificate that was issued almost a day ago, and wait until clients refuse them all."""
    yesterday = f"LD_PRELOAD=$(ls {FAKETIME}) FAKETIME=-{DAY_SECONDS - EXPIRY_SECONDS}"
    stage.type(f"{yesterday} deskraft cluster certs renew --days 1; each send_certificate")
    wait(
        lambda: stage.type("read_members 2>&1").count("certificate has expired") == len(THREE),
        "the certificates do not expire",
    )


def _slow_member(stage: Stage) -> None:
    calls = "fsync,fdatasync,pwritev2"
    stage.type("deskraft cluster transfer n2")
    stage.hosts.shell(
        2,
        f"mkdir /mnt/fast; systemd-run strace -f -o /dev/null -e trace={calls} -e inject={calls}:delay_exit=150ms "
        "-p $(systemctl show --value --property MainPID deskraft@n2)",
    )
    stage.book(60)
    stage.noticed()
    stage.play()
    stage.hosts.shell(2, "mountpoint /var/lib/deskraft")


def _upgrade(stage: Stage) -> None:
    stage.hosts.shell(2, "systemctl stop deskraft@n2")
    expect("n2 is not ready" in stage.repeat(), "the upgrade restarts a node while another is down")
    stage.type("on n2 'systemctl start deskraft@n2'; each wait_ready")
    before = stage.invocations()
    stage.play()
    expect(not stage.invocations() & before, "a node has not restarted")


def _python(stage: Stage) -> None:
    stage.hosts.shell(2, "systemctl stop deskraft@n2")
    expect("n2 is not ready" in stage.repeat(), "the update restarts a node while another is down")
    stage.type("on n2 'systemctl start deskraft@n2'; each wait_ready")
    stage.play()
    for number in THREE:
        # This is the program that the node's process runs, even if its file has been replaced.
        running = f"/proc/$(systemctl show --value --property MainPID deskraft@n{number})/exe"
        stage.hosts.shell(number, f"cmp {running} {PYTHON}; {PYTHON} --version | cmp - {NEWEST}")


def _skip_entry(stage: Stage) -> None:
    rules = "rules=$(find /opt/deskraft -path '*/statemachine/booking/bookings/cancellation.py' -type f)"
    defect = r"\ndef cancel_and_free(*_):\n    raise KeyError(0)\n"
    uncache = 'rm -f "${rules%/*}"/__pycache__/cancellation.*'
    plant = f"{rules}; cp $rules /root/rules; printf '{defect}' >> $rules; {uncache}"
    for number in THREE:
        stage.hosts.shell(number, f"{plant}; systemctl restart deskraft@n{number}")
        stage.type(f"wait_ready n{number}")
    with stage.client() as ada, suppress(DeskraftError):
        ada.login("ada", PASSWORD)
        ada.cancel(stage.booked[0], key="fails")
    # The workstation must reproduce the failure. `start` then installs the intact package on the hosts.
    stage.hosts.shell(WORKSTATION, plant)
    log = "journalctl --unit 'deskraft@*'"
    wait(lambda: any("--skip" in stage.hosts.shell(i, log) for i in THREE), "no node names the entry")
    wait(lambda: stage.type("each require_unready && echo down"), "a node stays ready")
    expect("step-skipped" in stage.play(), "the audit log lacks the skip")
    stage.hosts.shell(WORKSTATION, f"{rules}; cp /root/rules $rules; {uncache}")


def _after_new_hosts(fresh: tuple[int, ...], voters: tuple[int, ...]) -> Callable[[Stage], None]:
    def situation(stage: Stage) -> None:
        stage.hosts.fresh(*fresh)
        stage.play()
        wait(lambda: stage.voters() == list(voters), f"the voters are not on hosts {voters}")

    return situation


def _replace(stage: Stage) -> None:
    _after_new_hosts((2,), THREE)(stage)
    # The folder members/n2 now has the secret of the day of the replacement.
    stage.type(blocks_of("secure")[-1])
    rotated = (stage.folder / "secret").read_text()
    stage.type("on n2 'systemctl stop deskraft@n2'; start n2; wait_ready n2")
    expect(stage.hosts.shell(2, "cat /etc/deskraft/secret") == rotated, "start has put the old secret back")


def _fetch_new_scheduled_backup(stage: Stage) -> None:
    """Empty the hosts' backup folders, so that the leader makes a backup at once, and copy that to the workstation."""

    def hosts_with_backup() -> list[int]:
        return [number for number in LATER if stage.hosts.shell(number, f"ls {BACKUPS}")]

    stage.type(f"each on 'rm -f {BACKUPS}/*'")
    wait(hosts_with_backup, "no scheduled backup")
    stage.type(f"mkdir -p {SCHEDULED_BACKUPS}")
    stage.type(f"scp 'root@10.0.0.{hosts_with_backup()[0]}:{BACKUPS}/*.backup' {SCHEDULED_BACKUPS}")


def _restore(stage: Stage) -> None:
    stage.book()  # Only the scheduled backup has this booking.
    _fetch_new_scheduled_backup(stage)
    stage.book()
    expect("several clusters" in stage.repeat(), "the page chooses between the backups of several clusters")
    stage.type("rm latest.backup before-upgrade-* manual-*")
    expect("PROVED" in stage.play(1), "the backup is not checked first")
    stage.type("test -z \"$(find members -name '*.data')\"; each require_ready")
    # The first host of the list would accept its data, so `start_all` must check the others before it changes that one.
    stage.type("on n3 'systemctl stop deskraft@n3'")
    output = stage.repeat()
    expect("will be lost" in output and "only to a stopped node" in output, f"no refusal in:\n{output}")
    stage.type("test -e members/n3/n3.data; require_stopped n3")
    stage.book(0)
    stage.booked.pop()  # This booking was made after the backup, so the restore loses it.
    _restore_past_dead_host(stage)


def _restore_past_dead_host(stage: Stage) -> None:
    """The host of n3, the first in the list, is dead. The host of n5 is fresh, and n4 runs without a majority."""
    stage.hosts.lose(6)
    stage.hosts.fresh(5, 7)
    output = stage.type(f"exec 2>&1; {stop_line_of('restore')}; require_stopped n4")
    expect("NOT DONE" in output, f"the dead host is not named in:\n{output}")
    output = stage.repeat()
    expect("--host n3=" in output and "rm -r" not in output, f"wrong advice in:\n{output}")
    stage.type("sed -i s/-10.0.0.6/-10.0.0.7/ deskraft.nft")
    stage.left[0] = f"{stage.left[0].rstrip()} --host n3=10.0.0.7"
    stage.play(1)
    # The survivor runs again, as after a reboot. It must not bring the old addresses back.
    stage.hosts.shell(4, "systemctl start deskraft@n4")
    wait(lambda: "it has no leader" in stage.type("read_members 2>&1"), "n4 does not answer")
    stage.type(stop_line_of("restore"))
    _after_new_hosts((), RESTORED)(stage)


def _undo_restore(stage: Stage) -> None:
    """The host of n4 also has the folders that the recovery and the earlier restore have set aside."""
    stage.type(f"rm *.backup {SCHEDULED_BACKUPS}/*; deskraft cluster backup latest.backup")
    stage.book()
    before_restore = stage.booked.copy()
    stage.booked.pop()
    check, *rest = blocks_of("restore")
    stage.type("\n".join([check, stop_line_of("restore"), *rest]))
    stage.book()
    expect("a node is running" in stage.repeat(), "the page changes a running cluster")
    # The second time, the page must leave the data that it has put back.
    for _ in range(2):
        stage.type(stop_line_of("undo-restore"))
        stage.open("undo-restore")
        stage.play()
    stage.booked = before_restore


def _renumber(stage: Stage) -> None:
    stage.hosts.renumber(*RESTORED)
    # Restart the nodes, as after a move of the office. They can no longer listen on their addresses.
    for number in RESTORED:
        stage.hosts.shell(number, "systemctl restart 'deskraft@*'")
    _after_new_hosts((), RESTORED)(stage)
    expect(not list(stage.folder.glob("members/*/*.data")), "the workstation keeps the members' data")


def _shut_down(stage: Stage) -> None:
    stage.play()
    for number in (*THREE, *RESTORED):
        left = stage.hosts.shell(
            number,
            "test ! -e /opt/deskraft; find /etc /var/lib -name 'deskraft*'; ps -u deskraft -o args= || true",
        )
        expect(not left, f"left on host {number}: {left}")
    # The hosts share one network namespace, so their firewall rules would outlive them and block the next cluster.
    stage.hosts.shell(RESTORED[0], "nft flush ruleset")


def _ansible(stage: Stage) -> None:
    def play() -> str:
        stage.open("ansible")
        return stage.play()

    _prepare(stage)
    # Pipelining makes Ansible faster.
    (stage.folder / "ansible.cfg").write_text("[connection]\npipelining = true\n")
    stage.type(f"umask 077; echo '{S3_SETTING}' >> cluster.yml; printf '{S3_CREDENTIALS}' > s3-credentials")
    play()
    stage.type("deskraft login admin")
    stage.book()
    before = stage.invocations()
    stage.type("deskraft cluster certs renew n2")
    stage.hosts.shell(1, "sed -i s/first/second/ /etc/deskraft/s3-credentials")
    expect(play().count("changed=0") == 2, "a second run changes other hosts than n2")
    expect(len(stage.invocations() - before) == 1, "not just n2 has restarted")
    _ansible_refusals(stage)


def _ansible_refusals(stage: Stage) -> None:
    """The playbook has a new certificate for n1, but must not restart it."""

    def expect_refusal(reason: str) -> None:
        before = stage.invocations()
        (block,) = blocks_of("ansible")
        output = stage.type(f"{block.rstrip()} --extra-vars deskraft_ready_retries=2 || echo refused")
        expect(reason in output and output.endswith("refused\n"), f"no refusal in:\n{output}")
        expect(stage.invocations() == before, "a node has restarted")

    stage.type("deskraft cluster certs renew n1; mkdir members/n3/n3.data")
    expect_refusal("holds restored data")
    stage.type("rmdir members/n3/n3.data")
    stage.hosts.fresh(4, 5)
    stage.type("".join(blocks_of("grow")))
    stage.type("for id in n4 n5; do on $id 'systemctl stop deskraft@$id'; done")
    expect_refusal("none may fail")
    stage.type("for id in n4 n5; do on $id 'systemctl start deskraft@$id'; done")


SITUATIONS: dict[str, Callable[[Stage], None]] = {
    "install": _install,
    "secure": _secure,
    "firewall": _firewall,
    "open-files": _open_files,
    "watch": _watch,
    "backup": _backup,
    "backup-old": _backup_old,
    "disk-full": _disk_full,
    "clock": _clock,
    "certificate": _certificate,
    "slow-member": _slow_member,
    "rolling-upgrade": _upgrade,
    "python": _python,
    "skip-entry": _skip_entry,
    "replace": _replace,
    "grow": _after_new_hosts((4, 5), (1, 2, 3, 4, 5)),
    "move": _after_new_hosts((6,), (1, 2, 4, 5, 6)),
    "retire": _after_new_hosts((), LATER),
    "lost-majority": _after_new_hosts((5, 6), LATER),
    "restore": _restore,
    "undo-restore": _undo_restore,
    "renumber": _renumber,
    "shut-down": _shut_down,
    "ansible": _ansible,
}


def play(stage: Stage, page: str) -> None:
    """Run one runbook page twice. After each run, check that `cluster doctor` finds nothing, no booking is lost, and booking works.

    Raise `DrillError` on failure.
    """
    stage.open(page)
    SITUATIONS[page](stage)
    expect(not stage.left, f"{len(stage.left)} blocks were not played")
    if page == "shut-down":
        return
    stage.healthy()
    stage.book()
    if page == "ansible":  # Its situation includes the second run.
        return
    checksums = f"sha256sum {KEPT_FILES} || true"
    before = stage.type(checksums)
    stage.repeat()
    expect(stage.type(checksums) == before, f"the second run has changed one of {KEPT_FILES}")
    stage.healthy()
    stage.book()
