from __future__ import annotations

from deskraft.migration.rules0.alternatives import Finder
from deskraft.migration.rules0.names import day_name
from deskraft.migration.rules0.occupancy import Occupancy, SeatDays
from deskraft.migration.rules0.pages import Pages
from deskraft.migration.rules0.premises import seat_name
from deskraft.migration.rules0.records import CELL_MS, CELLS_PER_DAY, ERASED, Booking, Series, Step
from deskraft.migration.rules0.table_dues import DueTables

MAX_DAY_TUPLE = 8
LiveOfDay = tuple[str, ...] | dict[str, None]


class BookingTables(DueTables):
    def __init__(self) -> None:
        super().__init__()
        self.bookings: dict[str, Booking] = {}
        self.steps: Pages[Step] = Pages()
        self.series: dict[str, Series] = {}
        self.booking_ids: Pages[str] = Pages()
        self.series_list: Pages[Series] = Pages()
        self.series_by_user: dict[str, list[Series]] = {}
        self.occupancy = Occupancy()
        self.alternatives = Finder(self.occupancy)
        self.erasing: dict[str, None] = {}
        self.bookings_by_user: dict[str, list[str]] = {}
        self.steps_by_booking: dict[str, tuple[Step, ...]] = {}
        self.live_by_day: dict[str, LiveOfDay] = {}
        self.live_by_user: dict[str, LiveOfDay] = {}
        self.live_by_seat: dict[str, dict[int, tuple[str, ...]]] = {}

    def add_booking(self, booking: Booking) -> None:
        booking_id = booking.id
        user_id = booking.user_id
        self.bookings[booking_id] = booking
        self.booking_ids.append(booking_id)
        if user_id == ERASED:
            if booking.status == "confirmed":
                self._note_seat(booking, booking.start_cell // CELLS_PER_DAY)
            return
        of_user = self.bookings_by_user.get(user_id)
        if of_user is None:
            self.bookings_by_user[user_id] = [booking_id]
        else:
            of_user.append(booking_id)
        if booking.status == "confirmed":
            live_by_day = self.live_by_day
            first = booking.start_cell // CELLS_PER_DAY
            one_day = booking.end_cell <= (first + 1) * CELLS_PER_DAY
            for name in (f"{first}:{user_id}",) if one_day else _day_names(booking):
                others = live_by_day.get(name)
                if others is None:
                    live_by_day[name] = (booking_id,)
                elif isinstance(others, dict):
                    others[booking_id] = None
                else:
                    live_by_day[name] = _of_day((*others, booking_id))
            self._note_live(booking, first)

    def _note_live(self, booking: Booking, day: int) -> None:
        user_id, booking_id = (booking.user_id, booking.id)
        mine = self.live_by_user.get(user_id)
        if mine is None:
            self.live_by_user[user_id] = (booking_id,)
        elif isinstance(mine, dict):
            mine[booking_id] = None
            if not len(mine) & len(mine) - 1:
                self.upcoming_of(user_id)
        else:
            self.live_by_user[user_id] = _of_day((*mine, booking_id))
        self._note_seat(booking, day)

    def _note_seat(self, booking: Booking, day: int) -> None:
        name = seat_name(booking.space_id, booking.seat_id)
        days = self.live_by_seat.get(name)
        if days is None:
            self.live_by_seat[name] = {day: (booking.id,)}
            return
        others = days.get(day, ())
        ids = (*others, booking.id)
        bookings = self.bookings
        in_order = not others or bookings[others[-1]].start_cell < booking.start_cell
        days[day] = ids if in_order else tuple(sorted(ids, key=lambda each: bookings[each].start_cell))

    def upcoming_of(self, user_id: str) -> LiveOfDay:
        ids = self.live_by_user.get(user_id, ())
        now_ms, bookings = (self.now_ms, self.bookings)
        left = tuple(each for each in ids if bookings[each].end_cell * CELL_MS > now_ms)
        if len(left) == len(ids):
            return ids
        if not left:
            del self.live_by_user[user_id]
            return ()
        self.live_by_user[user_id] = _of_day(left)
        return self.live_by_user[user_id]

    def end_booking(self, booking: Booking, days: SeatDays) -> None:
        assert booking.status != "confirmed"
        self._replace_booking(booking)
        self.occupancy.release(days, booking.start_cell, booking.end_cell)
        self.expected.pop(booking.id, None)
        self.reminders.pop(booking.id, None)
        self._forget_live(booking)
        self._leave_days(booking)

    def move_booking(self, booking: Booking) -> None:
        assert booking.status == "confirmed"
        before = self.bookings[booking.id]
        self._leave_days(before)
        self._leave_seat(before)
        self._replace_booking(booking)
        self._note_seat(booking, booking.start_cell // CELLS_PER_DAY)
        for name in _day_names(booking):
            others = {*self.live_by_day.get(name, ()), booking.id}
            ordered = tuple(each for each in self.bookings_by_user[booking.user_id] if each in others)
            self.live_by_day[name] = _of_day(ordered)

    def take_bookings(self, user_id: str, count: int) -> list[str]:
        of_user = self.bookings_by_user[user_id]
        taken = of_user[-count:]
        if len(taken) == len(of_user):
            del self.bookings_by_user[user_id]
        else:
            del of_user[-count:]
        taken.reverse()
        return taken

    def erase_booking(self, booking: Booking) -> None:
        assert booking.user_id == ERASED
        before = self.bookings[booking.id]
        if before.status == "confirmed":
            self._leave_days(before)
            self._leave_user(before)
        self._replace_booking(booking)
        for step in self.steps_by_booking.pop(booking.id, ()):
            self.steps.forget(step)

    def _replace_booking(self, booking: Booking) -> None:
        if self._views:
            before = self.bookings[booking.id]
            for view in self._living_views():
                view.bookings_before.setdefault(booking.id, before)
        self.bookings[booking.id] = booking

    def _forget_live(self, booking: Booking) -> None:
        self._leave_user(booking)
        self._leave_seat(booking)

    def _leave_user(self, booking: Booking) -> None:
        mine = self.live_by_user.get(booking.user_id, ())
        if booking.id in mine:
            if isinstance(mine, dict):
                del mine[booking.id]
                if len(mine) <= MAX_DAY_TUPLE:
                    self.live_by_user[booking.user_id] = tuple(mine)
            elif len(mine) > 1:
                self.live_by_user[booking.user_id] = tuple(each for each in mine if each != booking.id)
            else:
                del self.live_by_user[booking.user_id]

    def _leave_seat(self, booking: Booking) -> None:
        days = self.live_by_seat[seat_name(booking.space_id, booking.seat_id)]
        day = booking.start_cell // CELLS_PER_DAY
        others = tuple(each for each in days[day] if each != booking.id)
        if others:
            days[day] = others
        else:
            del days[day]

    def _leave_days(self, booking: Booking) -> None:
        if booking.user_id == ERASED:
            return
        for name in _day_names(booking):
            others = self.live_by_day[name]
            if isinstance(others, dict):
                del others[booking.id]
                if len(others) <= MAX_DAY_TUPLE:
                    self.live_by_day[name] = tuple(others)
            elif len(others) > 1:
                self.live_by_day[name] = tuple(other for other in others if other != booking.id)
            else:
                del self.live_by_day[name]

    def add_step(self, step: Step) -> None:
        self.steps.append(step)
        self.steps_by_booking[step.booking_id] = (*self.steps_by_booking.get(step.booking_id, ()), step)

    def add_series(self, series: Series) -> None:
        self.series[series.id] = series
        self.series_list.append(series)
        self.series_by_user.setdefault(series.user_id, []).append(series)

    def forget_series(self, user_id: str) -> None:
        for series in self.series_by_user.pop(user_id, ()):
            del self.series[series.id]
            self.series_list.forget(series)


def _of_day(ids: tuple[str, ...]) -> LiveOfDay:
    return ids if len(ids) <= MAX_DAY_TUPLE else dict.fromkeys(ids)


def _day_names(booking: Booking) -> list[str]:
    first = booking.start_cell // CELLS_PER_DAY
    last = (booking.end_cell - 1) // CELLS_PER_DAY
    return [day_name(booking.user_id, day) for day in range(first, last + 1)]
