"""Storage for series and their calendar entries. A series lists its bookings, which do not refer to it."""

from bisect import bisect_left, bisect_right
from collections.abc import Iterator
from operator import attrgetter

from msgspec.structs import replace

from deskraft.statemachine.booking.bookings.model import Booking
from deskraft.statemachine.booking.rooms.model import SeriesCalendar
from deskraft.statemachine.booking.rooms.store import MeetingStore
from deskraft.statemachine.booking.series.model import Series
from deskraft.statemachine.store.last_changes import LastChanges
from deskraft.statemachine.store.scan_meter import ScanMeter
from deskraft.statemachine.store.timers import SERIES_DUE, Timers

_made_at = attrgetter("created_at_ms")


class SeriesStore:
    """Stores series, and finds the series of a booking."""

    def __init__(
        self, timers: Timers, changes: LastChanges, meetings: MeetingStore, meter: ScanMeter
    ) -> None:
        self._timers = timers
        self._changes = changes
        self._meetings = meetings
        self._meter = meter
        self.by_id: dict[str, Series] = {}
        self.calendars: dict[str, SeriesCalendar] = {}  # Each series' calendar entry, by series id.
        # The remaining attributes are derived indexes.
        self.by_user: dict[str, list[Series]] = {}  # Each user's series, oldest first.
        # The series of each booking that joined it later, by the booking's id and creation time.
        self.joined: dict[tuple[str, int], str] = {}

    def add(self, series: Series) -> None:
        """Add a series."""
        self.by_user.setdefault(series.user_id, []).append(series)
        self._index(series)

    def replace(self, series: Series) -> None:
        """Replace the record of a series."""
        before = self.by_id[series.id]
        user_series = self.by_user[series.user_id]
        first = bisect_left(user_series, series.created_at_ms, key=_made_at)
        at = user_series.index(before, first)
        self._meter.walk(at - first + len(series.dates))
        user_series[at] = series
        self._unindex(before)
        self._index(series)
        self._changes.note(series.user_id)

    def set_reminders(self, at_ms: int) -> None:
        """Set the reminder of every series."""
        self._meter.charge(2 * len(self.by_id))
        for user_series in self.by_user.values():
            user_series[:] = [replace(series, remind_at_ms=at_ms) for series in user_series]
            for series in user_series:
                self._index(series)

    def _index(self, series: Series) -> None:
        self.by_id[series.id] = series
        for key in _joined(series):
            self.joined[key] = series.id
        if series.remind_at_ms:
            self._timers.set(SERIES_DUE + series.id, series.remind_at_ms)

    def _unindex(self, series: Series) -> None:
        for key in _joined(series):
            del self.joined[key]
        self._timers.cancel(SERIES_DUE + series.id)

    def of(self, booking: Booking) -> Series | None:
        """Return the series of a booking, or None."""
        user_series = self.by_user.get(booking.user_id)
        if user_series is None:
            return None
        if self.joined and (series_id := self.joined.get((booking.id, booking.created_at_ms))):
            return self.by_id[series_id]
        # Any other booking of a series was created in the same millisecond as the series.
        first = bisect_left(user_series, booking.created_at_ms, key=_made_at)
        end = bisect_right(user_series, booking.created_at_ms, key=_made_at)
        self._meter.charge(end - first)
        return next((series for series in user_series[first:end] if booking.id in series.booking_ids), None)

    def remove(self, series: Series) -> None:
        """Drop an archived series."""
        self._drop(series)
        self.by_user[series.user_id].remove(series)
        if not self.by_user[series.user_id]:
            del self.by_user[series.user_id]

    def purge_user(self, user_id: str) -> None:
        """Delete a user's series records. The bookings of those series are erased separately."""
        for series in self.by_user.pop(user_id, ()):
            self._meter.charge(1 + len(series.dates) // 8)
            self._drop(series)

    def _drop(self, series: Series) -> None:
        del self.by_id[series.id]
        self.calendars.pop(series.id, None)
        self._meter.walk(self._meetings.drop_template(series.id))
        self._unindex(series)


def _joined(series: Series) -> Iterator[tuple[str, int]]:
    """Yield the id and creation time of each booking that joined the series after its creation."""
    for booking_id, date in zip(series.booking_ids, series.dates, strict=False):
        if date.created_at_ms != series.created_at_ms:
            yield booking_id, date.created_at_ms
