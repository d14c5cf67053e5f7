"""Cluster membership, operator actions and node status."""

from __future__ import annotations

from typing import Annotated, Literal

from msgspec import Struct

from deskraft.wire.fields import Instant, known

Registration = Annotated[str, known("open", "invitation", "domain", "closed")]
Role = Annotated[str, known("leader", "follower", "candidate", "learner")]


class LiveView(Struct, frozen=True):
    """The process is alive."""

    status: Literal["alive"]


class ReadyView(Struct, frozen=True):
    """The node can serve."""

    status: Literal["ready"]


class MemberStatus(Struct, frozen=True):
    """One member of the cluster's own record, as a node sees it.

    `match_index` is known on the leader and for the node itself. `url` is where clients reach the member. `program` and the lowest and highest of
    the `versions` that it can run are those of its last visit, and empty before that.

    `voter`, `incarnation`, `disk_low` and `disk_free_mib` are returned only to administrators and members, and left out for others. A member
    that is not a voter is a learner. `incarnation` names the disk that counts; "" is open: the first disk that connects is recorded. `disk_low`:
    less than its reserve of disk is left. `disk_free_mib`: the free space; None if not reported.
    """

    id: str
    raft: str
    api: str
    role: Role | None
    reachable: bool
    match_index: int | None
    voter: bool | None = None
    incarnation: str | None = None
    disk_low: bool | None = None
    disk_free_mib: int | None = None
    url: str = ""
    program: str = ""
    versions: list[int] = []


class ClusterStatus(Struct, frozen=True):
    """The answer of `GET /api/v1/cluster`; `applied_index` and `digest` are read together. `version` is the cluster's active version.

    `members` is the newest configuration that the node has applied, `configuration_index` the index of its entry and `founding` a random
    name, "" before the first leader has written it. `upgrades_held`: an administrator keeps `version` as it is. These three are returned
    only to administrators and members.
    """

    cluster: str
    node_id: str
    role: Role
    leader_id: str | None
    term: int
    commit_index: int
    applied_index: int
    digest: str
    members: list[MemberStatus]
    configuration_index: int = 0
    founding: str = ""
    version: int = 1
    upgrades_held: bool | None = None

    @property
    def next_version_waits_for(self) -> list[str] | None:
        """The members that cannot run the next version, or are away; None when no member can."""
        wanted = self.version + 1
        able = [each for each in self.members if each.versions and each.versions[-1] >= wanted]
        return [each.id for each in self.members if each not in able or not each.reachable] if able else None


class PublicMemberView(Struct, frozen=True):
    """The public view of a member; `MemberStatus` has more."""

    id: str
    raft: str
    api: str
    role: str | None
    reachable: bool
    match_index: int | None
    url: str
    program: str
    versions: list[int]


class PublicClusterView(Struct, frozen=True):
    """The public view of the cluster; `ClusterStatus` has more."""

    cluster: str
    node_id: str
    role: str
    leader_id: str | None
    term: int
    commit_index: int
    applied_index: int
    digest: str
    members: list[PublicMemberView]
    version: int


class ChangeView(Struct, frozen=True):
    """The membership is now as requested. `changed` is false if it already was."""

    configuration_index: int
    changed: bool


class LeaderView(Struct, frozen=True):
    """The current leader."""

    leader_id: str


class UpgradeView(Struct, frozen=True):
    """The cluster's active version, and whether upgrades are on hold."""

    version: int
    held: bool


class GivenUpSegmentView(Struct, frozen=True):
    """A segment of the archive that was given up. `lost_rows` counts its bookings and series."""

    segment: int
    file: str
    lost_rows: int


class SnapshotView(Struct, frozen=True):
    """The newest snapshot of a node."""

    node_id: str
    index: int


class ReloadView(Struct, frozen=True):
    """The settings that a node has reloaded, and the changed ones that need a restart, by their names in cluster.yml."""

    node_id: str
    changed: list[str]
    restart: list[str]


class BackupScheduleView(Struct, frozen=True):
    """The schedule of backups. The current leader writes them."""

    every_minutes: int
    keep: int
    folder: str


class SettingsView(Struct, frozen=True):
    """Settings of the whole cluster. `backups` null: none are made by themselves.

    `registration`: open, by invitation, for addresses at one of `mail_domains`, or closed. `confirm_by_mail`:
    even open registration requires a confirmed address. `directory`: whom a member can find by name.
    """

    backups: BackupScheduleView | None
    registration: Registration = "open"
    mail_domains: list[str] = []
    confirm_by_mail: bool = False
    registrations_per_network: int = 0
    proof_of_work_bits: int = 0
    lapse_days: int = 0
    directory: Annotated[str, known("everyone", "known")] = "known"


class CertificateView(Struct, frozen=True):
    """When a certificate expires: that of `tls` for clients, or of `peer_tls` for members."""

    setting: str
    ends_at: Instant


class ShiftedBookingView(Struct, frozen=True):
    """A booking's start as the clocks show it now, and as they showed it when it was booked.

    `unrecorded_at` is when it was booked, if that was before the cluster recorded its time zone data. `booked_as` then assumes the
    system's database, which releases before 0.3.0 used.
    """

    id: str
    seat_id: str
    starts_at: Instant
    booked_as: Instant
    unrecorded_at: Instant | None = None


class ShiftedSpaceView(Struct, frozen=True):
    """A space with `count` future bookings whose local time an update of the time zone data has moved.

    `bookings` are the first of them, in an order in which they can be moved back.
    """

    space_id: str
    timezone: str
    count: int
    bookings: list[ShiftedBookingView]


class DiagnosisView(Struct, frozen=True):
    """A node's report on its host and files. The caller evaluates it and compares it with the others.

    `clock_ahead_seconds`: of the median of the members. `sync_seconds`: how long the disk took for a sync, on average since the start.
    `timezone_data` is the version of the database, "" if unknown; `unknown_timezones` are those of spaces that it lacks. `secrets` names
    the lines of the secret file, the one that signs first; the names reveal nothing about the secrets. `backup_keys` counts who can open
    backups. Backups are made every `backup_every_minutes`; 0: no schedule. `last_backup_at` is when the newest was made that this node
    sees, `backup_trouble` why its own last attempt failed. `stalls`: how often the process stalled for more than 0.2 s in the last five
    minutes. `bookings`: how many it holds in memory. The fields `archive_…` are the metrics of the same names.
    `damaged_segments`: the numbers of the archive's files that it has to repair. `is_indexing`: it is building the archive's index.
    `unlimited_spaces`: where registration is open and no limit bounds what one user books. `lacks_backup_schedule`: there is none.
    """

    node_id: str
    clock_ahead_seconds: float
    open_files: int
    max_open_files: int
    memory_bytes: int
    max_memory_bytes: int
    disk_free_bytes: int
    disk_reserve_bytes: int
    sync_seconds: float
    timezone_data: str
    unknown_timezones: list[str]
    secrets: list[str]
    backup_keys: int
    certificates: list[CertificateView]
    public_url: str
    backup_every_minutes: int = 0
    last_backup_at: Instant | None = None
    backup_trouble: str = ""
    stalls: int = 0
    bookings: int = 0
    archive_rows: int = 0
    archive_indexed_rows: int = 0
    archive_damaged_segments: int = 0
    archive_blocks_snapshots: bool = False
    damaged_segments: list[int] = []
    is_indexing: bool = False
    unlimited_spaces: list[str] = []
    lacks_backup_schedule: bool = False
    shifted_spaces: list[ShiftedSpaceView] = []


class SightingView(Struct, frozen=True):
    """A change that a node has observed: `member_id` leads `term`, stopped responding, or responds again. It is null if there is no leader."""

    at: Instant
    kind: Annotated[str, known("started", "leads", "no-leader", "silent", "heard")]
    member_id: str | None
    term: int


class SightingsView(Struct, frozen=True):
    """The cluster events that a node has observed since it started, newest first."""

    node_id: str
    items: list[SightingView]


class ReceiptView(Struct, frozen=True):
    """The digest of a node's state when entry `index` had been applied; the node knows those from `oldest` to `newest`."""

    node_id: str
    index: int
    digest: str
    oldest: int
    newest: int
