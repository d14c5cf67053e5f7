"""Public names of the response types. The server encodes the same types: see `deskraft.wire`.

Timestamps are timezone-aware `datetime` values (RFC 3339 on the wire); local times of day are strings such as "08:00".
"""

import re
from datetime import datetime

from msgspec import Struct

from deskraft.wire import (
    accounts,
    bookings,
    cluster,
    door,
    groups,
    mail_texts,
    people_report,
    policies,
    problems,
    spaces,
    tables,
    week,
)

User = accounts.UserView
AuthOptions = accounts.AuthOptionsView
Me = accounts.MeView
Tokens = accounts.TokensView
Calendar = accounts.CalendarView
Calendars = accounts.CalendarsView

Group = groups.GroupView
Members = groups.MembersView

Space = spaces.SpaceView
SpacePage = spaces.SpacesView
Seat = spaces.SeatView
SeatField = spaces.SeatFieldView
Question = spaces.QuestionView
Hours = spaces.HoursView
SpecialDays = spaces.SpecialDaysView
Policy = policies.PolicyView
ZoneRules = spaces.ZoneRulesView
Override = policies.OverrideView
GroupPolicy = spaces.GroupPolicyView
DayPart = spaces.DayPartView
Outage = bookings.OutageView
Availability = spaces.AvailabilityView
Slot = spaces.SlotView
SlotState = spaces.SlotState
SeatDay = spaces.SeatDayView
SeatHistory = spaces.SeatHistoryView
Occupancy = spaces.OccupancyView
BookingReport = spaces.BookingReportView
PeopleReport = people_report.PeopleReportView
PersonUsage = people_report.PersonUsageView
Usage = people_report.UsageView

Booking = bookings.BookingView
BookingPage = bookings.BookingsView
Basket = bookings.BasketView
Guest = bookings.GuestView
Attendee = bookings.AttendeeView
RoomOffer = bookings.RoomOfferView
RoomOffers = bookings.RoomOffersView
Person = bookings.PersonView
Alternative = bookings.AlternativeView
Step = bookings.StepView
Steps = bookings.StepsView
CheckInRule = bookings.CheckInView
DeskDay = bookings.DeskDayView
Request = bookings.RequestView
Requests = bookings.RequestsView
Week = week.MyWeekView
WeekDay = week.WeekDayView
Who = bookings.WhoView
WhoIsIn = bookings.WhoIsInView
Planned = bookings.PlannedView
Occurrence = bookings.OccurrenceView
Series = bookings.SeriesView
SeriesRecord = bookings.SeriesRecordView
SeriesPage = bookings.SeriesPageView
GivenUp = bookings.GivenUpView
Moved = bookings.MovedView
SeriesAnswered = bookings.SeriesAnsweredView
PreviewedDate = bookings.PreviewedDateView
SeriesPreview = bookings.SeriesPreviewView
SeriesMoved = bookings.SeriesMovedView
Suggestion = bookings.SuggestionView
Suggestions = bookings.SuggestionsView
Waiting = bookings.WaitingView
Waitings = bookings.WaitingsView
EarlierWrite = bookings.EarlierWriteView

Cluster = cluster.ClusterStatus
Member = cluster.MemberStatus
Changed = cluster.ChangeView
Leader = cluster.LeaderView
Upgrade = cluster.UpgradeView
GivenUpSegment = cluster.GivenUpSegmentView
Snapshot = cluster.SnapshotView
Reloaded = cluster.ReloadView
Receipt = cluster.ReceiptView
Sightings = cluster.SightingsView
Verdict = cluster.VerdictView
Diagnosis = cluster.DiagnosisView
BackupSchedule = cluster.BackupScheduleView
Settings = cluster.SettingsView

QrCode = door.QrCodeView
NextBooking = door.NextView
SpaceNow = door.NowView
Kiosk = door.KioskView
Kiosks = door.KiosksView
KioskNow = door.KioskNowView

MailText = mail_texts.MailTextView
MailPreview = mail_texts.MailPreviewView
Imported = tables.ImportView
ImportJob = tables.ImportJobView
Holidays = tables.HolidaysView

Affected = problems.AffectedView
EndedAssignment = problems.EndedAssignmentView
ZoneMove = problems.ZoneMoveView
PolicyWarning = spaces.PolicyWarningView
Placed = problems.PlacedView


class Problem(problems.ProblemView, frozen=True):
    """An error document, with all fields of `ProblemView`. The fields have defaults because a proxy's document may omit any
    (RFC 9457, 3.1).
    """

    type: str = "about:blank"
    title: str = ""
    status: int = 0
    detail: str = ""

    @property
    def code(self) -> str:
        """The last part of `type`, such as "seat-taken"."""
        return re.split(r"[/:#]", self.type)[-1]


class Wish(Struct, frozen=True, omit_defaults=True):
    """A request for a seat and time. The start is either `starts_at`, with a UTC offset, or the space's local `date` and `time`."""

    space_id: str
    seat_id: str
    starts_at: datetime | None = None
    date: str | None = None
    time: str | None = None
    slots: int = 1


class Invitee(Struct, frozen=True, omit_defaults=True):
    """An attendee of a room booking: a member by `user_id`, or a guest by `name`, with an optional `email`."""

    user_id: str | None = None
    name: str | None = None
    email: str | None = None


class Session(Struct, frozen=True):
    """A log-in session that can be stored and later passed to `Client(session=…)`. Keep it secret.

    `expires_at` is when the access token expires, in seconds since the epoch by this machine's clock. `refresh_key` is the
    idempotency key of the next refresh: it is stored with the token, so that a refresh whose response was lost, even in a
    crash, counts as a retry and not as the reuse of a stolen token.
    """

    login: str
    access_token: str
    expires_at: float
    refresh_token: str
    refresh_key: str
    device_token: str = ""
