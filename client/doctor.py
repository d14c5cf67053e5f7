"""Diagnoses current and imminent cluster problems from the nodes' own reports, and suggests a fix for each.

`examine` queries the nodes; `findings` is a pure function of the responses. A *fault* affects users now or at the next failure;
anything else is a *warning*.
"""

from __future__ import annotations

import asyncio
from collections.abc import Iterator, Mapping
from datetime import UTC, datetime, timedelta
from typing import TYPE_CHECKING, Literal

from msgspec import Struct

from deskraft.client.errors import BadAnswer, NoNodeAnswers
from deskraft.client.models import Cluster, Diagnosis

if TYPE_CHECKING:
    from deskraft.client._async_client import Client

CLOCK_WARNING_SECONDS, CLOCK_FAULT_SECONDS = 1.0, 5.0  # from then on a node does not lead
CERTIFICATE_DAYS = 14
SLOW_SYNC_SECONDS = 0.02
LAG_ENTRIES = 1_000
UNINDEXED_ROWS = 100_000  # fewer are indexed within seconds
STALLS = 30  # in five minutes; the alert DeskraftHeldUp begins there, too
FEW_FILES = 4_096  # each open page takes one
IDLE_BYTES, BOOKING_BYTES = 86 << 20, 1_400  # of memory, as measured for the table of sizes
FULL_SHARE = 0.8  # of files or memory

Level = Literal["fault", "warning"]


class Node(Struct, frozen=True):
    """One member's response, or its error. `url` is where it was asked."""

    url: str
    cluster: Cluster | None = None
    diagnosis: Diagnosis | None = None
    silent_because: str = ""


class Finding(Struct, frozen=True):
    """A problem and its fix. `member` is "" where it is about all of them."""

    level: Level
    member: str
    about: str
    found: str
    fix: str


class Examined(Struct, frozen=True):
    """The nodes by their ids, and why a stream of events does not come through at `public_url`, "" when it does or there is none."""

    nodes: dict[str, Node]
    public_url: str = ""
    stream_fails_because: str = ""


async def examine(client: Client) -> Examined:
    """Query every member. Raises Refused for non-administrators, and NoNodeAnswers when none answers."""
    seen = await client.cluster()
    urls = client.member_urls(seen)
    asked = await asyncio.gather(*(_request(client, url) for url in urls.values()))
    nodes = dict(zip(urls, asked, strict=True))
    if not any(node.cluster for node in nodes.values()):
        raise NoNodeAnswers({node.url: node.silent_because for node in nodes.values()})
    public_url = next((node.diagnosis.public_url for node in asked if node.diagnosis is not None), "")
    fails = ""
    if public_url:
        try:
            await client.check_stream(public_url)
        except NoNodeAnswers as error:
            fails = error.reasons.get(public_url, str(error))
    return Examined(nodes, public_url, fails)


async def _request(client: Client, url: str) -> Node:
    try:
        return Node(url, await client.cluster_as_seen_by(url), await client.diagnosis(url))
    except (NoNodeAnswers, BadAnswer) as error:
        reasons = error.reasons if isinstance(error, NoNodeAnswers) else {}
        return Node(url, silent_because=reasons.get(url, str(error)))


def findings(examined: Examined, now: datetime | None = None) -> list[Finding]:
    """The findings, faults first."""
    now = now or datetime.now(UTC)
    nodes = examined.nodes
    found = [
        *_no_majority(nodes),
        *_silent(nodes),
        *_unheard(nodes),
        *_differences(nodes),
        *_upgrade(nodes),
        *_backups(nodes, now),
        *_settings(nodes),
        *_shifted_bookings(nodes),
    ]
    found += _lagging(nodes)
    for member_id, node in nodes.items():
        if node.diagnosis is not None:
            found += _machine(member_id, node.diagnosis, now)
            found += _archive(member_id, node.diagnosis)
    if examined.stream_fails_because:
        found.append(
            Finding(
                "fault",
                "",
                "proxy",
                f"event streams do not pass through {examined.public_url}: {examined.stream_fails_because}",
                "Turn off response buffering in the proxy. docs/operating/install.md has tested configurations",
            )
        )
    return sorted(found, key=lambda each: each.level)


def _no_majority(nodes: Mapping[str, Node]) -> Iterator[Finding]:
    """Too few voters are up. A voter that only this client cannot reach counts as up."""
    answers = [node.cluster for node in nodes.values() if node.cluster is not None]
    if not answers:
        return
    newest = max(answers, key=lambda each: each.applied_index)
    voters = [
        each.id for each in newest.members if each.voter or (each.voter is None and each.role != "learner")
    ]
    up = {member_id for member_id, node in nodes.items() if node.cluster is not None}
    up.update(member.id for each in answers for member in each.members if member.reachable)
    down = [member_id for member_id in voters if member_id not in up]
    if 2 * len(down) >= len(voters) > 0:
        yield Finding(
            "fault",
            "",
            "majority",
            f"there is no majority: of {len(voters)} voters, {' and '.join(down)} are down. Users cannot book or log in",
            "Start them with their own data, and nothing is lost. Only if their disks are permanently "
            "lost: deskraft cluster recover (docs/operating/runbook/lost-majority.md)",
        )


def _silent(nodes: Mapping[str, Node]) -> Iterator[Finding]:
    for member_id, node in nodes.items():
        if node.silent_because:
            yield Finding(
                "fault",
                member_id,
                "address",
                f"does not answer at {node.url}: {node.silent_because}",
                "Start it; if it runs, open that port, or correct its api address. The end of its log says why it stopped",
            )


def _unheard(nodes: Mapping[str, Node]) -> Iterator[Finding]:
    """Members that this client reaches but another member does not."""
    for member_id, node in nodes.items():
        for member in node.cluster.members if node.cluster else ():
            other = nodes.get(member.id)
            if not member.reachable and other is not None and other.cluster is not None:
                yield Finding(
                    "fault",
                    member_id,
                    "address",
                    f"cannot reach {member.id}, which answers this client",
                    f"Open {member.raft} between the two machines, in both directions. The log of {member_id} has the error",
                )


def _lagging(nodes: Mapping[str, Node]) -> Iterator[Finding]:
    """Members that have not received the committed entries, according to the leader, or have not applied them."""
    answers = [node.cluster for node in nodes.values() if node.cluster is not None]
    lags = {each.node_id: each.commit_index - each.applied_index for each in answers}
    for leader in (each for each in answers if each.role == "leader"):
        for member in leader.members:
            if member.reachable and member.match_index is not None:
                lags[member.id] = max(lags.get(member.id, 0), leader.commit_index - member.match_index)
    fix = "After a start it catches up by itself. If the number grows: look at its disk, CPU and network"
    for member_id, lag in lags.items():
        if lag > LAG_ENTRIES:
            yield Finding("warning", member_id, "speed", f"it is {lag} entries behind", fix)


def _differences(nodes: Mapping[str, Node]) -> Iterator[Finding]:
    """Compare the values that must be equal on all members."""
    reported = {member_id: node.diagnosis for member_id, node in nodes.items() if node.diagnosis is not None}
    secrets = {member_id: ",".join(each.secrets) for member_id, each in reported.items()}
    if len(set(secrets.values())) > 1:
        text = "the secret files differ: " + "; ".join(f"{id_} has {kids}" for id_, kids in secrets.items())
        fix = "Copy the right file to every member, then: deskraft cluster reload"
        yield Finding("fault", "", "secret", text, fix)
    without = [member_id for member_id, each in reported.items() if not each.backup_keys]
    if without:
        fix = "Keep a copy of that file, or run deskraft init, copy the secret file to every member, then: deskraft cluster reload"
        yield Finding(
            "warning",
            ", ".join(without),
            "secret",
            "no recovery key: backups open only with the secret file they were made under",
            fix,
        )
    zones = {member_id: each.timezone_data for member_id, each in reported.items() if each.timezone_data}
    if len(set(zones.values())) > 1:
        text = "the time zone databases differ: " + ", ".join(f"{id_} {name}" for id_, name in zones.items())
        fix = "Update the package tzdata on the older ones and restart them: opening hours may be an hour off there"
        yield Finding("warning", "", "time zones", text, fix)


def _upgrade(nodes: Mapping[str, Node]) -> Iterator[Finding]:
    answers = [node.cluster for node in nodes.values() if node.cluster is not None]
    if not answers:
        return
    answer = next((each for each in answers if each.role == "leader"), answers[0])
    programs = {member.id: member.program for member in answer.members if member.program}
    if len(set(programs.values())) > 1:
        text = "members run different releases: " + ", ".join(
            f"{id_} {name}" for id_, name in programs.items()
        )
        fix = "Finish the upgrade: deskraft cluster upgrade status names the remaining members"
        yield Finding("warning", "", "version", text, fix)


def _backups(nodes: Mapping[str, Node], now: datetime) -> Iterator[Finding]:
    """Whether scheduled backups come, whichever node made the last one."""
    reported = [node.diagnosis for node in nodes.values() if node.diagnosis is not None]
    every = timedelta(minutes=max((each.backup_every_minutes for each in reported), default=0))
    made = [each.last_backup_at for each in reported if each.last_backup_at is not None]
    if every and (not made or now - max(made) > 2 * every):
        text = (
            f"the last backup was made on {max(made):%Y-%m-%d %H:%M} UTC"
            if made
            else "no backup has been made yet"
        )
        fix = "Unless the schedule is new, the leader's log has the reason at event=backup-failed"
        yield Finding("warning", "", "backup", text, fix)


def _settings(nodes: Mapping[str, Node]) -> Iterator[Finding]:
    """Settings that are unsafe for real use."""
    reported = [node.diagnosis for node in nodes.values() if node.diagnosis is not None]
    if spaces := sorted({space_id for each in reported for space_id in each.unlimited_spaces}):
        text = f"any visitor can register and book every seat of {', '.join(spaces)}"
        fix = "Restrict registration (deskraft registration invitation), or set booking limits (deskraft space policy)"
        yield Finding("warning", "", "registration", text, fix)
    if any(each.lacks_backup_schedule for each in reported):
        fix = "Schedule them: deskraft cluster backups --help (docs/operating/backup.md)"
        yield Finding("warning", "", "backup schedule", "no backups are scheduled", fix)


def _shifted_bookings(nodes: Mapping[str, Node]) -> Iterator[Finding]:
    """Future bookings whose local time has moved, according to the node with the newest time zone data."""
    reported = [node.diagnosis for node in nodes.values() if node.diagnosis is not None]
    newest = max(reported, key=lambda each: (each.timezone_data, bool(each.shifted_spaces)), default=None)
    for space in newest.shifted_spaces if newest else ():
        text = f"new time zone data for {space.timezone} has moved the local time of future bookings in {space.space_id}: {space.count}"
        lines = [
            "Once all nodes have the same data, move them back to the booked time as an administrator, in this order:"
        ]
        lines += [
            f"deskraft move {each.id} --date {each.booked_as:%Y-%m-%d} --time {each.booked_as:%H:%M}"
            f"  # now {each.starts_at:%Y-%m-%d %H:%M}"
            + (f", booked on {each.unrecorded_at:%Y-%m-%d %H:%M} UTC" if each.unrecorded_at else "")
            for each in space.bookings
        ]
        if any(booking.unrecorded_at for booking in space.bookings):
            lines.append(
                'Those marked "booked on" assume the system\'s time zone data, which releases before 0.3.0 used. Release an upgrade '
                "hold before you move them, and skip any that were booked through a node that was already upgraded"
            )
        if space.count > len(space.bookings):
            lines.append("Then run the doctor again for the rest")
        yield Finding("warning", "", "time zones", text, "\n    ".join(lines))


def _machine(member_id: str, reported: Diagnosis, now: datetime) -> Iterator[Finding]:
    """Check one node's measurements."""

    def finding(level: Level, about: str, found: str, fix: str) -> Finding:
        return Finding(level, member_id, about, found, fix)

    ahead = reported.clock_ahead_seconds
    if abs(ahead) > CLOCK_WARNING_SECONDS:
        level: Level = "fault" if abs(ahead) >= CLOCK_FAULT_SECONDS else "warning"
        text = f"its clock is {abs(ahead):.1f} s {'ahead of' if ahead > 0 else 'behind'} the others"
        yield finding(level, "clock", text, "Turn on NTP: timedatectl set-ntp true")
    for certificate in reported.certificates:
        left = certificate.ends_at - now
        if left < timedelta(days=CERTIFICATE_DAYS):
            level = "fault" if left < timedelta() else "warning"
            text = f"the certificate of {certificate.setting} {'expired' if left < timedelta() else 'expires'} on {certificate.ends_at:%Y-%m-%d}"
            fix = "Renew it (deskraft cluster certs renew, for your own authority), then: deskraft cluster reload"
            yield finding(level, "certificate", text, fix)
    if reported.disk_free_bytes < reported.disk_reserve_bytes:
        text = f"its disk has {_mib(reported.disk_free_bytes)} MiB left, less than the reserve of {_mib(reported.disk_reserve_bytes)}"
        fix = "Free some space or enlarge the disk. Never delete the node's files"
        yield finding("fault", "disk", text, fix)
    if reported.sync_seconds > SLOW_SYNC_SECONDS:
        text = f"a sync of its disk takes {reported.sync_seconds * 1000:.0f} ms on average: each booking waits for one"
        yield finding("warning", "disk", text, "Give the node a dedicated or faster disk (SSD)")
    if reported.stalls > STALLS:
        text = f"it stalled for more than 0.2 s {reported.stalls} times in five minutes"
        yield finding("warning", "speed", text, "Give it a dedicated core, without a CPU limit or swap")
    if reported.open_files > FULL_SHARE * reported.max_open_files or reported.max_open_files < FEW_FILES:
        level = "fault" if reported.open_files > FULL_SHARE * reported.max_open_files else "warning"
        text = f"its limit of open files is {reported.max_open_files}, and {reported.open_files} are open"
        yield finding(level, "files", text, "Set LimitNOFILE=65536 in its unit, or ulimit -n, and restart it")
    if reported.memory_bytes > FULL_SHARE * reported.max_memory_bytes:
        text = f"it uses {_mib(reported.memory_bytes)} of {_mib(reported.max_memory_bytes)} MiB of memory"
        yield finding(
            "fault", "memory", text, "Add memory to the machine or container before the kernel kills the node"
        )
    elif (wanted := 2 * (IDLE_BYTES + reported.bookings * BOOKING_BYTES)) > reported.max_memory_bytes:
        text = f"it has {_mib(reported.max_memory_bytes)} MiB of memory, and {reported.bookings} bookings need {_mib(wanted)}"
        yield finding("warning", "memory", text, "Add memory: installing a snapshot holds the state twice")
    if reported.backup_trouble:
        fix = "Fix that error, and check the schedule: deskraft cluster backups"
        yield finding("fault", "backup", f"its last backup failed: {reported.backup_trouble}", fix)
    if reported.unknown_timezones:
        text = f"its time zone database lacks {', '.join(reported.unknown_timezones)}: it cannot serve these spaces"
        yield finding("fault", "time zones", text, "Update the package tzdata and restart the node")


def _archive(member_id: str, reported: Diagnosis) -> Iterator[Finding]:
    if reported.archive_damaged_segments:
        text = f"damaged files in its archive: {reported.archive_damaged_segments}"
        if reported.archive_blocks_snapshots:
            text += "; it writes no snapshot, so its journal grows"
        fix = (
            "It asks the other members for copies. If none has one, take the file from a backup, or give its bookings up: "
            f"deskraft cluster give-up-segment {next(iter(reported.damaged_segments), 'NUMBER')}"
        )
        yield Finding("fault", member_id, "archive", text, fix)
    if reported.archive_rows - reported.archive_indexed_rows > UNINDEXED_ROWS:
        text = f"it has indexed {reported.archive_indexed_rows} of {reported.archive_rows} archived rows, and cannot serve them yet"
        fix = "Wait before you replace another member. If the number does not grow, its log says why"
        yield Finding("warning", member_id, "archive", text, fix)


def _mib(size_bytes: int) -> int:
    return size_bytes >> 20
