"""Endpoints to book, read, change and cancel a series, to preview those changes, and to cancel a user's bookings on given days."""

from __future__ import annotations

from collections.abc import Callable, Iterable
from datetime import date, timedelta
from typing import Annotated, Literal

from aiohttp import web
from msgspec import Meta

from deskraft.api.auth.booking_lookup import find_bookings, visible_series
from deskraft.api.auth.handlers import error_of, execute_resolved, limit_fields, path_id, submit
from deskraft.api.auth.request_context import RequestContext
from deskraft.api.auth.rights import acts_as_staff, acts_for, listed_owner
from deskraft.api.booking.bookings.attendees import Attendees, GuestLanguage, invitations_of
from deskraft.api.booking.bookings.history import ALL_SERIES, series_of_user
from deskraft.api.booking.bookings.resolve import (
    LocalDate,
    LocalTime,
    WishBody,
    parse_start,
    parse_time,
)
from deskraft.api.booking.bookings.routes import (
    ATTENDEE_PROBLEMS,
    BOOK_PROBLEMS,
    CANCEL_PROBLEMS,
    FOR_OTHERS_PROBLEMS,
    OF_PERSON,
)
from deskraft.api.booking.bookings.schemas import OtherUser, ReasonBody, Subject
from deskraft.api.booking.moves import MOVE_PROBLEMS
from deskraft.api.booking.series import commands
from deskraft.api.booking.series.commands import Exceptions, invalid, local_start, required_date
from deskraft.api.booking.series.recurrence import (
    MAX_RULE_CHARACTERS,
    occurrences,
    parse_rule,
)
from deskraft.api.core.local_time import (
    instant_of_cell,
    instant_of_ms,
    open_cells,
    parse_date,
    zone_of,
)
from deskraft.api.core.problems import ApiError
from deskraft.api.core.routing.bodies import Body, Name, SlotCount
from deskraft.api.core.routing.endpoint import CURSOR, DEFAULT_LIMIT, LIMIT, choice
from deskraft.api.core.routing.openapi_examples import EXAMPLE_ID
from deskraft.api.core.routing.paging import next_link
from deskraft.api.core.routing.routes import Routes
from deskraft.api.core.transport.responses import json_response
from deskraft.api.core.uuid7 import uuid7
from deskraft.api.core.views.serializers import booking_view, etag, status_at, views_of
from deskraft.statemachine.booking.baskets.model import BasketResult, ItemResult
from deskraft.statemachine.booking.bookings.model import LIVE, Alternative, BookSeat
from deskraft.statemachine.booking.bookings.placement import end_of
from deskraft.statemachine.booking.on_behalf import check_on_behalf, may_manage, spaces_of
from deskraft.statemachine.booking.series import preview
from deskraft.statemachine.booking.series.extension import source_of
from deskraft.statemachine.booking.series.model import (
    BookSeries,
    CancelSeries,
    ChangeSeries,
    ExtendSeries,
    GiveUpDays,
    Series,
    SeriesPlan,
    SeriesResult,
)
from deskraft.statemachine.booking.series.rules import remaining_bookings
from deskraft.statemachine.context import ApplyContext
from deskraft.statemachine.limits import MAX_INVITED_AT_ONCE, MAX_SERIES_BOOKINGS
from deskraft.statemachine.outcomes import Outcome
from deskraft.statemachine.protocol import Command
from deskraft.statemachine.record import CELL_MS
from deskraft.statemachine.spaces.spaces.model import Hours
from deskraft.statemachine.state import State
from deskraft.statemachine.versions import SINCE
from deskraft.wire.bookings import (
    BookingView,
    GivenUpView,
    MovedView,
    OccurrenceView,
    PlannedView,
    PreviewedDateView,
    SeriesMovedView,
    SeriesPageView,
    SeriesPreviewView,
    SeriesRecordView,
    SeriesView,
)

SERIES_PATH = "/api/v1/series/"
MAX_DAYS_GIVEN_UP = 366  # The longest date range that one request may cancel.
WHOLE_DAY = Hours(0, 24 * 60)
# Series scanned per page. Each series has up to MAX_SERIES_HISTORY bookings to check.
MAX_SCANNED_SERIES = 200

Mode = Annotated[
    Literal["all", "free"],
    Meta(description="Whether to book all days or none, or only the days that are free."),
]
SERIES_WHEN = choice(
    "when", ("upcoming", "past"), "Only series that have an upcoming booking, or only those that have none."
)


class SeriesBody(WishBody, frozen=True, kw_only=True, omit_defaults=True):
    """The first booking of a series, and its recurrence rule."""

    rrule: Annotated[
        str,
        Meta(
            max_length=MAX_RULE_CHARACTERS,
            description=(
                "RFC 5545: FREQ=DAILY or WEEKLY with BYDAY, or MONTHLY with BYDAY (2TU: the second Tuesday) or BYMONTHDAY; with INTERVAL, "
                f"and COUNT or UNTIL; {MAX_SERIES_BOOKINGS} days at most."
            ),
            examples=["FREQ=WEEKLY;BYDAY=TU,TH;COUNT=10"],
        ),
    ]
    mode: Mode = "all"
    user_id: OtherUser = None
    subject: Subject = ""
    attendees: Attendees = ()
    language: GuestLanguage = "en"
    exceptions: Exceptions = ()


class ExtendBody(Body, frozen=True, omit_defaults=True):
    """The new end of a series."""

    until: Annotated[LocalDate, Meta(description="Add the dates up to and including this local date.")]
    mode: Mode = "free"
    exceptions: Exceptions = ()


class RestoreBody(Body, frozen=True):
    """The cancelled date to book again."""

    booking_id: Name


class RestBody(ReasonBody, frozen=True, omit_defaults=True):
    """Selects the bookings of the series to cancel. The body is optional."""

    from_booking_id: Annotated[
        Name | None, Meta(description="Only this booking and those that begin later.")
    ] = None


class MoveSeriesBody(Body, frozen=True, omit_defaults=True):
    """Changes to the bookings of a series that have not started. Omitted fields are unchanged."""

    from_booking_id: Annotated[
        Name | None, Meta(description="Only this booking and those that begin later.")
    ] = None
    seat_id: Annotated[Name | None, Meta(description="Another seat of the same space.")] = None
    time: LocalTime | None = None
    slots: SlotCount | None = None
    date: Annotated[
        LocalDate | None,
        Meta(description="The new day of the first date that moves. The later dates follow it."),
    ] = None
    exceptions: Exceptions = ()


class ChangeSeriesBody(Body, frozen=True, omit_defaults=True):
    """Changes to the bookings of a series that have not ended. Omitted fields are unchanged."""

    from_booking_id: Annotated[
        Name | None, Meta(description="Only this booking and those that begin later.")
    ] = None
    subject: Subject | None = None
    attendees: Attendees | None = None
    language: GuestLanguage = "en"


class DaysOffBody(ReasonBody, frozen=True, kw_only=True, omit_defaults=True):
    """The inclusive range of dates on which to cancel bookings, in each space's local time."""

    first: LocalDate
    last: Annotated[
        LocalDate | None, Meta(description="The last date of the range. Defaults to `first`.")
    ] = None


ROUTES = Routes()


@ROUTES.post(
    "/api/v1/series",
    "Book a series",
    {201: PlannedView},
    body=SeriesBody,
    problems=(
        *FOR_OTHERS_PROBLEMS,
        *BOOK_PROBLEMS,
        *ATTENDEE_PROBLEMS,
        "nonexistent-time",
        "ambiguous-time",
        "series-day-taken",
    ),
    example={
        "space_id": "hq",
        "seat_id": "A1",
        "date": "2026-12-01",
        "time": "10:00",
        "rrule": "FREQ=WEEKLY;BYDAY=TU,TH;COUNT=10",
        "mode": "all",
    },
)
async def create(context: RequestContext, body: SeriesBody) -> web.Response:
    booking = _NewSeries(context, body)
    outcome = await execute_resolved(context, body, booking.build, "unknown-space")
    view = _planned_view(context, outcome, body.space_id, body.rrule, booking.passed_over)
    return json_response(view, outcome.index, status=201, extra=(("Location", SERIES_PATH + view.id),))


class _NewSeries:
    """A validated request for a new series. `days` and `passed_over` describe the command that was built last."""

    def __init__(self, context: RequestContext, body: SeriesBody) -> None:
        self._context, self._body, self._rule = context, body, parse_rule(body.rrule)
        self._start = parse_start(body.starts_at, body.date, body.time).value
        self.owner_id = body.user_id or context.identity().user_id
        self._invitations = (
            invitations_of(context, body.attendees, body.language, self.owner_id) if body.attendees else None
        )
        self.days: tuple[int, ...] = ()
        self.passed_over: tuple[date, ...] = ()

    def build(self, state: State) -> BookSeries | None:
        context, body, start = self._context, self._body, self._start
        space = state.spaces.by_id.get(body.space_id)
        if space is None:
            return None
        cells, self.passed_over = occurrences(
            self._rule, space, *(local_start(space, start) if isinstance(start, int) else start)
        )
        if not cells:
            raise invalid("/rrule", "matches no dates")
        _require_few_attendees(len(body.attendees), len(cells))
        items, self.days = commands.new_dates(
            context, space, body.seat_id, body.slots, cells, body.exceptions
        )
        pattern = Alternative(space.id, body.seat_id, cells[0], cells[0] + body.slots * space.slot_cells)
        has_plan = state.version >= SINCE["SeriesPlan"] or bool(body.exceptions)
        return BookSeries(
            uuid7(context.services.replica.now_ms()), body.rrule, body.mode == "all", items, body.user_id or "",
            self._invitations, body.subject, SeriesPlan(body.rrule, pattern, self.days) if has_plan else None,
        )  # fmt: skip


def _planned_view(
    context: RequestContext, outcome: Outcome, space_id: str, rule: str, passed_over: Iterable[date]
) -> PlannedView:
    """Return the result for each new date. Raises `ApiError` if the outcome is a refusal."""
    if not outcome.ok:
        raise error_of(context, outcome)
    planned = outcome.result
    assert isinstance(planned, SeriesResult)
    state = context.services.replica.state
    space = state.spaces.by_id.get(space_id)
    zone = zone_of(space.timezone if space else "UTC")
    reader_id = context.identity().user_id
    items = [
        OccurrenceView(
            instant_of_cell(start, zone),
            item.code,
            None
            if item.booking is None
            else booking_view(item.booking, state, item.booking.status, reader_id),
            views_of(item.alternatives, state),
            *limit_fields(item),
        )
        for start, item in zip(planned.starts, planned.items, strict=True)
    ]
    return PlannedView(planned.series_id, rule, items, [day.isoformat() for day in passed_over])


@ROUTES.post(
    "/api/v1/series/preview",
    "Preview a series",
    {200: SeriesPreviewView},
    body=SeriesBody,
    problems=(
        *FOR_OTHERS_PROBLEMS,
        "unknown-space",
        "nonexistent-time",
        "ambiguous-time",
        "series-day-taken",
    ),
    example={
        "space_id": "hq",
        "seat_id": "A1",
        "date": "2026-12-01",
        "time": "10:00",
        "rrule": "FREQ=WEEKLY;COUNT=10",
    },
)
async def preview_create(context: RequestContext, body: SeriesBody) -> web.Response:
    """Books nothing, and shows what booking the free dates would do now."""
    identity, state = context.identity(), await context.read_state()
    user, booking = context.user_of(state, identity), _NewSeries(context, body)
    if (command := booking.build(state)) is None:
        raise ApiError("unknown-space")
    if violation := check_on_behalf(state, user.id, booking.owner_id, (body.space_id,)):
        raise ApiError(violation)
    now_ms = context.services.replica.now_ms()
    results = preview.of_new_dates(
        state, now_ms, user.id, booking.owner_id, command.items, len(body.attendees)
    )
    days = map(date.fromordinal, booking.days)
    return _preview_response(
        context, state, zip(days, command.items, results, strict=True), booking.passed_over
    )


def _preview_response(
    context: RequestContext,
    state: State,
    rows: Iterable[tuple[date, BookSeat, ItemResult]],
    passed_over: Iterable[date] = (),
    taken: Iterable[date] = (),
) -> web.Response:
    """Return the preview. It offers no alternative on the day of another row, or on a day in `taken`."""
    items, rows = [], list(rows)
    days = {*taken, *(day for day, _, _ in rows)}
    for day, want, result in rows:
        space = state.spaces.by_id[want.space_id]
        zone, others = zone_of(space.timezone), days - {day}
        places = [
            place for place in result.alternatives if local_start(space, place.start_cell)[0] not in others
        ]
        start, end = instant_of_cell(want.start_cell, zone), instant_of_cell(end_of(want), zone)
        booking_id = None if result.booking is None else result.booking.id
        items.append(
            PreviewedDateView(
                day.isoformat(),
                want.seat_id,
                start,
                end,
                booking_id,
                result.code,
                views_of(places, state),
                *limit_fields(result),
            )
        )
    return json_response(SeriesPreviewView(items, [day.isoformat() for day in passed_over]), context.index)


def _managed(context: RequestContext, state: State) -> Series | None:
    """Return the series in the path, or None unless it is in the state and the caller may change it."""
    series = state.bookings.series.get(context.request.match_info["series_id"])
    if series is None or not may_manage(
        state, context.identity().user_id, series.user_id, spaces_of(state, series)
    ):
        return None
    return series


async def _refusal_of_unmanaged(context: RequestContext) -> ApiError:
    """Return the error for a series that `_managed` does not return, which may be in the archive."""
    replica, series_id = context.services.replica, context.request.match_info["series_id"]
    if series_id in replica.state.bookings.series:
        return ApiError("series-not-found")
    await visible_series(replica, context.user_of(replica.state, context.identity()), series_id)
    return ApiError("booking-completed", "The series has no upcoming bookings.")


async def _execute(context: RequestContext, body: Body, build: Callable[[State, Series], Command]) -> Outcome:
    """Build and execute a command for the series in the path. Return the outcome, even a refusal."""

    def build_command(state: State) -> Command | None:
        series = _managed(context, state)
        return None if series is None else build(state, series)

    try:
        return await execute_resolved(context, body, build_command, "series-not-found")
    except ApiError as refusal:
        if refusal.code != "series-not-found":
            raise
    raise await _refusal_of_unmanaged(context)


async def _read_managed(context: RequestContext) -> tuple[State, Series]:
    identity, state = context.identity(), await context.read_state()
    context.user_of(state, identity)
    if (series := _managed(context, state)) is None:
        raise await _refusal_of_unmanaged(context)
    return state, series


EXTEND_PROBLEMS = (
    "series-not-found",
    "booking-completed",
    "booking-cancelled",
    "booking-changed",
    "series-day-taken",
)


@ROUTES.post(
    "/api/v1/series/{series_id}/extend",
    "Extend a series",
    {200: PlannedView},
    body=ExtendBody,
    problems=(*EXTEND_PROBLEMS, *FOR_OTHERS_PROBLEMS, *BOOK_PROBLEMS, *ATTENDEE_PROBLEMS),
    example={"until": "2027-06-30"},
)
async def extend(context: RequestContext, body: ExtendBody) -> web.Response:
    """Continues the rule at the series' usual seat and time, with the title and attendees of its last date. The response lists the new dates."""
    passed_over: tuple[date, ...] = ()

    def build(state: State, series: Series) -> ExtendSeries:
        nonlocal passed_over
        command, passed_over, _ = _extension(context, state, series, body)
        return command

    outcome = await _execute(context, body, build)
    return json_response(_added_view(context, outcome, passed_over), outcome.index)


def _extension(
    context: RequestContext, state: State, series: Series, body: ExtendBody
) -> tuple[ExtendSeries, tuple[date, ...], int]:
    """Return the command, the days that a clock change skips, and the number of attendees."""
    until = required_date(body.until, "/until")
    command, passed_over = commands.extension(
        context, state, series, until, body.exceptions, whole=body.mode == "all"
    )
    attendees = len(source_of(state, ApplyContext(0, state.now_ms), series, "")[1].invitees)
    if attendees * len(command.items) > MAX_INVITED_AT_ONCE:
        raise invalid(
            "/until", f"may add at most {MAX_INVITED_AT_ONCE // attendees} dates for {attendees} attendees"
        )
    return command, passed_over, attendees


def _added_view(context: RequestContext, outcome: Outcome, passed_over: Iterable[date] = ()) -> PlannedView:
    state = context.services.replica.state
    series = state.bookings.series.get(context.request.match_info["series_id"])
    space_id, rule = ("", "") if series is None else (min(spaces_of(state, series)), series.rule)
    return _planned_view(context, outcome, space_id, rule, passed_over)


@ROUTES.post(
    "/api/v1/series/{series_id}/extend/preview",
    "Preview the extension of a series",
    {200: SeriesPreviewView},
    body=ExtendBody,
    problems=("series-not-found", "booking-completed", "booking-cancelled", "off-grid", "series-day-taken"),
    example={"until": "2027-06-30"},
)
async def preview_extend(context: RequestContext, body: ExtendBody) -> web.Response:
    """Books nothing, and shows what booking the free dates would do now."""
    state, series = await _read_managed(context)
    command, passed_over, attendees = _extension(context, state, series, body)
    now_ms, user_id = context.services.replica.now_ms(), context.identity().user_id
    results = preview.of_new_dates(state, now_ms, user_id, series.user_id, command.items, attendees)
    rows = zip(map(date.fromordinal, command.days), command.items, results, strict=True)
    return _preview_response(context, state, rows, passed_over, commands.taken_days(state, series))


@ROUTES.post(
    "/api/v1/series/{series_id}/restore",
    "Undo the cancellation of one date of a series",
    {200: PlannedView},
    body=RestoreBody,
    problems=(
        *EXTEND_PROBLEMS,
        "booking-not-found",
        *FOR_OTHERS_PROBLEMS,
        *BOOK_PROBLEMS,
        *ATTENDEE_PROBLEMS,
    ),
    example={"booking_id": EXAMPLE_ID},
)
async def restore(context: RequestContext, body: RestoreBody) -> web.Response:
    """Makes a new booking with the seat, time, texts and attendees of the cancelled booking, and puts it in that booking's place."""
    outcome = await _execute(
        context, body, lambda state, series: commands.restoration(context, state, series, body.booking_id)
    )
    return json_response(_added_view(context, outcome), outcome.index)


def _require_few_attendees(attendees: int, days: int) -> None:
    if attendees * days > MAX_INVITED_AT_ONCE:
        reason = f"must have at most {MAX_INVITED_AT_ONCE // days} attendees in a series of {days} days"
        raise ApiError("invalid-body", errors=[("/attendees", reason)])


@ROUTES.get("/api/v1/series/{series_id}", "Get a series", {200: SeriesView}, problems=("series-not-found",))
async def get(context: RequestContext, _: None) -> web.Response:
    """Available to the series' owner, the owner's deputies and the space's staff."""
    context.identity()
    return await _series_response(context, await context.read_state())


@ROUTES.patch(
    "/api/v1/series/{series_id}",
    "Change the title or the attendees of a series",
    {200: SeriesView},
    body=ChangeSeriesBody,
    problems=(
        "series-not-found",
        "booking-not-found",
        "booking-completed",
        "forbidden",
        "user-not-found",
        *ATTENDEE_PROBLEMS,
        "no-room",
    ),
    example={
        "subject": "Weekly planning",
        "attendees": [{"name": "Vera Orlova", "email": "vera@example.org"}],
    },
)
async def change(context: RequestContext, body: ChangeSeriesBody) -> web.Response:
    """Changes all remaining dates atomically. `attendees` replaces the list for each date; attendees who remain keep their
    responses. Only the owner can set `subject`.
    """
    series_id = path_id(context, "series_id", "series-not-found")
    if body.subject is None and body.attendees is None:
        raise ApiError("invalid-body", errors=[("", "contains no changes")])
    invitations = None
    if body.attendees is not None:
        user_id, organiser_id = context.identity().user_id, ""
        state = await context.read_state()
        series = state.bookings.series.get(series_id)
        if series is not None and may_manage(state, user_id, series.user_id, spaces_of(state, series)):
            organiser_id = series.user_id
            dates = remaining_bookings(state, series, body.from_booking_id or "", state.now_ms)
            _require_few_attendees(len(body.attendees), len(dates))
        booking_ids = series.booking_ids if series is not None and organiser_id else ()
        invitations = invitations_of(context, body.attendees, body.language, organiser_id, booking_ids)
    await submit(
        context, ChangeSeries(series_id, body.from_booking_id or "", body.subject, invitations), body
    )
    return await _series_response(context, context.services.replica.state)


async def _series_response(context: RequestContext, state: State) -> web.Response:
    user = context.user_of(state, context.identity())
    replica = context.services.replica
    series = await visible_series(replica, user, context.request.match_info["series_id"])
    now_ms = replica.now_ms()
    bookings = await find_bookings(replica, series.booking_ids)
    items = [booking_view(booking, state, status_at(booking, now_ms), user.id) for booking in bookings]
    view = SeriesView(series.id, series.user_id, commands.rule_of(state, series), items)
    etag_inputs = [
        (
            item.revision,
            item.status,
            item.timezone,
            item.seat_label,
            item.subject is None,
            item.check_in_by,
            item.attendees,
        )
        for item in items
    ]
    return json_response(view, context.index, extra=(etag(series.revision, etag_inputs),))


@ROUTES.get(
    "/api/v1/series",
    "List my series, newest first",
    {200: SeriesPageView},
    query=(SERIES_WHEN, LIMIT, CURSOR, OF_PERSON),
    problems=("forbidden",),
)
async def mine(context: RequestContext, _: None) -> web.Response:
    """Staff can list another user's series only until those series are archived."""
    identity = context.identity()
    state = await context.read_state()
    user = context.user_of(state, identity)
    query = context.query
    limit, when = query.get("limit", DEFAULT_LIMIT), query.get("when")
    now_ms = context.services.replica.now_ms()
    owner_id = listed_owner(state, user, query.get("user_id"))
    sees_all = acts_for(state, user, owner_id)

    def fits(series: Series) -> bool:
        return (when is None or _is_past(state, series, now_ms) == (when == "past")) and (
            sees_all or any(acts_as_staff(state, user, space_id) for space_id in spaces_of(state, series))
        )

    page, cursor = await series_of_user(context.services.replica, owner_id).page(
        limit,
        ALL_SERIES if sees_all and when != "upcoming" else None,
        query.get("cursor"),
        fits,
        MAX_SCANNED_SERIES,
    )
    items = [record_view(state, series) for series in page]
    extra = [("Link", next_link(context, cursor))] if cursor else []
    return json_response(SeriesPageView(items, cursor), context.index, extra=extra)


def record_view(state: State, series: Series) -> SeriesRecordView:
    """Return the API view of a series, with booking ids instead of full bookings."""
    created_at = instant_of_ms(series.created_at_ms)
    return SeriesRecordView(series.id, commands.rule_of(state, series), created_at, list(series.booking_ids))


def _is_past(state: State, series: Series, now_ms: int) -> bool:
    bookings = filter(None, map(state.bookings.by_id.get, series.booking_ids))
    return all(booking.status not in LIVE or booking.end_cell * CELL_MS <= now_ms for booking in bookings)


@ROUTES.post(
    "/api/v1/series/{series_id}/cancel",
    "Cancel the rest of a series",
    {200: GivenUpView},
    body=RestBody,
    body_optional=True,
    problems=("series-not-found", *CANCEL_PROBLEMS),
    example={"from_booking_id": EXAMPLE_ID, "reason": "The project is over"},
)
async def cancel(context: RequestContext, body: RestBody) -> web.Response:
    series_id = path_id(context, "series_id", "series-not-found")
    command = CancelSeries(series_id, body.from_booking_id or "", body.reason)
    outcome = await submit(context, command, body)
    return _given_up(context, outcome)


def _given_up(context: RequestContext, outcome: Outcome) -> web.Response:
    assert isinstance(outcome.result, BasketResult)
    state = context.services.replica.state
    reader_id = context.identity().user_id
    cancelled: list[BookingView] = []
    not_cancelled: list[BookingView] = []
    for item in outcome.result.items:
        if item.booking is not None:
            view = booking_view(item.booking, state, item.booking.status, reader_id)
            (cancelled if item.code == "ok" else not_cancelled).append(view)
    return json_response(GivenUpView(cancelled, not_cancelled), outcome.index)


@ROUTES.post(
    "/api/v1/series/{series_id}/move",
    "Move the rest of a series",
    {200: SeriesMovedView},
    body=MoveSeriesBody,
    problems=("series-not-found", *MOVE_PROBLEMS),
    example={"seat_id": "A2", "time": "11:00"},
)
async def move(context: RequestContext, body: MoveSeriesBody) -> web.Response:
    changes, now_ms = _changes(body), context.services.replica.now_ms
    outcome = await _execute(
        context,
        body,
        lambda state, series: commands.movement(state, now_ms(), series, changes, body.exceptions)[0],
    )
    if not outcome.ok:
        raise error_of(context, outcome)
    assert isinstance(outcome.result, BasketResult)
    state = context.services.replica.state
    reader_id = context.identity().user_id
    items = [
        MovedView(
            item.code,
            booking_view(item.booking, state, item.booking.status, reader_id),
            views_of(item.alternatives, state),
            *limit_fields(item),
        )
        for item in outcome.result.items
        if item.booking is not None
    ]
    return json_response(SeriesMovedView(items), outcome.index)


def _changes(body: MoveSeriesBody) -> commands.Move:
    if body.seat_id is None and body.time is None and body.slots is None and body.date is None:
        raise invalid("", "contains no changes")
    at = None if body.time is None else parse_time(body.time)
    if body.time is not None and at is None:
        raise invalid("/time", "must be a local time such as 10:00, without an offset")
    day = None if body.date is None else required_date(body.date, "/date")
    return commands.Move(body.from_booking_id, body.seat_id, day, at, body.slots)


@ROUTES.post(
    "/api/v1/series/{series_id}/move/preview",
    "Preview the move of a series",
    {200: SeriesPreviewView},
    body=MoveSeriesBody,
    problems=("series-not-found", "booking-not-found", "booking-completed", "off-grid"),
    example={"date": "2026-12-03", "time": "11:00"},
)
async def preview_move(context: RequestContext, body: MoveSeriesBody) -> web.Response:
    """Moves nothing, and shows what the move would do now."""
    changes, (state, series) = _changes(body), await _read_managed(context)
    now_ms = context.services.replica.now_ms()
    command, days = commands.movement(state, now_ms, series, changes, body.exceptions)
    results = preview.of_move(state, now_ms, context.identity().user_id, command)
    return _preview_response(
        context, state, zip(days, (move.want for move in command.moves), results, strict=True)
    )


@ROUTES.post(
    "/api/v1/bookings/cancel-days",
    "Cancel my bookings and waitlist entries on some days",
    {200: GivenUpView},
    body=DaysOffBody,
    problems=("too-many-affected",),
    example={"first": "2026-12-28", "last": "2027-01-08", "reason": "Holiday"},
)
async def give_up_days(context: RequestContext, body: DaysOffBody) -> web.Response:
    first, last = parse_date(body.first), parse_date(body.last or body.first)
    if first is None or last is None or not first <= last < first + timedelta(MAX_DAYS_GIVEN_UP):
        name = "/first" if first is None else "/last"
        reason = f"must be a date such as 2026-12-01, and `last` at most {MAX_DAYS_GIVEN_UP - 1} days later"
        raise ApiError("invalid-body", errors=[(name, reason)])

    def build_command(state: State) -> GiveUpDays:
        ranges = tuple(
            (
                space.id,
                open_cells(space.timezone, WHOLE_DAY, first)[0],
                open_cells(space.timezone, WHOLE_DAY, last)[1],
            )
            for space in state.spaces.by_id.values()
        )
        return GiveUpDays(ranges, body.reason)

    outcome = await execute_resolved(context, body, build_command, "unknown-space")
    if not outcome.ok:
        raise error_of(context, outcome)
    return _given_up(context, outcome)
