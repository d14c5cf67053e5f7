"""The operator who types the runbook's commands, and a person whose bookings must survive them."""

from __future__ import annotations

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
    """A page of the runbook."""
    return (RUNBOOK / f"{page}.md").read_text(encoding="utf-8")


def blocks_of(page: str) -> list[str]:
    """Its shell blocks, without those that say why they are not run."""
    return [block for reason, block in _BLOCK.findall(text_of(page)) if not reason]


class Stage:
    """One cluster through its life. `left` are the blocks of the open page that have not been played."""

    def __init__(self, hosts: Hosts) -> None:
        self.hosts = hosts
        self.folder = hosts.root(WORKSTATION) / FOLDER
        self.page = self.admin_password = ""
        self.left: list[str] = []
        self.booked: list[str] = []
        self._day = datetime.now(UTC).date()

    def open(self, page: str) -> None:
        """Turn to a page."""
        self.page, self.left = page, blocks_of(page)

    def play(self, count: int | None = None) -> str:
        """Run the next blocks, or all that are left, exactly as they are written; their output."""
        now = self.left[:count]
        del self.left[:count]
        # `bash -e` overlooks a failure in the middle of `a && b`, so the situations also check the outcome.
        return "".join(map(self.type, now))

    def type(self, commands: str) -> str:
        """In a new terminal of the workstation."""
        begin = f"cd /{FOLDER}; export DESKRAFT_PASSWORD={shlex.quote(self.admin_password)}; test ! -e shell.sh || . ./shell.sh"
        return self.hosts.shell(WORKSTATION, f"{begin}\n{commands}")

    def client(self) -> Client:
        """Of the cluster, trusting its authority."""
        # aiohttp reads SSL_CERT_FILE when it is imported, and the authority is made later.
        aiohttp.connector._SSL_CONTEXT_VERIFIED.load_verify_locations(self.folder / "certs/ca.pem")
        return Client("https://10.0.0.1:8001,https://10.0.0.2:8001")

    def book(self, count: int = 1) -> None:
        """Every booking that was confirmed is there, and no other; and more can be made."""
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
        """The code of a new one: the runbook's cluster admits nobody without it."""
        with self.client() as admin:
            admin.login("admin", self.admin_password)
            code = admin.people.invite().code
        assert code is not None
        return code

    def voters(self) -> list[int]:
        """The hosts of the voting members."""
        members = json.loads(self.type("deskraft cluster members --json"))["members"]
        return sorted(int(each["api"].partition(":")[0].split(".")[3]) for each in members if each["voter"])

    def invocations(self) -> set[str]:
        """Differs for a node that has restarted."""
        return {
            self.hosts.shell(i, f"systemctl show --property InvocationID deskraft@n{i}") for i in (1, 2, 3)
        }

    def findings(self) -> str:
        """What the doctor finds, apart from the missing backup schedule, which only one page sets."""
        answer = json.loads(self.type("deskraft cluster doctor --json || test $? = 1"))
        return "; ".join(each["found"] for each in answer["findings"] if each["about"] != "backup schedule")

    def healthy(self) -> None:
        """Wait until the doctor finds nothing."""

        def nothing() -> bool:
            found = self.findings()
            expect(not found, found)
            return True

        wait(nothing, "the doctor still finds")

    def noticed(self) -> None:
        """The alerts that the page names are pending or firing, and the doctor says what the page quotes."""
        alerts, quoted = signs_of(self.page)
        wait(
            lambda: alerts <= {each["metric"]["alertname"] for each in query("ALERTS")}, f"no alert {alerts}"
        )
        wait(lambda: quoted in self.findings(), f"the doctor does not say: {quoted}")


def signs_of(page: str) -> tuple[set[str], str]:
    """The alerts and the doctor's words on the page of an incident."""
    ((alerts, quoted),) = re.findall(
        r"\*\*Alerts?:\*\*(.*)\n- \*\*The doctor says:\*\* `(.+?)`", text_of(page)
    )
    return set(re.findall(r"`(\w+)`", alerts)), quoted


def query(expression: str) -> Any:
    """Ask the workstation's Prometheus."""
    with urllib.request.urlopen(
        f"http://127.0.0.1:9090/api/v1/query?query={expression}", timeout=10
    ) as answer:
        return json.load(answer)["data"]["result"]
