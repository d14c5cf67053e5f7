"""The caller's account: password, sessions, data export and erasure.

Where a password is asked for, it is verified here and the command carries the hash that was verified; the log refuses it when
that is no longer the user's. A request that is repeated under its key finds its answer in the log before anything is
verified, because by then the password may be another one, or the account gone.
"""

from __future__ import annotations

import asyncio
from collections.abc import Sequence

from aiohttp import web

from deskraft.api.accounts.choices import colleagues_of, deputies_of, favourites_of, shown_to
from deskraft.api.accounts.security_log.views import security_view
from deskraft.api.accounts.sessions.routes import names_here
from deskraft.api.accounts.tokens import tokens_of
from deskraft.api.accounts.users.schemas import ChangePasswordBody, EraseBody
from deskraft.api.auth.handlers import path_id, submit
from deskraft.api.auth.password_hashing import Source
from deskraft.api.auth.request_context import RequestContext
from deskraft.api.booking.bookings.attending import attended_by
from deskraft.api.booking.bookings.history import ALL_BOOKINGS, ALL_SERIES, bookings_of_user, series_of_user
from deskraft.api.booking.moves import history_entry_view
from deskraft.api.booking.passes.views import passes_of
from deskraft.api.booking.series.routes import record_view
from deskraft.api.booking.waitlist import waiting_view
from deskraft.api.core.json_encoding import pre_encoded
from deskraft.api.core.local_time import instant_of_cell, instant_of_ms, zone_of
from deskraft.api.core.problems import ApiError
from deskraft.api.core.routing.bodies import EmptyBody
from deskraft.api.core.routing.endpoint import CURSOR
from deskraft.api.core.routing.routes import Routes
from deskraft.api.core.transport.pacing import paced
from deskraft.api.core.transport.responses import empty_response, json_response
from deskraft.api.core.views.assignments import assignment_view
from deskraft.api.core.views.people import has_opted_out
from deskraft.api.core.views.serializers import booking_view, group_names, policy_view, staff_of, status_at
from deskraft.api.delivery.calendars.routes import feeds_of
from deskraft.api.delivery.notifications.devices import devices_of
from deskraft.api.delivery.notifications.routes import notifications_view
from deskraft.node.replica import Replica
from deskraft.statemachine.accounts.personal_invitations.rules import has_joined, open_invitation
from deskraft.statemachine.accounts.security_log.model import SecurityRecord
from deskraft.statemachine.accounts.sessions.model import Session
from deskraft.statemachine.accounts.users.model import ChangePassword, EndSessions, EraseAccount, User
from deskraft.statemachine.booking.bookings.model import Booking
from deskraft.statemachine.state import State
from deskraft.wire.accounts import (
    BarredView,
    ExportView,
    LimitsView,
    OpenInvitationView,
    OwnPolicyView,
    ProfileView,
    SessionsView,
    SessionView,
)
from deskraft.wire.bookings import BookingView, SeriesRecordView, StepView
from deskraft.wire.factors import FactorView
from deskraft.wire.sso import IdentityView

MAX_EXPORTED_BOOKINGS = 2_000  # in one answer; the rest follows by its cursor
MAX_EXPORTED_RECORDS = 2_000  # the newest of the security log, which has a call of its own for all
EXPORT_SLICE = 200  # bookings, between which others have their turn
FRESH_LOGIN_MS = 5 * 60 * 1000  # how long a single sign-on can replace the password
UTC = "UTC"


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
        passwords, source = context.services.passwords, Source(True, user.id)
        words = names_here(context, context.services.replica.state)
        await passwords.refuse_weak(
            body.new_password, user.login, words, context.remaining_seconds(), source, "/new_password"
        )
        new_hash = await passwords.hash(body.new_password, context.remaining_seconds(), source)
    verified_hash = user.password_hash if user is not None else ""
    outcome = await submit(context, ChangePassword(verified_hash, new_hash), body)
    return empty_response(outcome.index)


@ROUTES.delete(
    "/api/v1/me",
    "Erase my account",
    {204: None},
    body=EraseBody,
    problems=("last-administrator", "fresh-login-needed", *_PASSWORD_PROBLEMS),
    with_one_time_password=True,
    example={"password": "a long pass phrase"},
)
async def erase(context: RequestContext, body: EraseBody) -> web.Response:
    """Cancels the user's bookings and deletes their personal data. It cannot be undone."""
    user = await _verified(context, body.password, or_fresh=True)
    outcome = await submit(context, EraseAccount(user.password_hash if user is not None else ""), body)
    return empty_response(outcome.index)


@ROUTES.post(
    "/api/v1/auth/logout-everywhere",
    "End all my sessions",
    {204: None},
    body=EmptyBody,
    body_optional=True,
    problems=("step-up-needed",),
    with_one_time_password=True,
)
async def log_out_everywhere(context: RequestContext, body: EmptyBody) -> web.Response:
    """Includes the current one."""
    outcome = await submit(context, EndSessions(""), body)
    return empty_response(outcome.index)


@ROUTES.delete(
    "/api/v1/me/sessions/{session_id}",
    "End one of my sessions",
    {204: None},
    problems=("session-not-found", "step-up-needed"),
    with_one_time_password=True,
)
async def end_session(context: RequestContext, _: None) -> web.Response:
    session_id = path_id(context, "session_id", "session-not-found")
    outcome = await submit(context, EndSessions(session_id), EmptyBody())
    return empty_response(outcome.index)


@ROUTES.get("/api/v1/me/sessions", "List my sessions", {200: SessionsView}, with_one_time_password=True)
async def sessions(context: RequestContext, _: None) -> web.Response:
    identity = context.identity()
    state = await context.read_state()
    user = context.user_of(state, identity)
    return json_response(SessionsView(_sessions(context, state, user)), context.index)


@ROUTES.get("/api/v1/me/export", "Export my data", {200: ExportView}, query=(CURSOR,))
async def export(context: RequestContext, _: None) -> web.Response:
    """Everything that the cluster stores about the user.

    Returns at most 2,000 bookings, newest first; follow `next`. A series comes with its first booking.
    """
    identity = context.identity()
    state = await context.read_state()
    user = context.user_of(state, identity)
    profile, where = profile_view(state, user), _sessions(context, state, user)
    notification_settings = notifications_view(state, user.id)
    replica = context.services.replica
    found, cursor = await bookings_of_user(replica, user.id).page(
        MAX_EXPORTED_BOOKINGS, ALL_BOOKINGS, context.query.get("cursor")
    )
    found = [state.bookings.full(booking) for booking in found]
    series = await _series(replica, user, found)
    now_ms = context.services.replica.now_ms()
    bookings: list[BookingView] = []
    histories: dict[str, list[StepView]] = {}
    for number, booking in enumerate(found):
        if number % EXPORT_SLICE == EXPORT_SLICE - 1:
            await asyncio.sleep(0)
            state = context.services.replica.state  # an installed snapshot may have replaced it
            context.user_of(state, identity)
        bookings.append(pre_encoded(booking_view(booking, state, status_at(booking, now_ms), user.id)))
        if steps := state.bookings.history_of(booking):
            histories[booking.id] = [history_entry_view(step, state) for step in steps]
    meetings = [
        pre_encoded(booking_view(each, state, status_at(each, now_ms), user.id))
        async for each in paced(attended_by(state, user.id, declined=True), 20)
    ]
    records = state.security.of(user.id)[-MAX_EXPORTED_RECORDS:]
    security_log = [pre_encoded(security_view(each, state, user.id)) async for each in paced(records)]
    state = context.services.replica.state
    context.user_of(state, identity)
    waiting = [
        waiting_view(state, state.waitlist.by_id[each]) for each in state.waitlist.by_user.get(user.id, ())
    ]
    chosen = (
        favourites_of(state, user.id),
        deputies_of(state, user.id),
        shown_to(state, user.id),
        colleagues_of(state, user.id),
        tokens_of(state, user.id),
        devices_of(state, user.id),
    )
    view = ExportView(
        profile,
        notification_settings,
        where,
        bookings,
        series,
        waiting,
        cursor,
        *chosen,
        calendars=feeds_of(context, state, user.id),
        factors=factors_of(state, user.id),
        histories=histories,
        security_log=security_log,
        identities=identities_of(state, user.id),
        assignments=[
            assignment_view(state, each, now_ms, past=True) for each in state.assignments.of_user(user.id)
        ],
        meetings=meetings,
        listed=not has_opted_out(state, user.id),
        passes=None if "cursor" in context.query else passes_of(state, user.id, now_ms),
    )
    extra = [("Content-Disposition", 'attachment; filename="deskraft-export.json"')]
    return json_response(view, context.index, extra=extra)


def identities_of(state: State, user_id: str) -> list[IdentityView]:
    """A user's links to identity providers."""
    return [
        IdentityView(
            each.provider_id, each.subject, instant_of_ms(each.linked_at_ms), each.by_user, each.deactivated
        )
        for each in state.sso.identities_of(user_id)
    ]


def factors_of(state: State, user_id: str) -> list[FactorView]:
    """A user's second factors, without their secrets."""
    own = state.accounts.factors.get(user_id)
    return [
        FactorView(
            each.id,
            each.kind,
            each.name,
            instant_of_ms(each.created_at_ms),
            instant_of_ms(each.used_at_ms) if each.used_at_ms else None,
            each.needs_review,
        )
        for each in (own.factors if own else ())
    ]


async def _series(replica: Replica, user: User, bookings: Sequence[Booking]) -> list[SeriesRecordView]:
    """The series whose first bookings are among these, which are ordered newest first."""
    ids = {booking.id for booking in bookings}
    found: list[SeriesRecordView] = []
    cursor = None
    while bookings:
        some, cursor = await series_of_user(replica, user.id).page(EXPORT_SLICE, ALL_SERIES, cursor)
        found += [record_view(each) for each in some if each.booking_ids[0] in ids]
        if cursor is None or (some and some[-1].created_at_ms < bookings[-1].created_at_ms):
            break
    return found[::-1]


def profile_view(state: State, user: User) -> ProfileView:
    """A user without anything secret."""
    account_status = state.accounts.statuses.get(user.id)
    blocked_at_ms = account_status.blocked_at_ms if account_status is not None else 0
    invitation = open_invitation(state, user.id)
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
        factors=len(factors_of(state, user.id)),
        limits=_limits_view(state, user.id),
        email=state.notifications.imported_address(user.id) or None,
        joined=has_joined(state, user.id),
        invitation=None
        if invitation is None
        else OpenInvitationView(
            invitation.id, bool(invitation.address), instant_of_ms(invitation.expires_at_ms)
        ),
    )


def _limits_view(state: State, user_id: str) -> LimitsView:
    own = state.accounts.own_limits.get(user_id)
    if own is None:
        return LimitsView([], None)
    zone, (first, last) = zone_of(UTC), own.barred
    barred = BarredView(instant_of_cell(first, zone), instant_of_cell(last, zone)) if last else None
    return LimitsView(
        [OwnPolicyView(each.space_id, policy_view(each.policy)) for each in own.policies], barred
    )


def _sessions(context: RequestContext, state: State, user: User) -> list[SessionView]:
    current, now_ms = context.identity().session_id, context.services.replica.now_ms()
    living = [session for session in state.user_sessions(user.id) if session.expires_at_ms > now_ms]
    log_ins = {each.session_id: each for each in state.security.of(user.id)}
    return [_session_view(session, current, log_ins.get(session.id)) for session in living]


def _session_view(session: Session, current: str, log_in: SecurityRecord | None) -> SessionView:
    origin = log_in.origin if log_in else None
    zone = zone_of(UTC)
    return SessionView(
        session.id,
        instant_of_ms(session.created_at_ms, zone),
        instant_of_ms(session.rotated_at_ms, zone),
        instant_of_ms(session.expires_at_ms, zone),
        session.id == current,
        address=origin.address if origin else "",
        device=origin.device if origin else "",
        provider=log_in.provider if log_in else "",
    )


async def _verified(context: RequestContext, password: str, *, or_fresh: bool = False) -> User | None:
    """The user, whose password it is. None: the request is a repeated one, and the log knows its answer."""
    identity = context.identity()
    key = context.idempotency_key()
    state = await context.read_state()
    if key is not None and state.outcome_of(identity.user_id, key) is not None:
        return None
    return await confirm_identity(context, password, or_fresh=or_fresh)


async def confirm_identity(context: RequestContext, password: str, *, or_fresh: bool) -> User:
    """The user, who has shown the password; with `or_fresh` a recent single sign-on will do. After a read of the state. Raises `ApiError`."""
    services, identity = context.services, context.identity()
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
        if not await services.passwords.verify(
            password, user.password_hash, context.remaining_seconds(), Source(True, user.id)
        ):
            attempt.failed()
            context.note_failure("confirmation-failed", user.id, "wrong-password")
            raise ApiError("wrong-password")
        attempt.succeeded()
    return user
