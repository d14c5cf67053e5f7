"""Merges the notices for single dates into rate-limited emails, one per recipient and change. Applies from rules version 4 on.

A notice is merged into the recipient's `PendingInvitation` for that meeting or series. The invitation's timer fires after the
timers of the changed meetings, which are due earlier, so a command that changes many dates causes one `InvitationDue` per
recipient.

**Rate limit.** Each day, an organiser's first INVITATION_BURST_PER_USER emails to one recipient are sent at once. Later emails
wait for a delay that doubles each time. Changes keep merging during the delay, so an invitation that is cancelled before it was
sent causes no email.

**Alerts** that a seat is unavailable are merged in the same way, per recipient and reason. They have no rate limit.
"""

import re
from zlib import crc32

from msgspec.structs import replace

from deskraft.statemachine import gates
from deskraft.statemachine.accounts import addresses
from deskraft.statemachine.accounts.users.model import ERASED
from deskraft.statemachine.booking.approval.held_places import place_of
from deskraft.statemachine.booking.bookings.model import LIVE, Alternative, Booking
from deskraft.statemachine.booking.rooms.model import (
    HANDED_OVER,
    Alert,
    Attendee,
    ChangeKind,
    Changes,
    InvitationDue,
    Notice,
    PendingInvitation,
    SeriesCalendar,
    SeriesDate,
)
from deskraft.statemachine.booking.series.model import POSITIONS
from deskraft.statemachine.delivery.address_consent import rules as address_consent
from deskraft.statemachine.limits import (
    FIRST_INVITATION_PAUSE_MS,
    INVITATION_BURST_PER_USER,
    MAX_INVITATION_PAUSE_MS,
    MAX_RECIPIENTS_PER_DAY,
    MAX_SERIES_BOOKINGS,
)
from deskraft.statemachine.record import CELL_MS
from deskraft.statemachine.registry import timer_handler
from deskraft.statemachine.store.tables import ApplyContext, Tables
from deskraft.statemachine.store.timers import INVITATION_DUE

QUEUE_WORK = 20  # Work units for merging one notice, or for checking one email's rate limit.
# While a change of a space is pending, meeting emails are postponed by this much, so that they can include its effects.
CHANGE_WAIT_MS = 1_000


def start_series(
    tables: Tables, series_id: str, first: Booking | Alternative, *, includes_owner: bool
) -> None:
    """Create the single calendar entry of a series, which recurs at the seat and time of `first`."""
    timezone = tables.spaces.by_id[first.space_id].timezone
    tables.series.calendars[series_id] = SeriesCalendar(
        series_id, timezone, first if isinstance(first, Alternative) else place_of(first), includes_owner
    )


def has_no_template(tables: Tables, rule: str) -> bool:
    """Return whether Outlook cannot import the rule: it has several days a month, or counts back further than the last weekday."""
    rule = rule.upper()
    return tables.version >= gates.SINGLE_DATES and "MONTHLY" in rule and bool(re.search(",|=-[2-5]", rule))


def singly_mailed_series(tables: Tables, booking: Booking) -> str:
    """Return the id of the booking's series if its rule makes its dates separate calendar entries for members, or ""."""
    series = tables.series.of(booking) if tables.version >= gates.SINGLE_DATES else None
    if series is None or not has_no_template(tables, series.rule):
        return ""
    calendar = tables.series.calendars.get(series.id)
    return "" if calendar is not None and calendar.includes_owner else series.id


def series_date(tables: Tables, booking: Booking) -> SeriesDate | None:
    """Return the booking's series and position for new invitations, or None. Create the series' calendar entry if it is missing."""
    series = tables.series.of(booking) if tables.version >= gates.MERGED_INVITATIONS else None
    if series is None:
        return None
    if series.id not in tables.series.calendars:
        start_series(tables, series.id, booking, includes_owner=False)
    return SeriesDate(series.id, series.position_of(booking.id))


def title_checksum(tables: Tables, booking: Booking) -> int:
    """Return a checksum of the booking's title, to detect changes without copying the private title."""
    details = tables.bookings.details.get(booking.id)
    return 0 if details is None else crc32(details.subject.encode(errors="replace"))


def pending_key(booking: Booking, attendee: Attendee) -> str:
    """Return the key of an attendee's pending invitation for this booking, or for its series."""
    entry_id = booking.id if attendee.series is None else attendee.series.series_id
    return f"{entry_id} {_recipient_key(attendee)}"


def _recipient_key(attendee: Attendee) -> str:
    return attendee.user_id or address_consent.counter_key(attendee.email.lower())


def queue(
    tables: Tables,
    context: ApplyContext,
    booking: Booking,
    attendee: Attendee,
    notice: Notice,
    changes: Changes | None = None,
) -> None:
    """Merge a notice into the attendee's pending email."""
    if attendee.user_id and not _is_reachable(tables, attendee.user_id):
        return
    context.work += QUEUE_WORK
    key, date = pending_key(booking, attendee), attendee.series
    pending = tables.invitations.pending.get(key) or _new_pending(tables, key, booking, attendee)
    bit = 1 if date is None else 1 << date.position
    new, changed, cancelled = pending.new, pending.changed & ~bit, pending.cancelled & ~bit
    if notice == "cancelled":
        new, cancelled = new & ~bit, cancelled | (bit & ~new)
    elif notice == "invited" and not pending.cancelled & bit:
        new |= bit
    else:
        changed |= bit & ~new
    if not new | changed | cancelled:
        tables.invitations.drop(key)
        return
    cancelled_ids = pending.cancelled_ids
    if tables.version >= gates.CANCELLED_DATES_NAMED and date is not None:
        if booking.id in cancelled_ids:
            cancelled_ids = tuple(other_id for other_id in cancelled_ids if other_id != booking.id)
        if cancelled & bit:
            cancelled_ids = (*cancelled_ids, booking.id)[-POSITIONS:]
    merged = replace(
        pending,
        booking_id=booking.id,
        number=attendee.number,
        new=new,
        changed=changed,
        cancelled=cancelled,
        cancelled_ids=cancelled_ids,
        declined=pending.declined and attendee.status == "declined",
        title_checksum=title_checksum(tables, booking),
        due_ms=context.now_ms,
        changes=_merged(pending.changes, changes) if tables.version >= gates.CHANGES_NAMED else None,
    )
    if changes == HANDED_OVER:  # Due before the new organiser's invitation.
        merged = replace(merged, counter="", due_ms=booking.cancelled_at_ms - 1)
    tables.invitations.put(merged)


def _merged(earlier: Changes | None, later: Changes | None) -> Changes | None:
    if earlier is None or later is None:
        return earlier or later
    was, now = earlier.was, earlier.now
    if later.was is not None:
        if later.was == now:  # The same date has moved again.
            now = later.now
        elif was is None or later.was.start_cell < was.start_cell:
            was, now = later.was, later.now
    return Changes(tuple(dict.fromkeys(earlier.kinds + later.kinds)), was, now)


def queue_alert(
    tables: Tables, context: ApplyContext, booking: Booking, attendee: Attendee, reason: str
) -> bool:
    """Add a booking whose seat is unavailable to the person's pending alert. Return False if the person gets no merged alert."""
    if tables.version < gates.ONE_EMAIL_PER_CAUSE or not (
        attendee.mailed or _is_reachable(tables, attendee.user_id)
    ):
        return False
    context.work += QUEUE_WORK
    key = f"alert {crc32(reason.encode(errors='replace'))} {_recipient_key(attendee)}"
    pending = tables.invitations.pending.get(key)
    alert = (pending and pending.alert) or Alert(reason)
    is_full = len(alert.booking_ids) >= MAX_SERIES_BOOKINGS
    alert = (
        replace(alert, more=alert.more + 1) if is_full else Alert(reason, (*alert.booking_ids, booking.id))
    )
    pending = PendingInvitation(
        key, booking.id, attendee.user_id, attendee.number, series_id="", pattern=None, counter="", burst=0
    )
    tables.invitations.put(replace(pending, changed=1, declined=False, due_ms=context.now_ms, alert=alert))
    return True


def queue_for_owner(tables: Tables, context: ApplyContext, booking: Booking, kind: ChangeKind) -> None:
    """Update the organiser's calendar after a change that has no email of its own, such as a new title."""
    if (
        tables.version >= gates.MERGED_INVITATIONS
        and tables.spaces.is_room(booking.space_id, booking.seat_id)
        and booking.end_cell * CELL_MS > context.now_ms
    ):
        date = series_date(tables, booking)
        if date is not None and not tables.series.calendars[date.series_id].includes_owner:
            date = None
        queue(
            tables,
            context,
            booking,
            Attendee(number=0, user_id=booking.user_id, name="", email="", series=date),
            "updated",
            Changes((kind,)),
        )


def is_in_owners_series(tables: Tables, booking: Booking) -> bool:
    """Return whether the booking is a date of a series that is a single entry in its owner's calendar."""
    series = tables.series.of(booking)
    calendar = None if series is None else tables.series.calendars.get(series.id)
    return calendar is not None and calendar.includes_owner


def queue_series_for_owner(tables: Tables, context: ApplyContext, booking: Booking) -> None:
    """Merge the time zone move of a series' date into one email to its owner.

    The dates move in several entries.
    """
    if is_in_owners_series(tables, booking):
        owner = Attendee(
            number=0, user_id=booking.user_id, name="", email="", series=series_date(tables, booking)
        )
        queue(tables, context, booking, owner, "updated", Changes(("time-zone",)))


def queue_for_all(tables: Tables, context: ApplyContext, booking: Booking) -> None:
    """Queue an update after a series' attendees changed, for every participant who has the series as one calendar entry."""
    meeting = tables.meetings.by_booking.get(booking.id)
    for attendee in () if meeting is None else meeting.attendees:
        if attendee.series and attendee.status == "invited" and (attendee.user_id or attendee.mailed):
            queue(tables, context, booking, attendee, "updated", Changes(("people",)))
    date = series_date(tables, booking)
    if date is not None and tables.series.calendars[date.series_id].includes_owner:
        queue_for_owner(tables, context, booking, "people")


def queue_missed(tables: Tables, context: ApplyContext, user_id: str, most: int) -> None:
    """Invite a member, whom emails can reach only now, to the coming meetings among the `most` newest that list the member."""
    if tables.version < gates.MEETING_RECIPIENTS:
        return
    booking_ids = tables.meetings.by_member.get(user_id, ())
    context.work += len(booking_ids) // 8
    for booking_id in sorted(booking_ids)[-most:]:
        booking, attendees = (
            tables.bookings.by_id[booking_id],
            tables.meetings.by_booking[booking_id].attendees,
        )
        context.work += 2 + len(attendees) // 16
        for attendee in (
            attendees if booking.status in LIVE and booking.end_cell * CELL_MS > context.now_ms else ()
        ):
            if attendee.user_id == user_id and attendee.status == "invited":
                queue(tables, context, booking, attendee, "invited")


def _is_reachable(tables: Tables, user_id: str) -> bool:
    settings, choices = tables.notifications.settings.get(user_id), tables.accounts.choices.get(user_id)
    if settings is not None and (settings.confirmed or addresses.gets_meeting_emails(tables, settings)):
        return True
    return choices is not None and bool(choices.devices)


def _new_pending(tables: Tables, key: str, booking: Booking, attendee: Attendee) -> PendingInvitation:
    series_id = "" if attendee.series is None else attendee.series.series_id
    calendar = tables.series.calendars.get(series_id)
    # If the dates of a series are separate calendar entries, one change can need an email per date.
    is_by_date = not series_id and tables.series.of(booking) is not None
    recipient = attendee.user_id or address_consent.mailbox_of(attendee.email)
    return PendingInvitation(
        key=key,
        booking_id=booking.id,
        user_id=attendee.user_id,
        number=attendee.number,
        series_id=series_id,
        pattern=None if calendar is None else calendar.pattern,
        counter=address_consent.counter_key("dates" if is_by_date else "sent", booking.user_id, recipient),
        burst=MAX_SERIES_BOOKINGS if is_by_date else INVITATION_BURST_PER_USER,
    )


@timer_handler(INVITATION_DUE)
def send(tables: Tables, context: ApplyContext, key: str) -> None:
    """Emit a pending invitation, or postpone it until the rate limit allows another email from the organiser to the recipient."""
    context.work += QUEUE_WORK
    pending, now_ms = tables.invitations.pending[key], context.now_ms
    booking = tables.bookings.by_id.get(pending.booking_id)
    if (
        booking is None
        or (not pending.series_id and booking.end_cell * CELL_MS <= now_ms)
        or (pending.user_id and not _is_reachable(tables, pending.user_id))
    ):
        tables.invitations.drop(key)
        return
    # An erased organiser's final emails cannot wait, because the guests' addresses are deleted soon.
    if booking.user_id == ERASED or not (pending.counter or pending.alert):
        due_ms = now_ms
    elif tables.version >= gates.ONE_EMAIL_PER_CAUSE and tables.pending_changes.running():
        due_ms = now_ms + CHANGE_WAIT_MS
    elif pending.series_id and (shift := tables.shift_in(booking.space_id)) is not None:
        # More dates may move. The delay doubles, so that many waiting emails do not slow the move.
        due_ms = now_ms + max(CHANGE_WAIT_MS, now_ms - shift.at_ms)
    else:
        due_ms = now_ms if pending.alert else _take_turn(tables, pending, booking.user_id, now_ms)
    if due_ms > now_ms:
        tables.invitations.put(replace(pending, due_ms=due_ms))
        return
    tables.invitations.drop(key)
    dates, pattern = pending.new | pending.changed, pending.pattern
    notice: Notice = (
        "cancelled" if not dates else "updated" if pending.changed | pending.cancelled else "invited"
    )
    if dates and (calendar := tables.series.calendars.get(pending.series_id)) is not None:
        pattern = calendar.pattern
    changes = pending.changes
    if tables.version >= gates.CHANGES_NAMED and notice == "updated":
        kinds: dict[ChangeKind, int] = {"added": pending.new, "dropped": pending.cancelled}
        changes = _merged(changes, Changes(tuple(kind for kind, bits in kinds.items() if bits)))
    context.record(
        InvitationDue(
            booking=replace(booking, revision=context.revision),
            user_id=pending.user_id,
            number=pending.number,
            notice=notice,
            at_ms=now_ms,
            series_id=pending.series_id,
            dates=dates or pending.cancelled,
            pattern=pattern,
            declined=pending.declined,
            title_checksum=pending.title_checksum,
            changes=changes,
            alert=pending.alert,
            cancelled_ids=pending.cancelled_ids,
        )
    )


def _take_turn(tables: Tables, pending: PendingInvitation, organiser_id: str, now_ms: int) -> int:
    """Return the earliest time at which the email may be sent. If that time is now, count the email."""
    sent = address_consent.counted(tables, pending.counter)
    if sent is not None:
        pauses = range(sent.count + 1 - pending.burst)
        wait_ms = sum(min(FIRST_INVITATION_PAUSE_MS << pause, MAX_INVITATION_PAUSE_MS) for pause in pauses)
        if (due_ms := sent.since_ms + min(wait_ms, address_consent.DAY_MS)) > now_ms:
            return due_ms
    return count_email(tables, pending.counter, organiser_id, now_ms)


def count_email(tables: Tables, counter: str, organiser_id: str, now_ms: int) -> int:
    """Count an email and return `now_ms`, unless it has a new recipient and the organiser is at the daily limit of recipients.

    In that case, return the time at which the limit resets.
    """
    if address_consent.counted(tables, counter) is None:
        recipients = address_consent.counter_key("recipients", organiser_id)
        if due_ms := address_consent.spent_until_ms(tables, recipients, MAX_RECIPIENTS_PER_DAY, now_ms):
            return due_ms
        address_consent.count_key(tables, recipients, now_ms)
    address_consent.count_key(tables, counter, now_ms)
    return now_ms
