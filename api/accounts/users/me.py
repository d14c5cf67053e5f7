"""The caller's account: password, sessions, data export and erasure.

A password is verified on this node, and the command carries the hash that it was verified against. The state
machine rejects the command if the user's hash has changed since. A retry with the same idempotency key skips
verification and gets the stored outcome, because the first attempt may have changed the password or erased
the account.
"""

import asyncio
from collections.abc import Sequence
from datetime import UTC

from aiohttp import web

from deskraft.api.accounts.choices import colleagues_of, deputies_of, favourites_of
from deskraft.api.accounts.locale import locale_view
from deskraft.api.accounts.security_log.views import own_numbers, security_view
from deskraft.api.accounts.sessions.routes import names_here
from deskraft.api.accounts.tokens import tokens_of
from deskraft.api.accounts.users.schemas import ChangePasswordBody, EraseBody
from deskraft.api.auth.handlers import path_id, submit_no_content
from deskraft.api.auth.password_hashing import Source
from deskraft.api.auth.request_context import RequestContext
from deskraft.api.booking.bookings.attending import attended_by
from deskraft.api.booking.bookings.history import ALL_BOOKINGS, ALL_SERIES, bookings_of_user, series_of_user
from deskraft.api.booking.moves import history_entry_view
from deskraft.api.booking.passes.views import passes_of
from deskraft.api.booking.reports.open_invoices import refuse_open_invoice
from deskraft.api.booking.series.reads import record_view
from deskraft.api.booking.waitlist import waiting_view
from deskraft.api.core.json_encoding import pre_encoded
from deskraft.api.core.local_time import instant_of_cell, instant_of_ms, optional_date
from deskraft.api.core.problems import ApiError
from deskraft.api.core.routing.bodies import EmptyBody
from deskraft.api.core.routing.endpoint import CURSOR
from deskraft.api.core.routing.routes import Routes
from deskraft.api.core.transport.pacing import paced
from deskraft.api.core.transport.responses import json_response
from deskraft.api.core.views.assignments import assignment_view
from deskraft.api.core.views.last_days import as_known_to
from deskraft.api.core.views.people import shown_to
from deskraft.api.core.views.serializers import (
    booking_view,
    group_names,
    own_policy_views,
    staff_of,
    status_at,
)
from deskraft.api.delivery.calendars.routes import feeds_of
from deskraft.api.delivery.notifications.devices import devices_of
from deskraft.api.delivery.notifications.routes import notifications_view
from deskraft.node.contacts import has_opted_out
from deskraft.node.replica import Replica
from deskraft.statemachine.accounts.addresses import has_joined, is_paused, shown_to_administrators
from deskraft.statemachine.accounts.departures.desks import holds_desks
from deskraft.statemachine.accounts.personal_invitations.rules import open_invitation
from deskraft.statemachine.accounts.security_log.model import SecurityRecord
from deskraft.statemachine.accounts.sessions.model import Session
from deskraft.statemachine.accounts.users.model import ChangePassword, EndSessions, EraseAccount, User
from deskraft.statemachine.booking.bookings.model import Booking
from deskraft.statemachine.booking.series.model import Series
from deskraft.statemachine.imports.updates import listing_of
from deskraft.statemachine.state import State
from deskraft.wire.accounts import (
    BarredView,
    ExportView,
    LimitsView,
    OpenInvitationView,
    ProfileView,
    SessionsView,
    SessionView,
)
from deskraft.wire.bookings import BookingView, SeriesRecordView, StepView
from deskraft.wire.factors import FactorView
from deskraft.wire.sso import IdentityView

MAX_EXPORTED_BOOKINGS = 2_000  # Bookings per response of a user's data export. A cursor leads to the rest.
# Newest security log records in a user's data export. The security log endpoint returns all records.
MAX_EXPORTED_RECORDS = 2_000
EXPORT_SLICE = 200  # Bookings exported before yielding to the event loop.
FRESH_LOGIN_MS = 5 * 60 * 1000  # How long after a single sign-on the user can skip password confirmation.


_PASSWORD_PROBLEMS = ("wrong-password", "too-many-attempts", "credentials-changed")
ROUTES = Routes()


@ROUTES.post(
    "/api/v1/me/password",
    "Change my password",
    {204: None},
    body=ChangePasswordBody,
    problems=("weak-password", "step-up-needed", *_PASSWORD_PROBLEMS),
    with_one_time_password=True,
    example={"old_password": "a long pass phrase", "new_password": "a longer pass phrase"},
)
async def change_password(context: RequestContext, body: ChangePasswordBody) -> web.Response:
    """Ends the user's other sessions and access tokens."""
    user = await _verified(context, body.old_password)
    new_hash = ""
    if user is not None:
        if body.new_password == body.old_password:
            reason = "must differ from the current password"
            raise ApiError("weak-password", f"The password {reason}.", errors=[("/new_password", reason)])
        source = Source(known=True, client=user.id)
        local_names = names_here(context, context.services.replica.state, user.id)
        new_hash = await context.services.passwords.hash_if_strong(
            body.new_password, user.login, local_names, context.remaining_seconds(), source, "/new_password"
        )
    verified_hash = user.password_hash if user is not None else ""
    return await submit_no_content(context, ChangePassword(verified_hash, new_hash), body)


@ROUTES.delete(
    "/api/v1/me",
    "Erase my account",
    {204: None},
    body=EraseBody,
    problems=("last-administrator", "invoice-open", "fresh-login-needed", *_PASSWORD_PROBLEMS),
    with_one_time_password=True,
    example={"password": "a long pass phrase"},
)
async def erase(context: RequestContext, body: EraseBody) -> web.Response:
    """Cancels the user's bookings and deletes their personal data. The erasure cannot be undone."""
    user = await _verified(context, body.password, or_fresh=True)
    if user is not None:
        replica = context.services.replica
        await refuse_open_invoice(replica.state, user.id, replica.now_ms())
    return await submit_no_content(
        context, EraseAccount(user.password_hash if user is not None else ""), body
    )


@ROUTES.post(
    "/api/v1/auth/logout-everywhere",
    "End all my sessions",
    {204: None},
    body=EmptyBody,
    problems=("step-up-needed",),
    with_one_time_password=True,
)
async def log_out_everywhere(context: RequestContext, body: EmptyBody) -> web.Response:
    """Ends all of the caller's sessions, including the current session."""
    return await submit_no_content(context, EndSessions(target_session_id=""), body)


@ROUTES.delete(
    "/api/v1/me/sessions/{session_id}",
    "End one of my sessions",
    {204: None},
    problems=("session-not-found", "step-up-needed"),
    with_one_time_password=True,
)
async def end_session(context: RequestContext, _: None) -> web.Response:
    session_id = path_id(context, "session_id", "session-not-found")
    return await submit_no_content(context, EndSessions(session_id), EmptyBody())


@ROUTES.get("/api/v1/me/sessions", "List my sessions", {200: SessionsView}, with_one_time_password=True)
async def sessions(context: RequestContext, _: None) -> web.Response:
    state, user = await context.read_user()
    return json_response(SessionsView(_sessions(context, state, user)), context.index)


@ROUTES.get("/api/v1/me/export", "Export my data", {200: ExportView}, query=(CURSOR,))
async def export(context: RequestContext, _: None) -> web.Response:
    """Returns the caller's personal data, without secrets and the organisation's own records.

    A response has at most 2,000 bookings, newest first; follow `next` for the rest. A series is on the same
    page as its first booking.
    """
    state, user = await context.read_user()
    profile = profile_view(as_known_to(state, user.id), user)
    session_views = _sessions(context, state, user)
    notification_settings = notifications_view(state, user.id)
    replica = context.services.replica
    page_bookings, cursor = await bookings_of_user(replica, user.id).page(
        MAX_EXPORTED_BOOKINGS, ALL_BOOKINGS, context.query.get("cursor")
    )
    page_bookings = [state.bookings.full(booking) for booking in page_bookings]
    series = await _series(replica, user, page_bookings)
    now_ms = context.services.replica.now_ms()
    bookings: list[BookingView] = []
    histories: dict[str, list[StepView]] = {}
    for number, booking in enumerate(page_bookings):
        if number % EXPORT_SLICE == EXPORT_SLICE - 1:
            await asyncio.sleep(0)
            # Installing a snapshot may have replaced the state during the pause.
            state = context.services.replica.state
            context.user_of(state, context.identity())
        bookings.append(pre_encoded(booking_view(booking, state, status_at(booking, now_ms), user.id)))
        if steps := state.bookings.history_of(booking):
            histories[booking.id] = [history_entry_view(step, state) for step in steps]
    meetings = [
        pre_encoded(booking_view(meeting, state, status_at(meeting, now_ms), user.id))
        async for meeting in paced(attended_by(state, user.id, declined=True), per_turn=20)
    ]
    records = [
        state.security.records[number] for number in own_numbers(state, user.id)[-MAX_EXPORTED_RECORDS:]
    ]
    security_log = [pre_encoded(security_view(record, state, user.id)) async for record in paced(records)]
    state = context.services.replica.state
    context.user_of(state, context.identity())
    waiting = [
        waiting_view(state, state.waitlist.by_id[waiting_id])
        for waiting_id in state.waitlist.by_user.get(user.id, ())
    ]
    view = ExportView(
        profile=profile,
        notifications=notification_settings,
        sessions=session_views,
        bookings=bookings,
        series=series,
        waiting=waiting,
        next=cursor,
        favourites=favourites_of(state, user.id),
        deputies=deputies_of(state, user.id),
        shown_to=shown_to(state, user.id),
        colleagues=colleagues_of(state, user.id),
        tokens=tokens_of(state, user.id),
        devices=devices_of(state, user.id),
        calendars=feeds_of(context, state, user.id),
        factors=factors_of(state, user.id),
        histories=histories,
        security_log=security_log,
        identities=identities_of(state, user.id),
        assignments=[
            assignment_view(state, assignment, now_ms, reader_id=user.id, past=True)
            for assignment in state.assignments.of_user(user.id)
        ],
        meetings=meetings,
        locale=locale_view(state, user.id, now_ms),
        listed=not has_opted_out(state, user.id),
        employee_id=listing_of(state, user.id).employee_id,
        staff_list_address=listing_of(state, user.id).address,
        staff_list_name=listing_of(state, user.id).display_name,
        passes=None if "cursor" in context.query else passes_of(as_known_to(state, user.id), user.id, now_ms),
    )
    extra = [("Content-Disposition", 'attachment; filename="deskraft-export.json"')]
    return json_response(view, context.index, extra=extra)


def identities_of(state: State, user_id: str) -> list[IdentityView]:
    """Return the user's links to identity providers."""
    return [
        IdentityView(
            identity.provider_id,
            identity.subject,
            instant_of_ms(identity.linked_at_ms),
            identity.by_user,
            identity.deactivated,
        )
        for identity in state.sso.identities_of(user_id)
    ]


def factors_of(state: State, user_id: str) -> list[FactorView]:
    """Return the user's second factors, without their secrets."""
    user_factors = state.accounts.factors.get(user_id)
    return [
        FactorView(
            id=factor.id,
            kind=factor.kind,
            name=factor.name,
            created_at=instant_of_ms(factor.created_at_ms),
            used_at=instant_of_ms(factor.used_at_ms) if factor.used_at_ms else None,
            needs_review=factor.needs_review,
        )
        for factor in (user_factors.factors if user_factors else ())
    ]


async def _series(replica: Replica, user: User, bookings: Sequence[Booking]) -> list[SeriesRecordView]:
    """Return the user's series whose first booking is in `bookings`, which must be ordered newest first."""
    ids = {booking.id for booking in bookings}

    def begins_here(series: Series) -> bool:
        if series.date_of(series.booking_ids[0]).created_at_ms == series.created_at_ms:
            return series.booking_ids[0] in ids
        # A later booking has taken the place of the first.
        return bookings[-1].created_at_ms <= series.created_at_ms <= bookings[0].created_at_ms

    views: list[SeriesRecordView] = []
    cursor = None
    while bookings:
        batch, cursor = await series_of_user(replica, user.id).page(EXPORT_SLICE, ALL_SERIES, cursor)
        views += [record_view(replica.state, series) for series in batch if begins_here(series)]
        if cursor is None or (batch and batch[-1].created_at_ms < bookings[-1].created_at_ms):
            break
    return views[::-1]


def profile_view(state: State, user: User) -> ProfileView:
    """Return the user's profile, without any secrets."""
    account_status = state.accounts.statuses.get(user.id)
    blocked_at_ms = account_status.blocked_at_ms if account_status is not None else 0
    departure = state.departures.by_user.get(user.id)
    desks_end_ms = departure.due_ms if departure is not None and departure.has_ended else 0
    invitation_view = None
    if (invitation := open_invitation(state, user.id)) is not None:
        invitation_view = OpenInvitationView(
            id=invitation.id,
            mailed=bool(invitation.address),
            expires_at=instant_of_ms(invitation.expires_at_ms),
        )
    return ProfileView(
        id=user.id,
        login=user.login,
        display_name=user.display_name or None,
        role=user.role,
        created_at=instant_of_ms(user.created_at_ms),
        blocked_at=instant_of_ms(blocked_at_ms) if blocked_at_ms else None,
        password_change_needed=account_status is not None and account_status.must_change,
        sessions=len(state.accounts.sessions_by_user.get(user.id, ())),
        staff_of=staff_of(state, user.id),
        groups=group_names(state, state.accounts.groups_of(user.id)),
        address_paused=is_paused(state, user.id),
        factors=len(factors_of(state, user.id)),
        limits=_limits_view(state, user.id),
        email=shown_to_administrators(state, user.id) or None,
        joined=has_joined(state, user.id),
        invitation=invitation_view,
        last_day=optional_date(state.departures.last_day_of(user.id)),
        desks_end_at=instant_of_ms(desks_end_ms) if desks_end_ms else None,
        holds_desks=bool(blocked_at_ms) and holds_desks(state, user.id),
    )


def _limits_view(state: State, user_id: str) -> LimitsView:
    limits = state.accounts.own_limits.get(user_id)
    if limits is None:
        return LimitsView(policies=[], barred=None)
    first, last = limits.barred
    barred = BarredView(instant_of_cell(first, UTC), instant_of_cell(last, UTC)) if last else None
    return LimitsView(own_policy_views(state, user_id), barred)


def _sessions(context: RequestContext, state: State, user: User) -> list[SessionView]:
    current = context.identity().session_id
    now_ms = context.services.replica.now_ms()
    active_sessions = [session for session in state.user_sessions(user.id) if session.expires_at_ms > now_ms]
    log_ins = {record.session_id: record for record in state.security.of(user.id)}
    return [_session_view(session, current, log_ins.get(session.id)) for session in active_sessions]


def _session_view(session: Session, current: str, log_in: SecurityRecord | None) -> SessionView:
    origin = log_in.origin if log_in else None
    return SessionView(
        id=session.id,
        created_at=instant_of_ms(session.created_at_ms),
        refreshed_at=instant_of_ms(session.rotated_at_ms),
        expires_at=instant_of_ms(session.expires_at_ms),
        current=session.id == current,
        address=origin.address if origin else "",
        device=origin.device if origin else "",
        provider=log_in.provider if log_in else "",
    )


async def _verified(context: RequestContext, password: str, *, or_fresh: bool = False) -> User | None:
    """Verify the caller's password and return the user.

    Return None for a retry whose outcome is already stored.
    """
    identity = context.identity()
    key = context.idempotency_key()
    state = await context.read_state()
    if key is not None and state.outcome_of(identity.user_id, key) is not None:
        return None
    return await confirm_identity(context, password, or_fresh=or_fresh)


async def confirm_identity(context: RequestContext, password: str, *, or_fresh: bool) -> User:
    """Verify the caller's password and return the user. Call this after reading the state. Raises `ApiError`.

    With `or_fresh`, a recent single sign-on is accepted instead of the password.
    """
    services = context.services
    identity = context.identity()
    state = services.replica.state
    user = context.user_of(state, identity)
    if or_fresh and not password and identity.session_id in state.sso.sessions:
        at_ms = (
            state.sso.sessions[identity.session_id].authenticated_at_ms
            or state.accounts.sessions[identity.session_id].created_at_ms
        )
        if services.replica.now_ms() - at_ms > FRESH_LOGIN_MS:
            raise ApiError("fresh-login-needed")
        return user
    with await services.throttle.confirmation(identity.session_id, context.remaining_seconds()) as attempt:
        source = Source(known=True, client=user.id)
        if not await services.passwords.verify(
            password, user.password_hash, context.remaining_seconds(), source
        ):
            attempt.failed()
            context.note_failure("confirmation-failed", user.id, "wrong-password")
            raise ApiError("wrong-password")
        attempt.succeeded()
    return user
