"""The `away` fault: a member is down while the others write more than any buffer holds, and must then catch up.

The harness creates the backlog by impersonating the dead member and forwarding large commands that the state machine rejects as
malformed. The log therefore grows as fast as the disks allow, while the state does not grow at all.
"""

import asyncio
import time
from collections.abc import Callable, Mapping, Sequence
from operator import sub
from pathlib import Path

import msgspec

from deskraft.node.asyncio_driver import PROGRAM
from deskraft.node.config.keyring import Keyring
from deskraft.node.raft.membership import AdmissionDecision, Introduction
from deskraft.node.raft.messages import Forward, encode
from deskraft.node.raft.proposals import MAX_COMMAND_BYTES
from deskraft.node.storage.data_directory import DiskIdentity
from deskraft.node.storage.wal import SEGMENT_BYTES
from deskraft.node.transport.mesh import Mesh, parse_address
from scripts.tools.chaos.faults.nemesis import CatchUp, Nemesis, ensure_running
from scripts.tools.chaos.faults.testbed import FaultSetupError
from scripts.tools.cluster.cluster import NodeProcess

BACKLOG_BYTES = 100 << 20
BYTES_PER_SECOND = 12 << 20
COMMAND = bytes(MAX_COMMAND_BYTES - 1024)
CAUGHT_UP_SECONDS = 30.0
# Timeout for writing the backlog: about ten times the usual duration, if the members accept the harness's connection.
WRITTEN_SECONDS = 120.0
POLL_SECONDS = 0.1


async def away(nemesis: Nemesis, seconds: float) -> None:
    """Kill a follower, write 100 MiB of log without it, restart it, and require it to catch up within CAUGHT_UP_SECONDS."""
    node = nemesis.victim(leader=False)
    with nemesis.injecting("away", node.id) as injected:
        node.kill()
        try:
            secret = Keyring.load(node.data_dir.parent.parent / "secret")
            others = {other.id: other.raft for other in nemesis.cluster if other is not node}
            await write_backlog(node.id, node.data_dir, secret, others, lambda: nemesis.leader)
            quiet_at = time.monotonic()
            await asyncio.sleep(max(seconds, 3.0))
            started_at = time.monotonic()
            node.start()
            await _caught_up(nemesis, node)
            nemesis.catch_ups.append(CatchUp(node.id, quiet_at, started_at, time.monotonic()))
        finally:
            await ensure_running(nemesis, [node])
    took = nemesis.catch_ups[-1].caught_up_at - started_at
    if took <= CAUGHT_UP_SECONDS:
        return
    if nemesis.faults[-1] is injected:
        nemesis.verdict.timing.append(
            f"{node.id} took {took:.0f} s to catch up with {BACKLOG_BYTES >> 20} MiB"
        )
    else:
        nemesis.verdict.not_judged.append(f"a catch-up of {took:.0f} s during another fault")


async def write_backlog(
    node_id: str,
    data_dir: Path,
    secret: Keyring,
    others: Mapping[str, str],
    leader: Callable[[], str | None],
    batch: Sequence[bytes] = (COMMAND,) * 4,
) -> None:
    """Impersonate the dead member and forward commands to the leader, which logs them and rejects them as malformed when applied.

    Stop when a journal has grown by BACKLOG_BYTES. Counting sent bytes would be unreliable, because a busy leader refuses commands.
    """
    identity = msgspec.json.decode((data_dir / "identity.json").read_bytes(), type=DiskIdentity)
    introduction = Introduction(node_id, identity.incarnation, "", 0, "127.0.0.1:1", program=PROGRAM)
    linked: set[str] = set()
    mesh = Mesh(
        cluster=identity.cluster,
        node_id=node_id,
        listen=("127.0.0.1", 0),
        secret=secret,
        introduce=lambda: introduction,
        check=lambda _: AdmissionDecision("not-a-member", final=False, index=0),
        on_frame=lambda _peer, _payload: None,
        on_up=linked.add,
        on_down=linked.discard,
        on_accepted=lambda _peer, _introduction: None,
        on_silent=lambda _peer: None,
        on_greeted=lambda _peer, _verdict: None,
    )
    mesh.set_peers({id_: address for id_, raft in others.items() if (address := parse_address(raft))})
    await mesh.start()
    try:
        folders = [data_dir.with_name(id_) for id_ in others]
        before = [_filled_bytes(folder) + SEGMENT_BYTES for folder in folders]
        give_up_at = time.monotonic() + WRITTEN_SECONDS
        while (written := max(map(sub, map(_filled_bytes, folders), before, strict=True))) < BACKLOG_BYTES:
            if time.monotonic() > give_up_at:
                raise FaultSetupError(
                    f"the log grew by only {max(0, written) >> 20} MiB in {WRITTEN_SECONDS:.0f} s"
                )
            if (leader_id := leader()) in linked:
                mesh.send(leader_id, encode(Forward(list(range(1, len(batch) + 1)), list(batch))))
                mesh.flush()
            await asyncio.sleep(sum(map(len, batch)) / BYTES_PER_SECOND)
    finally:
        await mesh.close()


def _filled_bytes(data_dir: Path) -> int:
    """Return the total size of all journal segments that the member has ever created, including deleted ones."""
    return SEGMENT_BYTES * max(int(path.stem.partition("-")[2]) for path in data_dir.glob("journal-*.seg"))


async def _caught_up(nemesis: Nemesis, node: NodeProcess) -> None:
    """Wait until the node has applied everything that the other members had applied just before. Raises TimeoutError."""
    give_up_at = time.monotonic() + 4 * CAUGHT_UP_SECONDS
    while time.monotonic() < give_up_at:
        others = await nemesis.cluster.statuses([other for other in nemesis.cluster if other is not node])
        own = await nemesis.cluster.status(node)
        if (
            own is not None
            and others
            and own.applied_index >= max(each.applied_index for each in others.values())
        ):
            return
        await asyncio.sleep(POLL_SECONDS)
    raise TimeoutError(f"{node.id} does not catch up\n{node.tail()}")
