"""Terminal rendering of the seat map, the booking list and the node table.

Symbols carry the meaning and colours only repeat it, so no information is lost in a pipe, with `NO_COLOR`, or for colour-blind users.
"""

from collections.abc import Iterable, Mapping, Sequence
from datetime import UTC, datetime
from itertools import pairwise
lazy from zoneinfo import ZoneInfo, ZoneInfoNotFoundError

from msgspec import Struct
lazy from rich.console import Console
lazy from rich.table import Table
lazy from rich.text import Text

from deskraft.client.models import (
    Alternative,
    Availability,
    Booking,
    Cluster,
    Member,
    Person,
    SlotState,
    Space,
    Step,
    User,
    Waiting,
    Who,
)
from deskraft.wire.accounts import ProfileView
from deskraft.wire.cluster import READING_DATA
lazy from deskraft.wire.verdict import conflicts

DIGEST_CHARACTERS = 8
ID_CHARACTERS = 36  # The length of a UUID in text form (RFC 9562).

_SYMBOLS = {
    "free": ("·", "green"),
    "taken": ("█", "red"),
    "mine": ("★", "bold yellow"),
    "closed": (" ", "dim"),
    "reserved": ("-", "dim"),
    "past": ("░", "dim"),
}


class NodeView(Struct, frozen=True):
    """The cluster status reported by one server, or the error from querying that server."""

    server: str
    answer: Cluster | None
    error: str | None

    @property
    def is_starting(self) -> bool:
        """Whether the node has answered that it is reading its data."""
        return (self.error or "").startswith(READING_DATA)


def table(*columns: str, whole: str | None = None) -> Table:
    """Create a borderless table. The id column named by `whole` is never truncated, because users copy ids into other commands."""
    result = Table(box=None, pad_edge=False, header_style="bold")
    for column in columns:
        if column == whole:
            result.add_column(column, no_wrap=True, min_width=ID_CHARACTERS)
        else:
            result.add_column(column, overflow="fold")
    return result


def person(who: Person | ProfileView | User | Who) -> str:
    """Format a user as "Ada Lovelace (ada)". The login is always shown, because commands take it as an argument."""
    return f"{who.display_name} ({who.login})" if who.display_name else who.login


def local(instant: datetime, timezone: str | None) -> datetime:
    """Convert a datetime to `timezone`. Return it unchanged if the zone is None or unknown on this machine."""
    if timezone is None:
        return instant
    try:
        return instant.astimezone(ZoneInfo(timezone))
    except ZoneInfoNotFoundError, ValueError, OSError:
        return instant


def utc(instant: datetime) -> str:
    """Format a datetime in UTC, to the minute."""
    return f"{instant.astimezone(UTC):%Y-%m-%d %H:%M}"


def span(starts_at: datetime, ends_at: datetime, timezone: str | None) -> str:
    """Format a time range as "2026-12-01 10:00–11:00 (Europe/Moscow)". If `timezone` is None, show the UTC offset instead.

    The times are not converted: the server sends them in the space's local time, and this machine's time zone database may be
    older. If the UTC offset changes within the range, each end shows its offset.
    """
    begin, end = starts_at, ends_at
    until = f"{end:%H:%M}" if end.date() == begin.date() else f"{end:%Y-%m-%d %H:%M}"
    if begin.utcoffset() != end.utcoffset():
        return f"{begin:%Y-%m-%d %H:%M%z}–{until}{end:%z} ({timezone or 'local time'})"
    return f"{begin:%Y-%m-%d %H:%M}–{until} ({timezone or f'{begin:%z}'})"


def span_in(item: Alternative | Booking | Step | Waiting, spaces: Mapping[str, Space]) -> str:
    """Format the item's time range, with the time zone of its space if `spaces` has that."""
    space = spaces.get(item.space_id)
    return span(item.starts_at, item.ends_at, space.timezone if space else None)


def draw_seats(out: Console, space: Space, day: Availability) -> None:
    """Print a day's availability grid, with a row per seat and a column per slot, wrapped to the terminal's width."""
    begins = [slot.starts_at for slot in day.slots]
    out.print(Text(f"{space.name} ({space.id}) — {day.date}, {day.timezone}", style="bold"))
    for before, after in pairwise(begins):
        if before.utcoffset() != after.utcoffset():
            out.print(
                f"  the clocks change: UTC{before:%z} until the slot of {before:%H:%M}, UTC{after:%z} from {after:%H:%M} on"
            )
    if not begins:
        out.print("  closed that day")
        return
    on_the_hour = all(begin.minute == 0 for begin in begins)
    heads = [f"{begin:%H}" if on_the_hour else f"{begin:%H:%M}" for begin in begins]
    names = {
        seat.id: seat.label if seat.label.startswith(seat.id) else f"{seat.id} {seat.label}"
        for seat in day.seats
    }
    name_width = max(len(name) for name in names.values())
    cell_width = len(heads[0]) + 1
    per_line = max(1, (out.width - name_width - 2) // cell_width)
    for first in range(0, len(heads), per_line):
        columns = slice(first, first + per_line)
        out.print(Text(" " * (name_width + 2) + " ".join(heads[columns]), style="dim"))
        for seat in day.seats:
            row = Text(f"{names[seat.id]:<{name_width}}  ")
            for state in seat.slots[columns]:
                # A newer server may send states that this client does not have.
                symbol, style = _SYMBOLS.get(state, ("?", "dim"))
                row.append(f"{symbol:^{cell_width - 1}} ", style=style)
            out.print(row)
    legend = Text()
    legend_states: list[SlotState] = ["free", "taken", "mine", "past"]
    if any("reserved" in seat.slots for seat in day.seats):
        legend_states.insert(3, "reserved")
    for state in legend_states:
        symbol, style = _SYMBOLS[state]
        legend.append(f" {symbol} ", style=style).append(f"{state}  ")
    out.print(legend)


def booked(booking: Booking) -> str:
    """Return the label that starts a new booking's output line: "Booked" or "Waits for approval:"."""
    return "Waits for approval:" if booking.status == "requested" else "Booked"


def bookings_table(bookings: Iterable[Booking], spaces: Mapping[str, Space]) -> Table:
    """Build a table of bookings, in the order given."""
    result = table("When", "Space", "Seat")
    result.add_column("Status", no_wrap=True, min_width=len("confirmed"))
    # Never truncate the booking id, because users copy it into `cancel`.
    result.add_column("Booking", no_wrap=True, min_width=ID_CHARACTERS)
    styles = {
        "confirmed": "green",
        "cancelled": "dim",
        "completed": "",
        "released": "dim",
        "requested": "yellow",
    }
    for booking in bookings:
        when = span_in(booking, spaces)
        status = Text(booking.status, style=styles.get(booking.status, ""))
        if booking.space_closed or booking.seat_unavailable:
            status.append(
                ", the space is closed" if booking.space_closed else ", the seat is unavailable", "red"
            )
        result.add_row(when, booking.space_id, booking.seat_label, status, booking.id)
    return result


def nodes_table(views: Sequence[NodeView], unseen: Sequence[Member] = ()) -> Table:
    """Build a table with one row per node, from each node's own status. The leader is marked.

    The nodes `unseen` answer only their peers, so their rows have just the role that the peers report.
    """
    table = Table(box=None, pad_edge=False, header_style="bold")
    for column in ("Node", "API", "Role", "Term", "Commit", "Applied", "Digest", "Reaches"):
        table.add_column(
            column, no_wrap=True, justify="right" if column in ("Term", "Commit", "Applied") else "left"
        )
    members = [member for status in statuses(views) for member in status.members]
    for view in views:
        address = view.server.removeprefix("http://")  # Omit the scheme so that the table fits in 80 columns.
        if view.answer is None:
            if node_at(view.server, unseen) is None:
                state = Text("  starting", "yellow") if view.is_starting else Text("✗ no answer", "red")
                table.add_row(node_at(view.server, members) or "?", address, state)
            continue
        status = view.answer
        reaches = [member.id for member in status.members if member.reachable and member.id != status.node_id]
        table.add_row(
            status.node_id,
            address,
            _role_text(status.role),
            str(status.term),
            str(status.commit_index),
            str(status.applied_index),
            status.digest[:DIGEST_CHARACTERS],
            " ".join(reaches) or Text("nobody", style="red"),
        )
    for member in unseen:
        address = (member.url or member.api).removeprefix("http://")
        table.add_row(
            member.id, address, _role_text(member.role), "", "", "", Text("✗ no answer", style="red")
        )
    return table


def _role_text(role: str | None) -> Text:
    return Text("★ leader", style="bold green") if role == "leader" else Text(f"  {role or '?'}")


def node_at(server: str, members: Iterable[Member]) -> str | None:
    """Return the id of the node that has the address of the URL `server`, or None."""
    address = server.partition("://")[2]
    return next(
        (member.id for member in members if address in (member.api, member.url.partition("://")[2])), None
    )


def failures(views: Sequence[NodeView]) -> list[str]:
    """Return an error line for each node that did not respond."""
    return [f"{view.server}: {view.error}" for view in views if view.answer is None]


def statuses(views: Sequence[NodeView]) -> list[Cluster]:
    """Return the statuses of the nodes that responded."""
    return [view.answer for view in views if view.answer is not None]


def warnings(views: Sequence[NodeView]) -> list[str]:
    """Return the contradictions between nodes, and a warning if the nodes run different releases."""
    messages = conflicts(statuses(views))
    releases = dict.fromkeys(
        member.program
        for status in statuses(views)
        for member in status.members
        if member.id == status.node_id and member.program
    )
    if len(releases) > 1:
        messages.append(f"nodes run different releases ({', '.join(releases)}): finish the upgrade")
    return messages


def versions(seen: Cluster) -> list[str]:
    """Return lines that show the cluster's rules version, each member's release, and what blocks the next version.

    The result is empty if the node is too old to report releases.
    """
    ids_by_release: dict[tuple[str, ...], list[str]] = {}
    for member in seen.members:
        ids_by_release.setdefault((member.program, *map(str, member.versions)), []).append(member.id)
    if not any(program for program, *_ in ids_by_release):
        return []
    runs = [
        f"{', '.join(ids)}: {program or 'not seen yet'}"
        + (f" (runs {' to '.join(dict.fromkeys(ends))})" if ends else "")
        for (program, *ends), ids in ids_by_release.items()
    ]
    messages = [f"Version {seen.version}. Releases: {'; '.join(runs)}"]
    waits_for = seen.next_version_waits_for
    if seen.upgrades_held:
        messages.append("An administrator holds this version: deskraft cluster upgrade --release")
    elif waits_for:
        messages.append(
            f"Version {seen.version + 1} waits for {', '.join(waits_for)}: upgrade or start them, or remove those that will not return"
        )
    return messages


def members_table(members: Iterable[Member], leader_id: str | None, lags: Mapping[str, int | None]) -> Table:
    """Build a table of the members as reported by one node.

    The disk is shown as "open" if the member has no recorded disk yet; the first disk that connects is then recorded.
    """
    table = Table(box=None, pad_edge=False, header_style="bold")
    for column in ("Node", "Raft", "API", "Role", "Votes", "Disk", "Reachable", "Lag"):
        table.add_column(column, no_wrap=True)
    for member in members:
        role = "★ leader" if member.id == leader_id else f"  {member.role or '?'}"
        reachable = Text("yes", style="green") if member.reachable else Text("no", style="red")
        lag = "?" if lags.get(member.id) is None else str(lags[member.id])
        votes = {True: "yes", False: "no", None: "?"}[member.voter]
        if member.incarnation is None:
            disk = Text("?")
        elif member.incarnation:
            disk = Text(member.incarnation[:DIGEST_CHARACTERS])
        else:
            disk = Text("open", style="yellow")
        if member.disk_low:
            disk.append(" low", style="red")
        if member.disk_free_mib is not None:
            disk.append(f" {member.disk_free_mib / 1024:.1f} GiB free")
        table.add_row(member.id, member.raft, member.api, role, votes, disk, reachable, lag)
    return table
