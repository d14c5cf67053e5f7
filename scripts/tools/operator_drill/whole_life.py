"""Takes a TLS cluster through its whole life on loopback, starting each member from the folder that Deskraft wrote for it.

A host is a folder, so this part of the drill needs neither root nor containers. It does not use
`running_cluster`, because the folders and the commands that Deskraft prints are what it tests.
"""

import json
import os
import re
import shlex
import shutil
import subprocess
import sys
from collections.abc import Callable, Iterator, Sequence
from contextlib import closing
from datetime import UTC, datetime, timedelta
from functools import partial
from pathlib import Path

from scripts.tools.operator_drill.hosts import expect, wait
from scripts.tools.ports import free_ports

INITIAL_MEMBERS = ("n1", "n2", "n3")
START = "deskraft node --config cluster.yml --id {}"
COMMAND_SECONDS = 180.0
STOP_SECONDS = 30.0


class Life:
    """An operator's workstation and the members' hosts, all inside one folder."""

    def __init__(self, folder: Path) -> None:
        self._folder = folder
        self._workstation = folder / "workstation"
        self._workstation.mkdir()
        self._environment = {"PATH": f"{Path(sys.executable).parent}:{os.defpath}", "LANG": "C.UTF-8"}
        self._operator = {
            "XDG_CONFIG_HOME": str(folder / "sessions"),
            "SSL_CERT_FILE": str(self._workstation / "certs/ca.pem"),
        }
        self._nodes: dict[str, subprocess.Popen[bytes]] = {}
        self._apis: dict[str, str] = {}
        self._booked: list[str] = []

    def type(self, command: str) -> str:
        """Run a command on the workstation, and return its standard output. Raise `DrillError` if it fails."""
        servers = ",".join(f"https://{self._apis[node_id]}" for node_id in self._nodes)
        done = subprocess.run(
            shlex.split(command),
            cwd=self._workstation,
            env={**self._environment, **self._operator, "DESKRAFT_SERVER": servers},
            stdin=subprocess.DEVNULL,
            capture_output=True,
            text=True,
            timeout=COMMAND_SECONDS,
            check=False,
        )
        expect(not done.returncode, f"exit status {done.returncode} of {command}\n{done.stdout}{done.stderr}")
        return done.stdout

    def found(self) -> None:
        """Create the files of a new cluster, start its three members and log in."""
        hosts = []
        for node_id in INITIAL_MEMBERS:
            api, raft = free_ports(2)
            self._apis[node_id] = f"127.0.0.1:{api}"
            hosts.append(f"--host 127.0.0.1:{api}:{raft}")
        key = self.type(f"deskraft init {' '.join(hosts)} --registration invitation")
        (self._workstation / "recovery.key").write_text(key)
        variable, _, password = (self._workstation / "environment").read_text().strip().partition("=")
        self._operator["DESKRAFT_PASSWORD"] = password
        self._start_all(INITIAL_MEMBERS, {variable: password})

    def add(self, node_id: str) -> None:
        """Add a member on a new host."""
        raft, api = (f"127.0.0.1:{port}" for port in free_ports(2))
        self._apis[node_id] = api
        self._follow(node_id, self.type(f"deskraft cluster add {node_id} --raft {raft} --api {api}"))

    def replace(self, node_id: str) -> None:
        """Destroy a member's host with all its files, and replace the member."""
        self._kill(node_id)
        shutil.rmtree(self._folder / node_id)
        printed = []

        def replaced() -> bool:  # The cluster refuses until it has noticed that the member is down.
            printed.append(self.type(f"deskraft cluster replace {node_id} --yes"))
            return True

        wait(replaced, f"{node_id} cannot be replaced")
        self._follow(node_id, printed[0])

    def retire(self, node_id: str) -> None:
        """Remove a member, and check that its node stops by itself."""
        self.type(f"deskraft cluster remove {node_id} --yes")
        expect(self._nodes[node_id].wait(STOP_SECONDS) == 0, f"the removed {node_id} did not exit with 0")
        del self._nodes[node_id]
        # A stored session is sent only to the servers that were known at the log-in.
        self.type("deskraft login admin")

    def restart_all(self) -> None:
        """Kill all nodes, and start each one with the same command as before."""
        for node_id in self._kill_all():
            self._start(node_id, START.format(node_id), {})

    def lose_majority(self, survivor: str) -> None:
        """Destroy all hosts but one, and recover from its data."""
        members = self._kill_all()
        for node_id in set(members) - {survivor}:
            shutil.rmtree(self._folder / node_id)
        self.type(f"deskraft cluster recover --from ../{survivor}/data --members stored --out members --yes")
        self._start_all(members, {})

    def renumber(self) -> None:
        """Give every member another address and other ports."""
        members = self._kill_all()
        options = []
        for node_id in members:
            api, raft = free_ports(2)
            self._apis[node_id] = f"localhost:{api}"
            options.append(f"--from ../{node_id}/data --host {node_id}=localhost:{api}:{raft}")
        self.type(f"deskraft cluster recover {' '.join(options)} --out members --yes")
        self._start_all(members, {})

    def restore(self) -> None:
        """Take a backup, destroy all hosts, and restore the backup. A calendar link must not survive."""
        self.type("deskraft calendar --new")
        self.type("deskraft cluster backup last.backup")
        members = self._kill_all()
        for node_id in members:
            shutil.rmtree(self._folder / node_id)
        report = self.type(
            "deskraft cluster restore last.backup --identity recovery.key --members stored --out members"
        )
        expect("Calendar feeds (ended): 1" in report, f"the restore keeps the calendar link:\n{report}")
        self._start_all(members, {})

    def check(self) -> None:
        """Check that exactly the running nodes vote, that no booking is lost, and that a new one succeeds."""

        def voters() -> set[str]:
            members = json.loads(self.type("deskraft cluster members --json"))["members"]
            return {member["id"] for member in members if member["voter"] and member["reachable"]}

        wait(lambda: voters() == set(self._nodes), f"the voters are not {sorted(self._nodes)}")
        day = datetime.now(UTC).date() + timedelta(days=len(self._booked) + 1)
        self._booked.append(json.loads(self.type(f"deskraft book A1 {day} 10:00 --json"))["id"])
        history = self.type("deskraft history --json")
        expect(all(booking_id in history for booking_id in self._booked), f"a booking is lost: {history}")

    def close(self) -> None:
        """Kill all nodes."""
        self._kill_all()

    def _start_all(self, members: Sequence[str], variables: dict[str, str]) -> None:
        """Copy each member's folder to its host, start its node there, and log in."""
        for node_id in members:
            shutil.copytree(
                self._workstation / "members" / node_id, self._folder / node_id, dirs_exist_ok=True
            )
            self._start(node_id, START.format(node_id), variables)
        wait(lambda: self.type("deskraft login admin"), "the administrator cannot log in")

    def _kill_all(self) -> list[str]:
        """Kill all nodes, and return their ids."""
        members = list(self._nodes)
        for node_id in members:
            self._kill(node_id)
        return members

    def _follow(self, node_id: str, printed: str) -> None:
        """Do what the output says: copy the folder to the host, and run the command there."""
        match = re.search(r"^Wrote (\S+),.*\n  (deskraft node .*)$", printed, re.MULTILINE)
        expect(match, f"no folder and no command in:\n{printed}")
        assert match is not None
        shutil.copytree(self._workstation / match[1], self._folder / node_id)
        self._start(node_id, match[2], {})
        self.type(f"deskraft cluster promote {node_id}")

    def _start(self, node_id: str, command: str, variables: dict[str, str]) -> None:
        with (self._folder / f"{node_id}.log").open("ab") as log:
            self._nodes[node_id] = subprocess.Popen(
                # All hosts share this machine's /var/lib/deskraft, so each keeps its data in its own folder.
                [*shlex.split(command), "--data-dir", "data"],
                cwd=self._folder / node_id,
                env=self._environment | variables,
                stdin=subprocess.DEVNULL,
                stdout=log,
                stderr=log,
            )

    def _kill(self, node_id: str) -> None:
        node = self._nodes.pop(node_id)
        node.kill()
        node.wait()


def play(folder: Path) -> Iterator[str]:
    """Play the stages in the empty `folder`, which keeps the nodes' logs, and yield the name of each stage that has passed.

    Raise `DrillError` on failure.
    """
    with closing(Life(folder)) as life:
        stages: dict[str, list[Callable[[], None]]] = {
            "found": [life.found],
            "grow": [partial(life.add, "n4"), partial(life.add, "n5")],
            "replace n4": [partial(life.replace, "n4")],
            "retire n1, n2": [partial(life.retire, "n1"), partial(life.retire, "n2")],
            "replace n3": [partial(life.replace, "n3")],
            "retire n3": [partial(life.add, "n6"), partial(life.retire, "n3")],
            "replace n5": [partial(life.replace, "n5")],
            "lose the majority": [partial(life.lose_majority, "n5")],
            "new addresses": [life.renumber],
            "restore": [life.restore],
            "restart all": [life.restart_all],
        }
        for name, steps in stages.items():
            for step in steps:
                step()
            life.check()
            yield name
