"""The tables of the state and their derived indexes. Contains no business rules, only insertion and deletion of records.

**Primary** tables are the state: they go into snapshots and checksums. **Derived** indexes depend only on the primary tables.
Every change to either goes through a method of a store, and `restore` calls the same methods, so a restored state has the same
indexes as a state that applied the log.

Each table and its indexes are in the store module of their feature. Operations that span several stores are here.
`pre_images.py` notifies frozen views before a change.
"""

from collections.abc import Iterable
from sys import maxsize

from deskraft.statemachine import gates
from deskraft.statemachine.accounts.audit.store import AuditLog
from deskraft.statemachine.accounts.departures.store import DepartureStore
from deskraft.statemachine.accounts.registration.store import RegistrationStore
from deskraft.statemachine.accounts.security_log.store import SecurityLog
from deskraft.statemachine.accounts.service_accounts.model import ServiceAccount
from deskraft.statemachine.accounts.sso.store import SsoStore
from deskraft.statemachine.accounts.store import AccountStore
from deskraft.statemachine.archive.store import ArchiveStore, Positions
from deskraft.statemachine.booking.approval.store import RequestStore
from deskraft.statemachine.booking.bookings.alternatives import Finder
from deskraft.statemachine.booking.bookings.store import BookingStore
from deskraft.statemachine.booking.checkin.store import CheckInStore
from deskraft.statemachine.booking.passes.store import PassStore
from deskraft.statemachine.booking.past.store import PastStore
from deskraft.statemachine.booking.repricing.store import PriceMarkStore, ReviewStore, RoundStore
from deskraft.statemachine.booking.rooms.invitation_store import InvitationStore
from deskraft.statemachine.booking.rooms.store import MeetingStore
from deskraft.statemachine.booking.series.store import SeriesStore
from deskraft.statemachine.booking.undo.store import UndoStore
from deskraft.statemachine.booking.waitlist.store import WaitlistStore
from deskraft.statemachine.cluster.backups.model import BackupSchedule
from deskraft.statemachine.cluster.keys.model import DataKey, SigningKey
from deskraft.statemachine.cluster.organisation.model import Organisation
from deskraft.statemachine.context import ApplyContext
from deskraft.statemachine.delivery.notifications.store import NotificationStore
from deskraft.statemachine.delivery.sinks.store import OutboxStore
from deskraft.statemachine.event_log import EventLog
from deskraft.statemachine.imports.store import HeldRowStore
from deskraft.statemachine.keys import day_name, keep_class, key_name
from deskraft.statemachine.limits import (
    EXPIRED_KEYS_PER_ENTRY,
    EXPIRED_ROWS_PER_ENTRY,
    EXPIRED_SESSIONS_PER_ENTRY,
)
from deskraft.statemachine.spaces.inventory.model import NeverBooked
from deskraft.statemachine.spaces.inventory.store import NeverBookedStore
from deskraft.statemachine.spaces.spaces.model import SeatDetails, Space
from deskraft.statemachine.spaces.spaces.pending_store import PendingChangeStore
from deskraft.statemachine.spaces.spaces.store import SpaceStore
from deskraft.statemachine.spaces.time_zones.model import ZoneData, ZoneShift
from deskraft.statemachine.spaces.time_zones.store import ZoneShiftStore
from deskraft.statemachine.steps import Steps
from deskraft.statemachine.store.discarded import Discarded
from deskraft.statemachine.store.idempotency import IdempotencyStore
from deskraft.statemachine.store.last_changes import LastChanges
from deskraft.statemachine.store.occupancy import Occupancy
from deskraft.statemachine.store.pre_images import LivingViews
from deskraft.statemachine.store.scan_meter import ScanMeter
from deskraft.statemachine.store.timers import MAKERS_DUE, Timers
from deskraft.statemachine.versions import VERSIONS

__all__ = ["DIGEST_BYTES", "ApplyContext", "Tables", "day_name", "keep_class", "key_name"]

DIGEST_BYTES = 16


class Tables:
    """The state's log position, clock and version, and one store for each feature."""

    def __init__(self) -> None:
        self.versions = VERSIONS  # The rules versions that this release supports. Not replicated.
        self.version = 1  # The cluster's current rules version.
        self.upgrades_held = False
        self.bootstrapped = False
        self.now_ms = 0
        self.index = 0
        self.digest = bytes(DIGEST_BYTES)
        self.views = LivingViews()  # Live frozen views. Not replicated.
        self.changes = LastChanges()  # Last-change indexes for response caches. Not replicated.
        self.discarded = Discarded()  # Tables whose memory is being freed. Not replicated.
        self.meter = ScanMeter()  # Charges table scans to the work budget. Not replicated.
        self.timers = Timers()
        self.steps = Steps(self.timers)  # Progress within the current entry. Not replicated.
        self.past = PastStore()
        self.sso = SsoStore(self.past.replaced)
        self.accounts = AccountStore(
            self.views, self.changes, self.sso, self.discarded, self.meter, self.past.replaced
        )
        self.registration = RegistrationStore(self.timers)
        self.held_rows = HeldRowStore(self.meter)
        self.departures = DepartureStore(self.timers, self.changes)
        self.spaces = SpaceStore(self.changes, self.past)
        self.occupancy = Occupancy(self.meter)
        self.assignments = self.occupancy.assignments
        self.assignments.replaced = self.past.replaced
        self.alternatives = Finder(self.occupancy)
        self.never_booked = NeverBookedStore(self.occupancy)
        self.meetings = MeetingStore(self.timers, self.accounts.statuses)
        self.invitations = InvitationStore(self.timers)
        self.price_marks = PriceMarkStore(self.timers, self.changes, self.meter)
        self.bookings = BookingStore(
            self.views,
            self.timers,
            self.changes,
            self.never_booked,
            self.meetings,
            self.price_marks,
            self.meter,
        )
        self.series = SeriesStore(self.timers, self.changes, self.meetings, self.meter)
        self.archive = ArchiveStore()
        self.booking_positions = Positions()
        self.series_positions = Positions()
        self.check_ins = CheckInStore(self.timers)
        self.requests = RequestStore(self.timers)
        self.passes = PassStore(self.timers)
        self.reviews = ReviewStore(self.timers)
        self.rounds = RoundStore(self.timers)
        self.undo = UndoStore()
        self.pending_changes = PendingChangeStore(self.timers)
        # Maps a time zone to the stored versions of its offsets, oldest first.
        self.zone_data: dict[str, tuple[ZoneData, ...]] = {}
        self.zone_shifts = ZoneShiftStore(self.timers)
        self.waitlist = WaitlistStore(self.timers, self.meter)
        self.notifications = NotificationStore(self.timers, self.meter)
        self.idempotency = IdempotencyStore(self.meter)
        self.outbox = OutboxStore(self.meter)
        self.audit = AuditLog()
        self.security = SecurityLog(self.timers)
        self.feed = EventLog()
        # The flags that are set, sorted; see `statemachine.cluster.flags`.
        self.cluster_flags: list[str] = []
        self.data_keys: dict[str, DataKey] = {}
        # Oldest first. If the list is empty, tokens are signed with the secret file's key.
        self.signing_keys: list[SigningKey] = []
        # At most one item; empty if no backups are scheduled.
        self.backup_schedule: list[BackupSchedule] = []
        # At most one item; empty until the organisation gets a name or a logo.
        self.organisations: list[Organisation] = []

    @property
    def organisation(self) -> Organisation:
        """The organisation's name and logo."""
        return self.organisations[0] if self.organisations else Organisation()

    def set_flag(self, flag: str, *, on: bool) -> None:
        """Set or clear one of `cluster_flags`."""
        others = [other_flag for other_flag in self.cluster_flags if other_flag != flag]
        self.cluster_flags = sorted([*others, flag]) if on else others

    def put_service(self, service: ServiceAccount) -> None:
        """Add a service account, or replace its record. Its timer is due at once while it lacks makers."""
        self.accounts.services[service.user_id] = service
        if service.lacks_makers:
            self.timers.set(MAKERS_DUE + service.user_id, self.accounts.users[service.user_id].created_at_ms)
        else:
            self.timers.cancel(MAKERS_DUE + service.user_id)

    def drop_service(self, user_id: str) -> None:
        """Delete the user's record as a service account, if there is one."""
        self.accounts.services.pop(user_id, None)
        self.timers.cancel(MAKERS_DUE + user_id)

    def put_space(self, space: Space) -> None:
        """Add a space, or replace the record under the same id."""
        self.spaces.put(space)
        self.occupancy.put_space(space)

    def shift_in(self, space_id: str) -> ZoneShift | None:
        """Return the unfinished move of the bookings in a space's time zone, or None."""
        space = self.spaces.by_id.get(space_id)
        return None if space is None else self.zone_shifts.by_zone.get(space.timezone)

    def put_seat_details(self, details: SeatDetails) -> None:
        """Store a seat's details and outages. The seat's space must exist."""
        self.spaces.put_details(details)
        self.occupancy.put_outages(details.space_id, details.seat_id, details.outages)

    def note_new_seats(self, space_id: str, seat_ids: Iterable[str]) -> None:
        """Mark the seats that do not exist yet as never booked, so that they can be deleted. Call before a rule stores the seats."""
        if self.version >= gates.NEVER_BOOKED_TRACKED:
            new_seat_ids = [seat_id for seat_id in seat_ids if self.occupancy.seat(space_id, seat_id) is None]
            self.never_booked.add_seats(space_id, new_seat_ids)

    def note_unused_spaces(self) -> None:
        """Mark all spaces as never booked, and so deletable, if the cluster has never had a booking.

        This is needed because a new cluster creates its first spaces under version 1, which does not track unbooked spaces.
        """
        if (
            self.version >= gates.NEVER_BOOKED_TRACKED
            and not self.bookings.by_id
            and not self.archive.mark.rows
        ):
            for space_id in self.spaces.by_id:
                self.never_booked.put(NeverBooked(space_id))

    def drop_seat(self, space_id: str, seat_id: str) -> None:
        """Delete a seat that was never booked, and that its space no longer lists."""
        self.spaces.drop_seat(space_id, seat_id)
        self.occupancy.drop_seat(space_id, seat_id)
        self.never_booked.drop_seat(space_id, seat_id)

    def drop_space(self, space_id: str) -> None:
        """Delete a space that was never booked."""
        self.spaces.drop(space_id, self.occupancy.seat_ids(space_id))
        self.occupancy.drop_space(space_id)
        self.never_booked.drop_space(space_id)
        self.check_ins.drop_rule(space_id)

    def recount_meetings(self, context: ApplyContext, user_id: str) -> None:
        """Count a user's meetings again. Call this after each change of the user's `AccountStatus`."""
        changed = self.meetings.note_account_status(user_id)
        if self.version >= gates.MEETING_SHARES:
            context.work += changed // 2

    def erase_from_events(self, context: ApplyContext, user_id: str) -> None:
        """Anonymise a user in all stored events: the feed, pending retries and dead letters."""
        addresses = self.version >= gates.AUTHOR_ERASURE
        self.feed.purge(user_id, addresses=addresses)
        context.work += self.outbox.purge_user(user_id, addresses=addresses) // 2

    @property
    def has_erased_authors(self) -> bool:
        """Return whether erased users still have to be removed from other users' booking histories or pass ledger lines."""
        if not (self.bookings.authors.erased or self.passes.authors.erased):
            return False
        return self.version >= gates.AUTHOR_ERASURE

    @property
    def is_erasing(self) -> bool:
        """Return whether an account erasure is unfinished and continues in the next entries."""
        return bool(self.accounts.erasing) or self.has_erased_authors

    def find_erasing(self) -> None:
        """Rebuild the list of unfinished erasures after a restore, in erasure order.

        An erasure is unfinished while the erased user still has bookings or is listed as a deputy or attendee.
        """
        users = self.accounts.users
        referenced_users = {
            **self.bookings.by_user,
            **self.accounts.represents,
            **self.meetings.by_member,
            **self.meetings.templates_by_member,
        }
        erased = [user for user_id in referenced_users if not (user := users[user_id]).login_key]
        for user in sorted(erased, key=lambda user: [int(part) for part in user.revision.split(".")]):
            self.accounts.erasing[user.id] = None
        for index in (self.bookings.authors, self.passes.authors):
            index.erased = {
                user_id for user_id in index.keys if user_id in users and not users[user_id].login_key
            }

    def is_expired(self, ends_ms: int) -> bool:
        """Return whether a row that ends at `ends_ms` has expired, and so counts as absent even before it is deleted.

        Always False before version 4, where a row counts until it is deleted.
        """
        return ends_ms <= self.now_ms and self.version >= gates.LAZY_EXPIRY

    def expire_access_of(self, user_id: str) -> None:
        """Delete the user's expired sessions and tokens that `expire` has not reached yet. Call before a rule counts or ends them."""
        if self.version >= gates.LAZY_EXPIRY and self.accounts.has_expired_access(self.now_ms):
            self.accounts.expire_access_of(user_id, self.now_ms)

    @property
    def expired_rows_per_entry(self) -> int:
        """Return how many expired rows one entry deletes per table. Idempotency keys, sessions and tokens have separate limits."""
        return EXPIRED_ROWS_PER_ENTRY if self.version >= gates.LAZY_EXPIRY else maxsize

    def has_expired_rows(self) -> bool:
        """Return whether expired rows remain for `expire` to delete in the next entry. It leaves no expired applicants."""
        now_ms = self.now_ms
        # Both sides are equal before version 4, because these rows are created with a future end, and expiry then deletes all that are due.
        if self.version >= gates.LAZY_EXPIRY and (
            self.registration.has_expired(now_ms)
            or (self.accounts.resets and self.accounts.expired_resets(now_ms, 1))
            or (self.sso.settings and self.sso.expired_flows(now_ms, 1))
        ):
            return True
        return self.version >= gates.BOUNDED_EXPIRY and (
            self.idempotency.has_expired(now_ms) or self.accounts.has_expired_access(now_ms)
        )

    def expire(self) -> None:
        """Delete the next batch of expired idempotency keys, sessions, tokens, reset links, invitations, undo records and sign-on flows."""
        bounded, most = self.version >= gates.BOUNDED_EXPIRY, self.expired_rows_per_entry
        self.idempotency.expire(self.now_ms, EXPIRED_KEYS_PER_ENTRY if bounded else maxsize)
        self.accounts.expire_access(self.now_ms, EXPIRED_SESSIONS_PER_ENTRY if bounded else maxsize)
        for user_id in self.accounts.expired_resets(self.now_ms, most):
            self.accounts.drop_reset(user_id)
        self.registration.expire(self.now_ms, most)
        self.undo.expire(self.now_ms, most)
        if self.sso.settings:
            self.sso.expire(self.now_ms, most)
