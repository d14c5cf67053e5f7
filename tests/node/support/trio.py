"""Three real members in one process, with sockets on loopback and directories on disk."""

import asyncio
from collections.abc import Callable
from contextlib import suppress
from pathlib import Path

from deskraft.node.asyncio_driver import PROGRAM
from deskraft.node.config.cluster_file import Bootstrap, Config, NodeAddress
from deskraft.node.config.keyring import Keyring
from deskraft.node.member import Member
from deskraft.node.raft.program import Program
from deskraft.node.replica import OutcomeUnknownError, UnavailableError
from deskraft.statemachine.outcomes import Outcome
from deskraft.statemachine.protocol import Command
from deskraft.statemachine.versions import VERSION
from scripts.tools.members.harness import BOOTSTRAP_COMMAND
from scripts.tools.ports import free_ports

BOUND_SECONDS = 20.0
SECRET = "0123456789" * 5


async def wait_until(condition: Callable[[], object], what: str) -> None:
    deadline = asyncio.get_running_loop().time() + BOUND_SECONDS
    while not condition():
        assert asyncio.get_running_loop().time() < deadline, f"not in time: {what}"
        await asyncio.sleep(0.01)


class Trio:
    """A three-member in-process cluster with its data directories."""

    def __init__(self, folder: Path, snapshot_every: int = 50_000) -> None:
        self.folder = folder
        ids = ("n1", "n2", "n3")
        self.config = Config(
            cluster="desks",
            nodes={
                node_id: NodeAddress("127.0.0.1", port, "127.0.0.1", 1)
                for node_id, port in zip(ids, free_ports(3), strict=True)
            },
            data_dir=folder,
            secret_file=folder / "secret",
            snapshot_every_entries=snapshot_every,
            bootstrap=Bootstrap("admin", "PASSWORD", ()),
        )
        self.members: dict[str, Member] = {}
        self._keys = 0

    async def start(self, *node_ids: str, program: Program = PROGRAM) -> None:
        for node_id in node_ids or self.config.nodes:
            self.members[node_id] = await Member.open(
                config=self.config,
                node_id=node_id,
                data_dir=self.folder / node_id,
                secret=Keyring([SECRET]),
                program=program,
            )

    async def stop(self, *node_ids: str) -> None:
        for node_id in node_ids or tuple(self.members):
            await self.members.pop(node_id).stop()

    def leader(self) -> Member | None:
        return next((member for member in self.members.values() if member.status().role == "leader"), None)

    async def execute(self, node_id: str, command: Command, seconds: float = 5.0) -> Outcome:
        """Execute the command like a client: retry with the same idempotency key while the outcome is unknown or the node is unavailable."""
        self._keys += 1
        key = f"key {self._keys}"
        async with asyncio.timeout(BOUND_SECONDS):
            while True:
                with suppress(OutcomeUnknownError, UnavailableError):
                    return await self.members[node_id].execute(
                        command, scope="x", key=key, fingerprint=b"f", session_id="", timeout_seconds=seconds
                    )
                await asyncio.sleep(0.01)

    async def bootstrapped(self) -> None:
        assert (await self.execute(next(iter(self.members)), BOOTSTRAP_COMMAND)).ok

    async def equal(self) -> None:
        def same() -> bool:
            states = [member.status() for member in self.members.values()]
            return len({(status.applied_index, status.digest) for status in states}) == 1

        await wait_until(same, "the same entry and digest on all members")

    async def final_digest(self) -> str:
        """Wait until the leader's timer has raised the rules version and all members have converged, then return the digest."""
        await wait_until(
            lambda: all(member.state.version == VERSION for member in self.members.values()),
            "the newest rules version",
        )
        await self.equal()
        return self.members["n1"].status().digest

    def users(self, node_id: str) -> set[str]:
        return set(self.members[node_id].state.accounts.users)
