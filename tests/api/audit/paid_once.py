"""Paid once: passes, a flat rate or a fixed desk pay for used time, the books add up, and a month stays.

The exceptions are those of `docs/user/owner.en.md` and `docs/integrating/passes.md`.
"""

from collections import Counter, defaultdict
from datetime import date, datetime
from itertools import chain, combinations_with_replacement, product

from tests.api.audit.actions import PAID_ELSEWHERE
from tests.api.audit.office import (
    COMPANY,
    DAY,
    FIRST_DAY,
    HORIZON,
    HOUR,
    PEOPLE,
    ROOM,
    ROUNDING,
    WEEKDAYS,
    at,
    date_of,
    holder_of,
    is_assigned,
    span_of,
)
from tests.api.audit.terms import Terms

SALES = ("pack", "plan", "correction", "imported", "not_covered")


class PaidOnce:
    def __init__(self, office):
        self.office = office
        self.units = office.desk_unit, "room_hour"
        # What the screens showed during each date: whether a person books without passes, whether the person
        # is blocked, and who holds a seat as a fixed desk.
        self.flat = defaultdict(set)
        self.blocked = defaultdict(set)
        self.holders = defaultdict(set)
        self.fixed_desks = []  # Every form that a fixed desk has had, also one that ended before it began.
        self.terms = Terms(office)
        self.was_in_company = set()
        self.observed_on = FIRST_DAY
        self.leavers = {}  # The last days of the people whose seven days are running.
        self.months = {}  # By first date, the report of a finished month.
        self.people_then = set(PEOPLE)
        self.expired = {}  # The ledger's expiries, by line.
        self.newest_line = 0

    def observe(self):
        """Note everybody's terms, for the dates since the last look."""
        office = self.office
        dates = _dates(self.observed_on, office.today)
        self.observed_on = office.today
        self.terms.observe(dates)
        for day, login in product(dates, office.people):
            self.flat[day, login].add(office.books_without_passes(login))
            self.blocked[day, login].add(office.is_blocked(login))
        for day, desk in product(dates, office.fixed_desks()):
            if is_assigned(desk, day):
                self.holders[day, desk["seat_id"]].add(desk["id"])
        self.fixed_desks += [desk for desk in office.fixed_desks() if desk not in self.fixed_desks]
        self.was_in_company.update(login for login in office.people if office.is_in(login, COMPANY))

    def check(self):
        self._check_sums()
        self._check_not_covered()
        self._check_leavers()
        self._check_finished_months()

    def check_dates(self, first):
        """Check the finished dates from `first` on."""
        for day in _dates(first, self.office.today - DAY):
            if day.weekday() in WEEKDAYS:
                self._check_date(day)

    def _check_date(self, day):
        office = self.office
        total, rows = office.report(day, day)
        month = f"from={day.replace(day=1)}&to={_last_of_month(day)}"
        begun = {
            login: [
                each for each in office.bookings(login, month) if date_of(each) == day and _has_begun(each)
            ]
            for login in office.people
        }
        for login, booking in office.of_deleted:  # A giver who paid for one stays charged.
            if date_of(booking) == day and _has_begun(booking):
                begun.setdefault(login, []).append(booking)
        for unit in self.units:
            of_unit = {
                login: [each for each in bookings if (each["seat_id"] == ROOM) == (unit == "room_hour")]
                for login, bookings in begun.items()
            }
            self._check_charges(day, unit, rows, of_unit)
            for name, row in [*rows.items(), ("everybody", total)]:
                is_part = 0 <= row.get(f"not_covered_{unit}s", 0) <= row[f"charged_{unit}s"]
                office.require(is_part or name == COMPANY, "not covered is part of charged", (day, name, row))
        for login in office.people:
            self._check_flat_rate(day, login, bool(rows.get(login, {}).get("flat_rates")))
        payers = Counter(desk["seat_id"] for row in rows.values() for desk in row.get("fixed_desks", ()))
        for seat_id, count in payers.items():
            changed_holder = len(self.holders[day, seat_id]) >= count
            office.require(count == 1 or changed_holder, "a fixed desk has one payer", (day, seat_id))

    def _check_flat_rate(self, day, login, is_invoiced):
        if len(self.flat[day, login]) == 1 and self.blocked[day, login] == {False}:
            is_due = self.flat[day, login] == {True} and not self.office.is_gone_on(login, day)
            self.office.require(is_invoiced == is_due, "a flat rate is invoiced", (day, login, is_invoiced))

    def _check_charges(self, day, unit, rows, bookings):
        """Require that the charges fit the used time, for some choice of who pays for what was handed over."""
        office = self.office
        owned = [(login, booking) for login, own in bookings.items() for booking in own]
        charged = {login: rows.get(login, {}).get(f"charged_{unit}s", 0) for login in office.people}
        costs = [self._cost(day, unit, login, booking) for login, booking in owned]
        payers = [self._payers(day, login, booking) for login, booking in owned]
        misfits = []
        for shares in product(*map(_ways_to_share, payers, costs, strict=True)):
            misfits.append([])
            for login, amount in charged.items():
                own = [cost for payer, cost in chain(*shares) if payer == login]
                add_up = (lambda amounts: max(amounts, default=0)) if unit == "day" else sum
                least, most = add_up(cost[0] for cost in own), add_up(cost[1] for cost in own)
                if not least - ROUNDING <= amount <= most + ROUNDING:
                    check = "time is paid twice, or for nothing" if amount > most else "used time is not paid"
                    misfits[-1].append(
                        (check, f"{login} is charged {amount} {unit} for {day}, not {least} to {most}")
                    )
        for check, details in min(misfits, key=len):
            office.require(False, check, details)
        office.reached["used time is charged"] += any(least for least, _ in costs)

    def _payers(self, day, login, booking):
        """A giver pays for a meeting that the receiver cannot, and a former company's hours stay with a
        booking.
        """
        givers = self.office.givers.get(booking["id"], [])
        return [
            login,
            *(each for each in givers if booking["seat_id"] == ROOM or each in self.was_in_company),
        ]

    def _cost(self, day, unit, login, booking):
        """Return the least and the most that a booking may cost."""
        office = self.office
        start, end = span_of(booking)
        full = 1 if unit == "day" else (end - start) / HOUR
        if office.excuses("the owner was deleted", login not in office.people):
            return 0, full
        is_charged_anyway = unit == "room_hour" and office.charges_rooms
        flat = {False} if is_charged_anyway else self.flat[day, login]
        stays_paid = self.was_in_company.intersection(office.givers.get(booking["id"], ()))
        if office.excuses("a desk after a last day", unit != "room_hour" and office.is_gone_on(login, day)):
            is_freed = office.is_blocked(login) and not self._was_checked_in(booking)
            return 0, 0 if is_freed else full
        if flat == {True} and self.blocked[day, login] == {False} and not office.is_gone_on(login, day):
            office.reached["used time lies in a flat rate"] += 1
            return 0, full if office.excuses("a company's hours stay with a booking", stays_paid) else 0
        is_desk = unit != "room_hour"
        if is_desk and (most := self._most_for_free_desk(login, booking, full)) is not None:
            return 0, full if office.excuses("a company's hours stay with a booking", stays_paid) else most
        is_excused = (
            office.excuses("a flat rate began, ended or paused that day", True in flat)
            or office.excuses("imported as paid", booking["note"] == PAID_ELSEWHERE)
            or office.excuses("shares an imported day", unit == "day" and self._has_prepaid_day(day, login))
            or office.excuses("lost time", booking["seat_id"] in office.disrupted.get(day, ()))
            or office.excuses("a replacement", self._is_replacement(day, login, booking))
            or office.excuses(
                "the fixed desk was kept for somebody else", is_desk and self.terms.was_desk_kept(day, login)
            )
            or office.excuses("released or declined", booking["status"] not in ("completed", "cancelled"))
        )
        if is_excused:
            return 0, full
        if booking["status"] == "completed":
            return full, full
        return self._least_after_cancellation(unit, booking), full

    def _most_for_free_desk(self, login, booking, full):
        """Return the most that a desk may cost if a fixed desk or a block frees it, and otherwise None."""
        office, terms = self.office, self.terms
        is_own, block = terms.on_own_desk(login, booking), terms.block_around(login, booking)
        if is_own == {True}:
            office.reached["a fixed desk pays for a booking"] += 1
            return 0
        if office.excuses("a fixed desk began or ended that day", True in is_own):
            return full
        if office.excuses("locked out by a last day", block and block.last_day and block.until):
            is_refunded = str(date_of(booking)) > block.last_day and not self._was_checked_in(booking)
            return 0 if is_refunded else full
        is_unpaid = booking["id"] in office.unpaid and terms.was_blocked_at_start(login, booking)
        if office.excuses("unpaid, and blocked at its start", is_unpaid):
            return office.unpaid[booking["id"]] if block else full
        return None

    def _was_checked_in(self, booking):
        steps = self.office.read(f"bookings/{booking['id']}/history")["items"]
        return any(step["kind"] == "checked-in" for step in steps)

    def _has_prepaid_day(self, day, login):
        """One desk day pays for all of a person's desks on a date, also if it was imported as paid."""
        own = self.office.bookings(login, f"from={day}&to={day}")
        return any(each["note"] == PAID_ELSEWHERE and each["seat_id"] != ROOM for each in own)

    def _least_after_cancellation(self, unit, booking):
        """The running slot is left out, because the member may have booked it again for nothing."""
        start, end = span_of(booking)
        cancelled_at = datetime.fromisoformat(booking["cancelled_at"])
        steps = self.office.read(f"bookings/{booking['id']}/history")["items"]
        kinds = {step["kind"] for step in steps}
        created_at = datetime.fromisoformat(booking["created_at"])
        is_free = (
            cancelled_at >= end  # A leaver's desks are cancelled afterwards.
            or cancelled_at == created_at
            or (
                cancelled_at - max(start, created_at) <= HOUR
                and steps[-1]["by_user_id"] != booking["user_id"]
            )
            or "promoted" in kinds  # A late promotion is free until its check-in.
            or kinds - {"cancelled", "reinstated"} == {"requested"}  # The booking was never approved.
        )
        if self.office.excuses("a free cancellation after the start", is_free):
            return 0
        return 1 if unit == "day" else (cancelled_at - start) // HOUR

    def _is_replacement(self, day, login, booking):
        """Return whether the booking may stand in for a broken fixed desk, or was moved from a broken seat."""
        office, broken = self.office, self.office.disrupted.get(day, ())
        if not broken:
            return False
        desks = [desk for desk in self.fixed_desks if holder_of(desk) == login]
        seats = {desk["seat_id"] for desk in desks if is_assigned(desk, day)}
        seats.update(step["seat_id"] for step in office.read(f"bookings/{booking['id']}/history")["items"])
        return not seats.isdisjoint(broken)

    def _check_sums(self):
        """Sold + drawn ahead = charged + expired + left. A leaver's held desks have left the reports."""
        office = self.office
        total, _ = office.report(FIRST_DAY - DAY, HORIZON)
        has_held_desks = any(office.profile(login).get("desks_end_at") for login in office.people)
        office.excuses("a leaver's held desks are in no sum", has_held_desks)
        self._read_ledger()
        for unit in ("room_hour",) if has_held_desks else self.units:
            balances = [each for each in office.balances() if each["unit"] == unit]
            sold = sum(total.get(f"{kind}_{unit}s", 0) for kind in SALES)
            drawn = sum(each.get("drawn_ahead", 0) for each in balances)
            expired = -sum(line["amount"] for line in self.expired.values() if line["unit"] == unit)
            left, charged = sum(each["balance"] for each in balances), total[f"charged_{unit}s"]
            details = f"{unit}: {sold=} + {drawn=}, but {charged=} + {expired=} + {left=}"
            office.require(
                abs(sold + drawn - charged - expired - left) < ROUNDING, "the books add up", details
            )

    def _read_ledger(self):
        cursor, known = "", self.newest_line
        while cursor is not None:
            page = self.office.read(f"admin/passes/ledger?limit=10{cursor and f'&cursor={cursor}'}")
            numbers = [line["number"] for line in page["items"]]
            self.expired |= {line["number"]: line for line in page["items"] if line["kind"] == "expired"}
            self.newest_line = max([self.newest_line, *numbers])
            cursor = page["next"] if min(numbers, default=0) > known else None

    def _check_not_covered(self):
        """What Passes says will be invoiced is what Month's end lists."""
        office = self.office
        _, rows = office.report(FIRST_DAY - DAY, HORIZON)
        for holder, unit in product((*office.people, COMPANY), self.units):
            balances = [
                each for each in office.balances() if (holder_of(each), each["unit"]) == (holder, unit)
            ]
            announced = sum(each.get("not_covered", 0) for each in balances)
            sales = rows.get(holder, {}).get("sales", ())
            listed = [sale for sale in sales if (sale["kind"], sale["unit"]) == ("not_covered", unit)]
            coming = sum(sale["amount"] for sale in listed if sale["date"] > str(office.today))
            agree = coming - ROUNDING <= announced <= sum(sale["amount"] for sale in listed) + ROUNDING
            office.require(
                agree, "Passes agrees with Month's end", f"{holder}: {announced} {unit}, but {listed}"
            )
            office.reached["not covered"] += bool(listed)

    def _check_leavers(self):
        """Nothing is billed after a last day, except one's own meeting, a used desk and what staff sell afterwards."""
        office = self.office
        _, rows = office.report(FIRST_DAY - DAY, HORIZON)
        for login in office.people:
            if not (last_day := office.profile(login).get("last_day")):
                continue
            row = rows.get(login, {})
            own = office.bookings(login, f"from={last_day}")
            meetings = {str(date_of(each)) for each in own if each["seat_id"] == ROOM and _has_begun(each)}
            meetings.update(
                each["approved_place"]["starts_at"][:10] for each in own if each.get("approved_place")
            )
            used_desks = {
                str(date_of(each)) for each in own if each["seat_id"] != ROOM and self._was_checked_in(each)
            }
            billed = [
                fee
                for fee in (*row.get("flat_rates", ()), *row.get("fixed_desks", ()))
                if fee["until"] > last_day
            ]
            billed += [
                sale
                for sale in row.get("sales", ())
                if sale["date"] > last_day
                and sale["kind"] in ("plan", "not_covered")
                and not office.excuses(
                    "a leaver's own meeting is billed",
                    (sale["kind"], sale["unit"]) == ("not_covered", "room_hour") and sale["date"] in meetings,
                )
                and not office.excuses(
                    "a desk at which a leaver checked in is billed",
                    (sale["kind"], sale["unit"]) == ("not_covered", office.desk_unit)
                    and sale["date"] in used_desks,
                )
            ]
            office.require(not billed, "nothing is billed after a last day", (login, last_day, billed))

    def _check_finished_months(self):
        office = self.office
        leavers = {login for login in office.people if office.profile(login).get("desks_end_at")}
        returned = {
            login
            for login in office.people
            if login in self.leavers and not office.profile(login).get("last_day")
        }
        deleted = self.people_then.difference(office.people)
        self.leavers, self.people_then = leavers, set(office.people)
        may_change = (
            returned | deleted | ({COMPANY} if returned else set()) | ({"anonymous"} if deleted else set())
        )
        office.excuses("an undone last day or a deletion may change a finished month", may_change)
        first = FIRST_DAY.replace(day=1)
        while at(_last_of_month(first) + DAY, 9) <= office.now:  # The month has then ended in the west too.
            total, rows = office.report(first, _last_of_month(first))
            total = total | {"days of fees": sum(map(_days_of_fees, rows.values()))}
            old_total, old_rows = self.months.get(first, (total, rows))
            for name in {*rows, *old_rows} - may_change:
                changes = _changes(old_rows.get(name, {}), rows.get(name, {}))
                office.require(not changes, "a finished month stays", f"{first:%B}, {name}: {changes}")
            changes = _changes(old_total, total)
            office.require(
                returned or not changes, "a finished month stays", f"{first:%B}'s total: {changes}"
            )
            self.months[first] = total, rows
            first = _last_of_month(first) + DAY


def _ways_to_share(payers, cost):
    """Return each way to split a booking's hours among its payers. A receiver pays for added hours."""
    least, most = cost
    parts = max(1, int(most)) if len(payers) > 1 else 1
    part = least / parts, most / parts
    return [[(payer, part) for payer in chosen] for chosen in combinations_with_replacement(payers, parts)]


def _days_of_fees(row):
    fees = (*row.get("flat_rates", ()), *row.get("fixed_desks", ()))
    return sum((date.fromisoformat(fee["until"]) - date.fromisoformat(fee["date"])).days + 1 for fee in fees)


def _changes(old, new):
    return {key: (old.get(key), new.get(key)) for key in old | new if old.get(key) != new.get(key)}


def _has_begun(booking):
    """Return whether a booking held its seat at its start, or will."""
    cancelled_at = booking["cancelled_at"]
    return not cancelled_at or datetime.fromisoformat(cancelled_at) >= span_of(booking)[0]


def _dates(first, last):
    return [first + ahead * DAY for ahead in range((last - first).days + 1)]


def _last_of_month(day):
    return date(day.year + day.month // 12, day.month % 12 + 1, 1) - DAY
