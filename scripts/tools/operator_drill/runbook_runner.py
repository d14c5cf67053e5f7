"""Simulates the operator who types the runbook's commands, and a user whose bookings must survive them."""

import json
import re
import shlex
import urllib.request
from datetime import UTC, datetime, timedelta
from typing import Any

import aiohttp

from deskraft.client._sync_client import Client
from scripts.tools.cluster.cluster import ROOT
from scripts.tools.operator_drill.hosts import WORKSTATION, Hosts, expect, wait

RUNBOOK = ROOT / "docs/operating/runbook"
FOLDER = "root/desks"
PASSWORD = "a long pass phrase"
_BLOCK = re.compile(r"(<!-- not run: [^\n]*\n)?^```sh\n(.*?)^```$", re.DOTALL | re.MULTILINE)


def text_of(page: str) -> str:
    """Return the Markdown text of a runbook page."""
    return (RUNBOOK / f"{page}.md").read_text(encoding="utf-8")


def blocks_of(page: str) -> list[str]:
    """Return the shell blocks of a runbook page, except those marked `<!-- not run: … -->`."""
    return [block for reason, block in _BLOCK.findall(text_of(page)) if not reason]


def stop_line_of(page: str) -> str:
    """Return the command that stops all nodes. A page has it in its prose, so that no pasted block stops a cluster."""
    (line,) = re.findall(r"`(each [^`\n]*systemctl stop[^`\n]*)`", text_of(page))
    return str(line)


class Stage:
    """Runs runbook pages against the drill's cluster. `left` holds the current page's shell blocks that have not run yet."""

    def __init__(self, hosts: Hosts) -> None:
        self.hosts = hosts
        self.folder = hosts.root(WORKSTATION) / FOLDER
        self.page = self.admin_password = ""
        self.left: list[str] = []
        self.booked: list[str] = []
        self._day = datetime.now(UTC).date()

    def open(self, page: str) -> None:
        """Make this runbook page the current one, with all its shell blocks still to run."""
        self.page, self.left = page, blocks_of(page)

    def play(self, count: int | None = None) -> str:
        """Run the page's next `count` shell blocks (default: all remaining) verbatim, and return their output."""
        now = self.left[:count]
        del self.left[:count]
        # `bash -e` ignores a failure in the middle of `a && b`, so page_checks.py also checks each page's outcome.
        return "".join(map(self.type, now))

    def repeat(self) -> str:
        """Type all of the page's blocks, going on after failures as a terminal does. Return their output and errors."""
        return self.type(f"set +e +o pipefail; exec 2>&1\n{''.join(blocks_of(self.page))}true")

    def type(self, commands: str) -> str:
        """Run the commands in a new shell on the operator's workstation, and return their output."""
        begin = f"cd /{FOLDER}; export DESKRAFT_PASSWORD={shlex.quote(self.admin_password)}; test ! -e members || . /usr/share/deskraft/runbook.sh"
        return self.hosts.shell(WORKSTATION, f"{begin}\n{commands}")

    def client(self) -> Client:
        """Return a client for the drill's cluster that trusts the cluster's certificate authority."""
        # SSL_CERT_FILE cannot be used: aiohttp reads it at import time, before the certificate authority is created.
        aiohttp.connector._SSL_CONTEXT_VERIFIED.load_verify_locations(self.folder / "certs/ca.pem")
        return Client(self.type("echo $DESKRAFT_SERVER").strip())

    def book(self, count: int = 1) -> None:
        """Check that the user has exactly the bookings confirmed so far, then make `count` more."""
        with self.client() as ada:
            if not self.booked:
                ada.register("ada", PASSWORD, invitation=self._invitation())
            ada.login("ada", PASSWORD)
            found = [booking.id for booking in ada.history()]
            expect(
                sorted(found) == sorted(self.booked),
                f"bookings lost or added: {set(found) ^ set(self.booked)}",
            )
            for _ in range(count):
                self._day += timedelta(days=1)
                self.booked.append(ada.book_local("A1", self._day.isoformat(), "10:00").id)

    def _invitation(self) -> str:
        """Create an invitation and return its code. The runbook's cluster requires an invitation to register."""
        with self.client() as admin:
            admin.login("admin", self.admin_password)
            code = admin.people.invite().code
        assert code is not None
        return code

    def voters(self) -> list[int]:
        """Return the sorted host numbers of the voting members."""
        members = json.loads(self.type("deskraft cluster members --json"))["members"]
        return sorted(int(each["api"].partition(":")[0].split(".")[3]) for each in members if each["voter"])

    def invocations(self) -> set[str]:
        """Return the systemd invocation ids of nodes n1 to n3. A node's id changes when the node restarts."""
        return {
            self.hosts.shell(i, f"systemctl show --property InvocationID deskraft@n{i}") for i in (1, 2, 3)
        }

    def findings(self) -> str:
        """Return the findings of `cluster doctor`, ignoring a missing backup schedule, which only one runbook page configures."""
        answer = json.loads(self.type("deskraft cluster doctor --json || test $? = 1"))
        return "; ".join(each["found"] for each in answer["findings"] if each["about"] != "backup schedule")

    def healthy(self) -> None:
        """Wait until `cluster doctor` reports no findings."""

        def nothing() -> bool:
            found = self.findings()
            expect(not found, found)
            return True

        wait(nothing, "the doctor still finds")

    def noticed(self) -> None:
        """Wait until the current page's alerts are pending or firing, and `cluster doctor` prints the message that the page quotes."""
        alerts, quoted = signs_of(self.page)
        wait(
            lambda: alerts <= {each["metric"]["alertname"] for each in query("ALERTS")}, f"no alert {alerts}"
        )
        wait(lambda: quoted in self.findings(), f"the doctor does not say: {quoted}")


def signs_of(page: str) -> tuple[set[str], str]:
    """Return the alert names and the `cluster doctor` message that an incident page lists as its symptoms."""
    ((alerts, quoted),) = re.findall(
        r"\*\*Alerts?:\*\*(.*)\n- \*\*The doctor says:\*\* `(.+?)`", text_of(page)
    )
    return set(re.findall(r"`(\w+)`", alerts)), quoted


def query(expression: str) -> Any:
    """Run a query against the Prometheus server on the workstation, and return the result."""
    with urllib.request.urlopen(
        f"http://127.0.0.1:9090/api/v1/query?query={expression}", timeout=10
    ) as answer:
        return json.load(answer)["data"]["result"]
