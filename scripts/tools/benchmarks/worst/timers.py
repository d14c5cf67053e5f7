"""Worst cases of time-driven work, in which many timers of one kind are due at once."""

from msgspec.structs import replace

from deskraft.statemachine import limits
from deskraft.statemachine.accounts.audit import rules as audit
from deskraft.statemachine.accounts.choices.model import OwnChoices
from deskraft.statemachine.accounts.deletion.model import DeleteAccount, UnusedAccount
from deskraft.statemachine.accounts.departures.model import Departure
from deskraft.statemachine.accounts.registration.model import RegistrationRule, SetRegistration
from deskraft.statemachine.accounts.sso.model import Applicant
from deskraft.statemachine.accounts.users.model import GUEST
from deskraft.statemachine.booking.bookings.model import BookingDetails
from deskraft.statemachine.booking.checkin.model import PendingCheckIn, SetCheckIn
from deskraft.statemachine.booking.waitlist.model import Postponed, Recheck
from deskraft.statemachine.booking.waitlist.rechecks import BACK, FRONT
from deskraft.statemachine.delivery.notifications.model import AddressReview, Burst, Reminder, unsubscribed
from deskraft.statemachine.record import CELL_MS
from deskraft.statemachine.spaces.spaces.model import PendingChange
from deskraft.statemachine.store import timers as kinds
from scripts.tools.benchmarks.worst.account_commands import CLAIMS
from scripts.tools.benchmarks.worst.accounts import add_expiring_rows, add_requests
from scripts.tools.benchmarks.worst.office import ADMIN, MEMBER, REGULAR, SPACE, Office, cell
from scripts.tools.benchmarks.worst.registry import command, timer
from scripts.tools.model.builders import DAY_MS, HOUR_MS

_LONG_AGO = 730_120  # The date ordinal of 2000-01-01.


def _count(office: Office) -> int:
    return office.size.request(2 * limits.MAX_DUE_PER_ENTRY)


@timer(kinds.BOOKING_DUE, "no-shows")
def _no_shows(office: Office) -> None:
    office.prepare(SetCheckIn(SPACE, 15))
    for booking in office.held_by_waiters[: _count(office)]:
        office.state.check_ins.put_expected(PendingCheckIn(booking.id, office.now_ms))


@timer(kinds.REQUEST_DUE, "requests lapse")
def _requests_lapse(office: Office) -> None:
    add_requests(office, office.now_ms, _count(office))


@timer(kinds.WAITER_DUE, "waits end")
def _waits_end(office: Office) -> None:
    for waiter in office.waiters[: limits.MAX_WAITING_PER_DAY]:
        office.state.timers.set(kinds.WAITER_DUE + waiter.id, office.now_ms)


@timer(kinds.WAITER_DUE, "waits outlast their start")
def _waits_go_on(office: Office) -> None:
    """Without a pending check-in, each entry for any seat scans all seats."""
    office.prepare(SetCheckIn(SPACE, 15))
    for waiter in office.waiters[: limits.MAX_WAITING_PER_DAY]:
        office.state.waitlist.drop(waiter)
        want = replace(waiter.want, seat_id="")
        office.state.waitlist.put(replace(waiter, want=want, waits_until_ms=office.now_ms))


@timer(kinds.POSTPONED_DUE, "postponed waiters")
def _postponed(office: Office) -> None:
    for waiter in office.waiters[: limits.MAX_WAITING_PER_DAY]:
        office.state.waitlist.put_postponed(Postponed(waiter.id, office.now_ms))


@timer(kinds.RECHECK_DUE, "deferred waiters")
def _rechecks(office: Office) -> None:
    for day in office.state.waitlist.queues[SPACE]:
        office.state.waitlist.put_recheck(Recheck(SPACE, day, FRONT, BACK, office.now_ms))


@timer(kinds.CHANGE_DUE, "a large change cancels bookings")
def _large_change(office: Office) -> None:
    now_ms, revision = office.now_ms, f"{office.state.index + 1}.0"
    everything = ((0, limits.MAX_CELL),)
    change = PendingChange(
        revision, SPACE, "", everything, None, ADMIN, "cancel", "Closed", now_ms, now_ms + 1, now_ms
    )
    office.state.pending_changes.put(change)


@timer(kinds.REMINDER_DUE, "reminders")
def _reminders(office: Office) -> None:
    for booking in office.held_by_waiters[: _count(office)]:
        office.state.notifications.put_reminder(Reminder(booking.id, office.now_ms))


@timer(kinds.GUEST_DUE, "guests are forgotten")
def _guests(office: Office) -> None:
    for hour in range(_count(office)):
        booking = office.add_booking(GUEST, 0, cell(-60, hour))
        office.state.bookings.put_details(BookingDetails(booking.id, "", "Guest", office.now_ms))


@timer(kinds.BURST_DUE, "followers are notified")
def _followers(office: Office) -> None:
    for person in office.people[: limits.MAX_FOLLOWERS]:
        office.state.accounts.put_choices(OwnChoices(person, colleagues=(MEMBER,)))
    office.state.notifications.put_burst(Burst("bookings", MEMBER, 0, office.now_ms))


@timer(kinds.BURST_DUE, "staff are notified")
def _staff(office: Office) -> None:
    add_requests(office, office.now_ms + DAY_MS, office.size.table(limits.MAX_AFFECTED))
    for space_id in office.state.spaces.by_id:
        office.state.notifications.put_burst(Burst("requests", space_id, 0, office.now_ms))


@timer(kinds.BURST_DUE, "administrators are notified")
def _administrators(office: Office) -> None:
    state = office.state
    for person in office.people[: 2 * limits.NOTIFIED_ADMINISTRATORS]:
        state.accounts.put_user(replace(state.accounts.users[person], role="admin"))
    state.sso.add_applicant(Applicant("new", replace(CLAIMS, subject="new"), office.now_ms))
    state.notifications.put_burst(Burst("sign-ons", "", 0, office.now_ms))


@timer(kinds.SECURITY_DUE, "security records expire")
def _security_records(office: Office) -> None:
    log, age_ms = office.state.security, (limits.SECURITY_LOG_DAYS + 2) * DAY_MS
    for record in list(log.records.values()):
        log.drop_oldest(record.chain)
        log.add(replace(record, at_ms=record.at_ms - age_ms))


@timer(kinds.LAPSE_DUE, "unused accounts")
def _unused_accounts(office: Office) -> None:
    """Add an unused account last, so that the sweep scans all other accounts before it finds one to erase."""
    office.prepare(SetRegistration(RegistrationRule(lapse_days=limits.MIN_LAPSE_DAYS)))
    accounts = office.state.accounts
    accounts.put_user(replace(accounts.users[MEMBER], id="unused", login="unused", login_key="unused"))
    office.state.registration.unused["unused"] = UnusedAccount("unused", 1, 1)


@timer(kinds.DEPARTURE_DUE, "memberships end")
def _memberships_end(office: Office) -> None:
    for user_id in dict.fromkeys((MEMBER, *office.people[1 : _count(office)])):
        office.state.departures.put(Departure(user_id, _LONG_AGO, False, "coming", office.now_ms))


@timer(kinds.DEPARTURE_DUE, "leavers' desks are freed")
def _desks_freed(office: Office) -> None:
    for user_id in (MEMBER, REGULAR):
        office.state.departures.put(Departure(user_id, _LONG_AGO, False, "desks-held", office.now_ms))


@command(DeleteAccount, "of a leaver whose desks are held")
def _delete_leaver(office: Office) -> DeleteAccount:
    office.state.departures.put(Departure(MEMBER, _LONG_AGO, False, "desks-held", office.now_ms + DAY_MS))
    return DeleteAccount(MEMBER)


@timer(kinds.ADDRESS_REVIEW_DUE, "returners' addresses are paused")
def _address_review(office: Office) -> None:
    state = office.state
    for user_id in office.people[: _count(office)]:
        settings = unsubscribed(user_id, f"{user_id}@example.com", "en")
        state.notifications.put_settings(replace(settings, confirmed=True, revision="1.1"))
        audit.record(state, state.index, 0, ADMIN, "user-unblocked", user_id)
    state.notifications.put_review(AddressReview(1, state.audit.count))


@timer("expiry", "sessions, tokens and invitations expire")
def _expiry(office: Office) -> None:
    office.now_ms += 3 * HOUR_MS


@timer("expiry", "reset links, used flows and counts of mails expire")
def _expiry_of_links_and_counts(office: Office) -> None:
    add_expiring_rows(office)
    office.now_ms += DAY_MS


@timer("archive", "bookings are archived")
def _archive(office: Office) -> None:
    for waiter in office.waiters:
        office.state.waitlist.drop(waiter)
    office.now_ms = office.state.now_ms = cell(1) * CELL_MS + limits.ARCHIVE_AFTER_MS
    office.state.archive.mark = replace(office.state.archive.mark, timed=True)
    office.state.expire()
    # Clear expired rows now, because expiry is measured by a separate case.
    while office.state.has_expired_rows():
        office.state.expire()
