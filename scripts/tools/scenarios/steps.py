"""Scenario steps that control time, messages, connections, processes and disks. Client steps are in `clients.py`."""

from collections.abc import Sequence

from deskraft.node import snapshot_transfer
from scripts.tools.members.stepped_cluster import STEP_SECONDS, Packet
from scripts.tools.scenarios import words
from scripts.tools.scenarios.scenario import STEPS, Play, ScenarioError

RUN_SECONDS = 15.0  # The timeout of a `run until` step.
CAMPAIGN_ROUNDS = 3  # A pre-vote that reveals a higher term has to be repeated.
TIMEOUT_SECONDS = 3.0  # How long a `times out` step waits for the member's election timeout.
_sentence = STEPS.sentence


# Cluster setup.


@_sentence("timers fire in the order {order}")
def timers(play: Play, order: Sequence[str]) -> None:
    """Sets which member times out first. The default order is n1, n2 and so on."""
    play.world.patience = list(order)


@_sentence("{count:number} members/member")
def members(play: Play, count: int) -> None:
    """Starts connected members with empty disks and no leader."""
    play.world.found(count)


# Steps that control time and elections.


@_sentence("pass {time}")
def let_time_pass(play: Play, time: float) -> None:
    """Advances the clock for all members without delivering messages."""
    play.world.run(time, flowing=False)


@_sentence("run {time}")
def run(play: Play, time: float) -> None:
    """Advances the clock and delivers all messages that are not held."""
    play.world.run(time)


@_sentence("run until {text}")
def run_until(play: Play, text: str) -> None:
    """Advances the clock and delivers messages until the expectation holds."""
    if not play.world.run(RUN_SECONDS, lambda: play.expect(text).holds):
        raise ScenarioError(f"not within {RUN_SECONDS:.0f} s; {play.expect(text).actual}")


@_sentence("{member} times out")
def times_out(play: Play, member: str) -> None:
    """Advances the clock and runs only this member, until it sends pre-vote requests."""
    world = play.world
    for _ in range(round(TIMEOUT_SECONDS / STEP_SECONDS)):
        world.now += STEP_SECONDS
        world.nodes[member].turn()
        if any(map(words.matches("pre-vote requests", member, None), world.wire + world.held)):
            return
    raise ScenarioError(f"{member} never asked for pre-votes")


@_sentence("{member} campaigns")
def campaigns(play: Play, member: str) -> None:
    """Makes the member time out, win its pre-vote and send vote requests."""
    world = play.world
    for _ in range(CAMPAIGN_ROUNDS):
        times_out(play, member)
        for kind, a, b in (("pre-vote requests", member, None), ("pre-vote answers", None, member)):
            for packet in world.take(words.matches(kind, a, b)):
                world.deliver(packet)
        if any(map(words.matches("vote requests", member, None), world.wire + world.held)):
            return
    raise ScenarioError(f"{member} did not win its pre-vote")


# Steps that control message delivery.


@_sentence("deliver all")
def deliver_all(play: Play) -> None:
    """Delivers all messages and the replies to them, until none is in flight."""
    play.world.flow()


@_sentence("deliver {kind}[ from {a:member}][ to {b:member}][, {times:number} times]")
def deliver(play: Play, kind: str, a: str | None, b: str | None, times: int | None) -> None:
    """Delivers the matching in-flight messages, in order."""
    taken = _taken(play, kind, a, b)
    for packet in taken:
        for _ in range(times or 1):
            play.world.deliver(packet)


@_sentence("deliver the newest {kind}[ from {a:member}][ to {b:member}]")
def deliver_newest(play: Play, kind: str, a: str | None, b: str | None) -> None:
    """Delivers only the newest matching message, ahead of the older messages."""
    *others, newest = _taken(play, kind, a, b)
    play.world.wire = others + play.world.wire
    play.world.deliver(newest)


@_sentence("deliver the first {kind}[ from {a:member}][ to {b:member}]")
def deliver_first(play: Play, kind: str, a: str | None, b: str | None) -> None:
    """Delivers only the oldest matching message."""
    first, *others = _taken(play, kind, a, b)
    play.world.wire = others + play.world.wire
    play.world.deliver(first)


@_sentence("drop {kind}[ from {a:member}][ to {b:member}]")
def drop(play: Play, kind: str, a: str | None, b: str | None) -> None:
    """Drops the matching in-flight messages."""
    _taken(play, kind, a, b)


def _taken(play: Play, kind: str, a: str | None, b: str | None) -> list[Packet]:
    taken = play.world.take(words.matches(kind, a, b))
    if not taken:
        raise ScenarioError(f"there are no such {kind} on the way")
    return taken


@_sentence("keep a copy of {kind}[ from {a:member}][ to {b:member}]")
def keep_copy(play: Play, kind: str, a: str | None, b: str | None) -> None:
    """Saves copies of the matching messages for the step `deliver the copies`."""
    play.copies = [
        packet for packet in play.world.wire + play.world.held if words.matches(kind, a, b)(packet)
    ]
    if not play.copies:
        raise ScenarioError(f"there are no such {kind} on the way")


@_sentence("deliver the copies")
def deliver_copies(play: Play) -> None:
    """Delivers the messages saved by `keep a copy`, to simulate duplicated or delayed messages."""
    for packet in play.copies:
        play.world.deliver(packet)


@_sentence("hold {kind}[ from {a:member}][ to {b:member}]")
def hold(play: Play, kind: str, a: str | None, b: str | None) -> None:
    """Holds back the matching messages, both those in flight and those sent later."""
    rule = words.matches(kind, a, b)
    play.world.holds.append(rule)
    play.world.held += play.world.take(rule)


@_sentence("release {kind}[ from {a:member}][ to {b:member}]")
def release(play: Play, kind: str, a: str | None, b: str | None) -> None:
    """Puts the matching held messages back in flight, and cancels all `hold` rules."""
    world = play.world
    rule = words.matches(kind, a, b)
    freed = [packet for packet in world.held if rule(packet)]
    world.held = [packet for packet in world.held if not rule(packet)]
    world.wire += freed
    world.holds.clear()


# Connections and processes.


@_sentence("cut off {those:members}")
def cut_off(play: Play, those: Sequence[str]) -> None:
    """Partitions these members from the rest of the cluster, without closing connections."""
    everybody = play.world.ids
    play.world.cut({(a, b) for a in everybody for b in everybody if (a in those) != (b in those)})


@_sentence("cut {ones:members} from {others:members}")
def cut_between(play: Play, ones: Sequence[str], others: Sequence[str]) -> None:
    """Drops all messages between the two groups, in both directions, without closing connections."""
    play.world.cut({(a, b) for a in ones for b in others} | {(b, a) for a in ones for b in others})


@_sentence("cut the way from {a:member} to {others:members}")
def cut_one_way(play: Play, a: str, others: Sequence[str]) -> None:
    """Drops all messages from the first member to the others, without closing connections."""
    play.world.cut({(a, b) for b in others})


@_sentence("heal")
def heal(play: Play) -> None:
    """Ends all partitions. Connections that lost messages are reopened."""
    play.world.heal()


@_sentence("the links of {member} break")
def break_links(play: Play, member: str) -> None:
    """Closes all connections of the member. Both ends detect this immediately, as when a process is killed."""
    play.world.break_links(member)


@_sentence("the links of {member} are made anew")
def connect(play: Play, member: str) -> None:
    """Reconnects the member to all running members."""
    play.world.connect(member)


@_sentence("crash {those:members}")
def crash(play: Play, those: Sequence[str]) -> None:
    """Crashes the members. Their unsynced data is lost, and their peers see the connections close."""
    for member in those:
        play.world.crash(member)


@_sentence("restart {those:members}")
def restart(play: Play, those: Sequence[str]) -> None:
    """Restarts the members from their disks and reconnects them."""
    for member in those:
        play.world.restart(member)


@_sentence("freeze {member}")
def freeze(play: Play, member: str) -> None:
    """Suspends the member's process. Its connections stay open, and messages to it queue up."""
    play.world.nodes[member].frozen = True


@_sentence("thaw {member}")
def thaw(play: Play, member: str) -> None:
    """Resumes a frozen member, and puts its queued messages back in flight."""
    world = play.world
    world.nodes[member].frozen = False
    world.wire += [packet for packet in world.held if packet.receiver == member]
    world.held = [packet for packet in world.held if packet.receiver != member]


# Steps that control disks and snapshots.


@_sentence("the disk of {member} waits")
def disk_waits(play: Play, member: str) -> None:
    """Delays the member's disk writes, and the messages that depend on them, until a `sync` step."""
    play.world.nodes[member].disk_waits = True


@_sentence("sync {member}")
def sync(play: Play, member: str) -> None:
    """Makes pending writes durable, and sends the messages that depend on them."""
    play.world.nodes[member].sync()


@_sentence("sync {member} and crash it before anything leaves")
def sync_and_crash(play: Play, member: str) -> None:
    """Makes the member's pending writes durable, then crashes the member before it acknowledges them."""
    play.world.nodes[member].write()
    play.world.crash(member)


@_sentence("the disk of {member} works again")
def disk_works(play: Play, member: str) -> None:
    """Syncs the member's pending writes, and makes its later writes instant again."""
    play.world.nodes[member].disk_waits = False
    play.world.nodes[member].turn()


@_sentence("{member} takes a snapshot")
def snapshot(play: Play, member: str) -> None:
    """Writes a snapshot of the member's applied state, and deletes the log entries before the snapshot."""
    play.world.nodes[member].snapshot()


@_sentence("snapshots travel in pieces of {size:number} bytes")
def chunk_size(play: Play, size: int) -> None:
    """Sets the chunk size of snapshot transfers. The default is 256 KiB."""
    play.world.patch(snapshot_transfer, "CHUNK_BYTES", size)
