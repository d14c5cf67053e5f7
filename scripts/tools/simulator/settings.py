"""What a world may contain: its size, how long it lasts, which faults strike it, and what its clients do. Tests narrow it."""

from __future__ import annotations

from collections.abc import Callable, Mapping
from dataclasses import dataclass, field
from typing import TYPE_CHECKING

from deskraft.node.storage.disk_watch import Limits
from scripts.tools.simulator.events import stream
from scripts.tools.small_limits import drawn_limits

if TYPE_CHECKING:
    from scripts.tools.simulator.member import SimNode

FAULTS = (
    "crash", "crash", "crash_majority", "crash_all", "power_loss", "crash_in_call", "crash_at", "crash_at", "cut", "isolate",
    "halves", "bridge", "one_way",
    "pause", "pause_several", "held_up", "freeze", "slow_link", "torn_frame", "garbled", "reconnect",
    "slow_disk", "full_disk", "failing_sync", "bit_rot",
    "lost_file", "misread",
    "hung_disk", "snapshot", "install", "spoiled_fetch", "interrupted_fetch", "colliding_snapshots", "transfer", "skew", "clock_jumps",
    "stuck_bit",
    "add_learner", "promote", "remove_follower", "remove_leader", "replace", "two_operators",
)  # fmt: skip

BYTES_PER_ENTRY = 700  # what a follower lacks may come in one frame, which fills half a segment at most
SMALL_LIMITS_SHARE = 0.25  # of the worlds: there everything takes several chunks
SCARCE_SHARE = 0.15  # of the worlds
SINKS_SHARE = 0.25  # of the worlds; the others stay as they were
# a fault lasts for seconds; a slow disk takes 0.6 for a call
PATIENCE = Limits(sync_seconds=3.0, call_seconds=3.0)
GATE_TURNS = (1, 2, 3, 30, 300)
UNSYNCED_BYTES = (1, 10_000, 1 << 20)
LOSS_SHARE = 0.15  # of the worlds
SHORT_RETENTION_SHARE = 0.5  # of the worlds; in the others a run is over before a disk has to forget anybody
FRONT_DESK_SHARE = 0.5  # of the worlds with the whole product; the others stay as they were
PROGRAMS_SHARE = 0.25  # of the worlds with the whole product: those with service accounts
PASSES_SHARE = 0.25  # of the worlds
MEETINGS_SHARE = 0.15  # the same
QUOTAS_SHARE = 0.5  # the same
VISITORS_SHARE = 0.3  # of the worlds from FIRST_VISITORS_SEED on
FACTORS_SHARE = 0.4  # of those with the whole product among them
FIRST_VISITORS_SEED = 6_000_000  # lower seeds are in the corpus, and keep their worlds
READS_AFTER_ANSWERS_SHARE = 0.3  # of the worlds from the next seed on; lower ones are recorded without
FIRST_READS_AFTER_ANSWERS_SEED = 8_000_000
DRIVEN_SHARE = 0.5  # of the worlds from the next seed on; lower ones are recorded without
FIRST_DRIVEN_SEED = 9_000_000
FIXED_DESKS_SHARE = 0.3  # of the worlds from the next seed on
FIRST_FIXED_DESKS_SEED = 10_000_000
DEFERRING_SHARE = 0.25  # of the worlds from the next seed on
FIRST_DEFERRING_SEED = 11_000_000
FIRST_VERSION_4_SEED = 12_000_000  # from here on, all worlds have `version_4` and `assists_failpoints`
ARCHIVES_SHARE = 0.4  # of the worlds; the others stay as they were
PRODUCT_SHARE = 0.5  # of the seeds, those in whose worlds the whole product is used


@dataclass
class Settings:
    """What a world may contain; tests narrow it."""

    members: int = 3
    fault_seconds: float = 30.0
    calm_seconds: float = 15.0
    fault_every_seconds: float = 1.2
    faults: tuple[str, ...] = FAULTS  # a kind that is named twice comes twice as often
    themes: int = 1  # failpoints that are armed early, with what makes them be passed
    assists_failpoints: bool = False  # what a rare one needs is arranged: see `rare_failpoints`
    only: frozenset[int] | None = None  # of the plan, the faults with these numbers (None: all)
    operation_every_seconds: float = 0.02
    seats: int = 4
    users: int = 8
    snapshot_every: int = 60
    trim_behind: int = 5
    trim_behind_bytes: int = 64 << 10
    # of entries on the way to one follower; less than what somebody lacks who was away for some seconds
    window_bytes: int = 16 << 10
    message_bytes: int = 4 << 10
    delays: float = 1.0  # how many times slower than on one machine's loopback messages travel
    # in cells: nodes with other time zone data resolve a local day to another grid
    zone_shifts: tuple[int, ...] = (0,)
    segment_bytes: int = 512 << 10  # of the journal: small, so that segments turn over
    # How often the people of `product` do something; None: there are none.
    product_every_seconds: float | None = None
    front_desk: bool = False  # among the people of `product` there are staff
    visitors_every_seconds: float | None = None  # how often something of single sign-on happens
    programs: bool = False  # and service accounts
    quotas: bool = False  # its administrators set quotas and import: see `quotas`
    passes: bool = False  # the annex requires them, unless there are quotas: see `passes`
    fixed_desks: bool = False  # they have fixed desks: see `assignments`
    defers: bool = False  # the work budget is tiny, and later entries settle the bookings of its changes
    meetings: bool = False  # there is a space of rooms: see `rooms`
    second_factors: bool = False  # its people have some, at times by a policy: see `factors`
    version_4: bool = False  # they use `invitations`, `meeting_series` and passes with a last valid date
    reads_after_answers: bool = False  # every member is read the moment that any has answered a write
    driven: bool = False  # members are scheduled as real ones are: see `driven_member`
    seconds_per_work: float = 1e-6  # there, for each unit of `Applied.work`
    few_voters: bool = False  # operators go below three voters; then one wrong clock may be a majority
    sinks: bool = False  # events are delivered to sinks that fail, hang and recover: see `outbox`
    limits: Limits = PATIENCE  # of what may wait for a disk
    loses_disks: bool = False  # the world ends with the loss of any number of disks: see `loss`
    # constants by module.NAME: see `scripts.tools.small_limits`
    small_limits: Mapping[str, int] = field(default_factory=dict)
    short_retention: bool = False  # disks have to forget who was erased within seconds
    archives: bool = False  # bookings settle within seconds: see `archive`
    scarce_disks: bool = False  # all disks are nearly full for a while: see `scarcity`
    upgrades: bool = False  # members are given a newer program: see `upgrades`
    mutate: Callable[[SimNode], None] | None = None  # a planted defect, applied to each node at boot

    @classmethod
    def drawn(cls, seed: int, members: int) -> Settings:
        """What a seed chooses beside its faults: how busy and how hostile its world is, how slow, how often snapshots are made."""
        rng, limits = stream(seed, "settings"), stream(seed, "limits")

        def between(low: float, high: float) -> float:
            factor: float = (high / low) ** rng.random()
            return low * factor  # evenly by factors

        snapshot_every = int(between(20, 400))
        small_limits = drawn_limits(stream(seed, "small limits"), SMALL_LIMITS_SHARE)
        busiest = 0.2 if small_limits else 0.0  # one command at a time takes a round trip each
        sizes = stream(seed, "sizes")
        return cls(
            members=members,
            fault_every_seconds=between(0.5, 4.0),
            operation_every_seconds=max(busiest, between(0.04, 0.5)),
            seats=rng.randrange(1, 9),
            users=rng.randrange(2, 13),
            snapshot_every=snapshot_every,
            trim_behind=int(between(1, 60)),
            delays=between(0.5, 5.0),
            zone_shifts=rng.choice(((0,), (0,), (0, 12, -12), (0, 6))),
            few_voters=rng.random() < 0.25,
            segment_bytes=max(int(between(128 << 10, 512 << 10)), snapshot_every * BYTES_PER_ENTRY),
            product_every_seconds=max(2 * busiest, between(0.1, 1.0))
            if [rng.random(), rng.random()][1] < PRODUCT_SHARE  # the first is unused: seeds keep their worlds
            else None,
            trim_behind_bytes=1 << sizes.randrange(10, 18),
            window_bytes=1 << sizes.randrange(10, 16),
            message_bytes=1 << sizes.randrange(9, 14),
            sinks=stream(seed, "sinks drawn").random() < SINKS_SHARE,
            small_limits=small_limits,
            scarce_disks=stream(seed, "scarce disks drawn").random() < SCARCE_SHARE,
            limits=PATIENCE._replace(
                gate_turns=limits.choice(GATE_TURNS), unsynced_bytes=limits.choice(UNSYNCED_BYTES)
            ),
            short_retention=stream(seed, "forgetting drawn").random() < SHORT_RETENTION_SHARE,
            archives=stream(seed, "archives drawn").random() < ARCHIVES_SHARE,
            front_desk=stream(seed, "front desk drawn").random() < FRONT_DESK_SHARE,
            visitors_every_seconds=0.5
            if seed >= FIRST_VISITORS_SEED and stream(seed, "visitors drawn").random() < VISITORS_SHARE
            else None,
            second_factors=seed >= FIRST_VISITORS_SEED
            and stream(seed, "factors drawn").random() < FACTORS_SHARE,
            reads_after_answers=seed >= FIRST_READS_AFTER_ANSWERS_SEED
            and stream(seed, "reads after answers drawn").random() < READS_AFTER_ANSWERS_SHARE,
            driven=seed >= FIRST_DRIVEN_SEED and stream(seed, "driven drawn").random() < DRIVEN_SHARE,
            seconds_per_work=10 ** stream(seed, "speed drawn").uniform(-6, -4),
            programs=stream(seed, "programs drawn").random() < PROGRAMS_SHARE,
            quotas=stream(seed, "quotas drawn").random() < QUOTAS_SHARE,
            passes=stream(seed, "passes drawn").random() < PASSES_SHARE,
            fixed_desks=seed >= FIRST_FIXED_DESKS_SEED
            and stream(seed, "fixed desks drawn").random() < FIXED_DESKS_SHARE,
            defers=seed >= FIRST_DEFERRING_SEED
            and stream(seed, "deferring drawn").random() < DEFERRING_SHARE,
            version_4=seed >= FIRST_VERSION_4_SEED,
            assists_failpoints=seed >= FIRST_VERSION_4_SEED,
            meetings=stream(seed, "meetings drawn").random() < MEETINGS_SHARE,
            loses_disks=stream(seed, "loss drawn").random() < LOSS_SHARE,
        )
