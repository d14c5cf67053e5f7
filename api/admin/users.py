"""User administration: search, block, reset, promote, and read the audit log.

Every action is one command, authorised on apply. Its response has no body, so a retry gets the same one without storing anything. The
one-time password of a reset is not stored either: it is derived from the cluster's secret and the request, so a retry with the same
key returns it again for as long as it is the user's password.
"""

from __future__ import annotations

import base64
import hashlib

from aiohttp import web

from deskraft.api.account.me import profile_view
from deskraft.api.admin.space_patch import narrow_policy
from deskraft.api.auth.password_hashing import Source
from deskraft.api.booking.bookings import PAGE_PARAMETERS, next_link, page_of
from deskraft.api.booking.day_grid import LAST_YEAR, instant_of_ms
from deskraft.api.core.endpoint import CURSOR, DEFAULT_LIMIT, LIMIT, Parameter, choice
from deskraft.api.core.json_encoding import encode_lines
from deskraft.api.core.problems import Refusal, parameter_refusal
from deskraft.api.core.request_context import RequestContext
from deskraft.api.core.responses import content_answer, empty_answer, json_answer
from deskraft.api.core.routes import Routes
from deskraft.api.core.uuid7 import uuid7
from deskraft.api.schemas.accounts import BarredBody, LimitsBody, StaffBody
from deskraft.api.schemas.common import Body, EmptyBody
from deskraft.statemachine.accounts.administration import is_erased
from deskraft.statemachine.commands import Command
from deskraft.statemachine.commands.accounts import (
    EndSessionsOf,
    ResetPassword,
    SetBlocked,
    SetLimits,
    SetRole,
    SetStaff,
)
from deskraft.statemachine.records import CELL_SECONDS, Role, User
from deskraft.statemachine.records.registration import DeleteAccount
from deskraft.statemachine.records.spaces import OwnPolicy
from deskraft.statemachine.state import State
from deskraft.statemachine.store.audit_log import AuditRecord
from deskraft.wire.accounts import AuditRecordView, AuditView, OneTimePasswordView, ProfilesView, ProfileView
from deskraft.wire.bookings import BookingsView

# Users or records for one page; a filter that finds little gives a short page and a cursor.
MAX_SCANNED = 5_000
MAX_SEARCH_CHARACTERS = 64
ONE_TIME_BYTES = 10  # 16 letters and digits: 80 bits
EXPORTED_RECORDS = 1_000  # in one answer: a few milliseconds of work
NDJSON = "application/x-ndjson"
_MAX_CURSOR_DIGITS = 12


CALLS = Routes()


def _parse_search(text: str) -> str:
    return _bounded("search", text).casefold()


def _bounded(name: str, text: str) -> str:
    if not 0 < len(text) <= MAX_SEARCH_CHARACTERS:
        raise parameter_refusal(name, f"must have 1 to {MAX_SEARCH_CHARACTERS} characters")
    return text


SEARCH = Parameter(
    "search",
    "A part of the login, or the whole id.",
    {"type": "string", "minLength": 1, "maxLength": MAX_SEARCH_CHARACTERS},
    _parse_search,
)
ROLE = choice("role", ("user", "admin"), "Only users with this role.")
BLOCKED = choice("blocked", ("yes", "no"), "Only users who are blocked, or are not.")
SUBJECT = Parameter(
    "subject",
    "Only what was done to this id.",
    {"type": "string", "minLength": 1, "maxLength": MAX_SEARCH_CHARACTERS},
    lambda text: _bounded("subject", text),
)


def _parse_after(text: str) -> int:
    if not (text.isascii() and text.isdigit() and len(text) <= _MAX_CURSOR_DIGITS):
        raise parameter_refusal("after", "must be the number of a record, or 0")
    return int(text)


AFTER = Parameter(
    "after",
    "`number` of the last record that one has; only newer ones.",
    {"type": "integer", "minimum": 0, "maximum": 10**_MAX_CURSOR_DIGITS - 1, "default": 0},
    _parse_after,
)


@CALLS.get(
    "/api/v1/admin/users",
    "Users, in the order in which they registered",
    {200: ProfilesView},
    query=(SEARCH, ROLE, BLOCKED, LIMIT, CURSOR),
    problems=("forbidden",),
)
async def users(context: RequestContext, _: None) -> web.Response:
    """A page of users."""
    state, _user = await administrated(context)
    query = context.query
    position = _position(query.get("cursor"))
    limit = query.get("limit", DEFAULT_LIMIT)
    items: list[ProfileView] = []
    scanned = 0
    ids = state.accounts.user_ids.slice(position, MAX_SCANNED)
    for user_id in ids:
        if len(items) == limit:
            break
        scanned += 1
        user = state.accounts.users[user_id]
        if is_wanted(user, state, query.get("search"), query.get("role"), query.get("blocked")):
            items.append(profile_view(state, user))
    position += scanned
    cursor = str(position) if position < len(state.accounts.user_ids) else None
    extra = [("Link", next_link(context, cursor))] if cursor else []
    return json_answer(ProfilesView(items, cursor), context.index, extra=extra)


def is_wanted(user: User, state: State, search: str | None, role: str | None, blocked: str | None) -> bool:
    """Whether a filter lets a user through."""
    if is_erased(user) or (role is not None and user.role != role):
        return False
    if search is not None and search not in user.login.casefold() and search != user.id:
        return False
    if blocked is None:
        return True
    standing = state.accounts.standings.get(user.id)
    return (standing is not None and standing.blocked_at_ms > 0) == (blocked == "yes")


@CALLS.get(
    "/api/v1/admin/users/{user_id}", "One user", {200: ProfileView}, problems=("user-not-found", "forbidden")
)
async def user(context: RequestContext, _: None) -> web.Response:
    """One user."""
    state, found = await _named(context)
    return json_answer(profile_view(state, found), context.index)


@CALLS.get(
    "/api/v1/admin/users/{user_id}/bookings",
    "A user's bookings, newest first",
    {200: BookingsView},
    query=PAGE_PARAMETERS,
    problems=("user-not-found", "forbidden"),
)
async def bookings(context: RequestContext, _: None) -> web.Response:
    """A page of a user's bookings."""
    state, found = await _named(context)
    return await page_of(context, state, found.id)


async def _named(context: RequestContext) -> tuple[State, User]:
    """The state to answer an administrator from, and the user of the path."""
    state, _user = await administrated(context)
    found = state.accounts.users.get(context.request.match_info["user_id"])
    if found is None or is_erased(found):
        raise Refusal("user-not-found")
    return state, found


@CALLS.post(
    "/api/v1/admin/users/{user_id}/block",
    "Block a user",
    {204: None},
    body=EmptyBody,
    body_optional=True,
    problems=("forbidden", "user-not-found", "last-administrator"),
)
async def block(context: RequestContext, body: EmptyBody) -> web.Response:
    """Keep a user out, from now on and everywhere."""
    return await _decided(context, body, SetBlocked(_subject(context), blocked=True))


@CALLS.post(
    "/api/v1/admin/users/{user_id}/unblock",
    "Unblock a user",
    {204: None},
    body=EmptyBody,
    body_optional=True,
    problems=("forbidden", "user-not-found"),
)
async def unblock(context: RequestContext, body: EmptyBody) -> web.Response:
    """Let a user in again."""
    return await _decided(context, body, SetBlocked(_subject(context), blocked=False))


@CALLS.post(
    "/api/v1/admin/users/{user_id}/end-sessions",
    "Log a user out everywhere",
    {204: None},
    body=EmptyBody,
    body_optional=True,
    problems=("forbidden", "user-not-found"),
)
async def end_sessions(context: RequestContext, body: EmptyBody) -> web.Response:
    """Log a user out everywhere."""
    return await _decided(context, body, EndSessionsOf(_subject(context)))


@CALLS.delete(
    "/api/v1/admin/users/{user_id}",
    "Delete an account",
    {204: None},
    problems=("forbidden", "user-not-found", "last-administrator"),
    step_up="log",
)
async def delete(context: RequestContext, _: None) -> web.Response:
    """Erase another user's account."""
    if _subject(context) == context.identity().user_id:
        raise Refusal("forbidden", "To delete your own account, use DELETE /api/v1/me or deskraft erase.")
    return await _decided(context, EmptyBody(), DeleteAccount(_subject(context)))


@CALLS.post(
    "/api/v1/admin/users/{user_id}/promote",
    "Make a user an administrator",
    {204: None},
    body=EmptyBody,
    body_optional=True,
    problems=("forbidden", "user-not-found"),
    step_up="log",
)
async def promote(context: RequestContext, body: EmptyBody) -> web.Response:
    """Make a user an administrator."""
    return await _with_role(context, body, "admin")


@CALLS.post(
    "/api/v1/admin/users/{user_id}/demote",
    "Remove a user as administrator",
    {204: None},
    body=EmptyBody,
    body_optional=True,
    problems=("forbidden", "user-not-found", "last-administrator"),
    step_up="log",
)
async def demote(context: RequestContext, body: EmptyBody) -> web.Response:
    """Make an administrator a user."""
    return await _with_role(context, body, "user")


async def _with_role(context: RequestContext, body: EmptyBody, role: Role) -> web.Response:
    return await _decided(context, body, SetRole(_subject(context), role))


@CALLS.post(
    "/api/v1/admin/users/{user_id}/staff",
    "Choose the front desks that a user works at",
    {204: None},
    body=StaffBody,
    problems=("forbidden", "user-not-found", "unknown-space", "person-blocked"),
    step_up="log",
    example={"staff_of": ["hq"]},
)
async def set_staff(context: RequestContext, body: StaffBody) -> web.Response:
    """Set the spaces where a user is staff.

    The assignment ends when the space is retired.
    """
    return await _decided(context, body, SetStaff(_subject(context), body.staff_of))


@CALLS.post(
    "/api/v1/admin/users/{user_id}/limits",
    "Give a user limits of their own",
    {204: None},
    body=LimitsBody,
    problems=("forbidden", "user-not-found", "unknown-space", "no-room"),
    example={"policies": [{"space_id": "hq", "policy": {"weekly_minutes": 2400}}]},
)
async def set_limits(context: RequestContext, body: LimitsBody) -> web.Response:
    """Replace the limits that a user has of their own.

    Limits omitted from a policy are unlimited. Existing bookings stay.
    """
    spaces = [each.space_id for each in body.policies]
    if len(set(spaces)) < len(spaces):
        raise Refusal("invalid-body", errors=[("/policies", "a space is named more than once")])
    policies = tuple(
        OwnPolicy(each.space_id, narrow_policy(each.policy, f"/policies/{number}/policy"))
        for number, each in enumerate(body.policies)
    )
    barred = (0, 0) if body.barred is None else _cells(body.barred)
    return await _decided(context, body, SetLimits(_subject(context), policies, barred))


def _cells(barred: BarredBody) -> tuple[int, int]:
    first = int(barred.starts_at.timestamp()) // CELL_SECONDS
    last = -(-int(barred.ends_at.timestamp()) // CELL_SECONDS)
    if not 0 <= first < last or barred.ends_at.year > LAST_YEAR:
        raise Refusal("invalid-body", errors=[("/barred/ends_at", "is not after starts_at, or too far away")])
    return first, last


@CALLS.post(
    "/api/v1/admin/users/{user_id}/reset-password",
    "Give a user a one-time password",
    {200: OneTimePasswordView},
    body=EmptyBody,
    body_optional=True,
    problems=("forbidden", "user-not-found", "password-changed-since"),
    step_up="log",
)
async def reset_password(context: RequestContext, body: EmptyBody) -> web.Response:
    """Give a user a one-time password.

    Ends the user's sessions. The password is valid for a day, and must be changed before anything else.
    """
    await administrated(context)  # before the time of a hash is spent
    services, subject = context.services, _subject(context)
    seed = context.idempotency_key() or uuid7(services.replica.now_ms())
    candidates = [
        _one_time_password(key, context, subject, seed) for key in services.fingerprint_keys.values()
    ]
    source = Source(known=True, client=context.identity().user_id)
    new_hash = await services.passwords.hash(candidates[0], context.remaining_seconds(), source)
    outcome = await context.carry_out(ResetPassword(subject, new_hash), body)
    found = services.replica.state.accounts.users.get(subject)
    stored = found.password_hash if found is not None and not is_erased(found) else None
    for password in candidates:  # more than one only while the secret is being rotated
        if await services.passwords.verify(password, stored, context.remaining_seconds(), source):
            return json_answer(OneTimePasswordView(subject, password), outcome.index)
    raise Refusal("password-changed-since")


def _one_time_password(key: bytes, context: RequestContext, subject: str, seed: str) -> str:
    text = "\n".join(("one-time password", context.identity().user_id, subject, seed))
    digest = hashlib.blake2b(text.encode(), key=key, digest_size=ONE_TIME_BYTES).digest()
    letters = base64.b32encode(digest).decode("ascii").lower()
    return "-".join(letters[at : at + 4] for at in range(0, len(letters), 4))


@CALLS.get(
    "/api/v1/admin/audit",
    "What administrators did, newest first",
    {200: AuditView},
    query=(SUBJECT, LIMIT, CURSOR),
    problems=("forbidden",),
)
async def audit(context: RequestContext, _: None) -> web.Response:
    """A page of the audit, newest first."""
    state, _user = await administrated(context)
    query = context.query
    limit, subject = query.get("limit", DEFAULT_LIMIT), query.get("subject")
    before = _position(query["cursor"]) if "cursor" in query else state.audit.count + 1
    items: list[AuditRecordView] = []
    cursor: str | None = None
    for scanned, record in enumerate(state.audit.before(before, MAX_SCANNED + 1)):
        if len(items) == limit or scanned == MAX_SCANNED:
            cursor = str(before)
            break
        before = record.number
        if subject is None or record.subject == subject:
            items.append(_record_view(record, state))
    forgotten = state.audit.count - len(state.audit)
    extra = [("Link", next_link(context, cursor))] if cursor else []
    return json_answer(AuditView(items, forgotten, cursor), context.index, extra=extra)


@CALLS.get(
    "/api/v1/admin/audit/export",
    "Export the audit log, oldest first",
    {200: str},
    query=(AFTER,),
    problems=("forbidden",),
    media_type=NDJSON,
    step_up="node",
)
async def export_audit(context: RequestContext, _: None) -> web.Response:
    """The next EXPORTED_RECORDS of the audit, oldest first, one a line."""
    state, _user = await administrated(context)
    found = state.audit.after(context.query.get("after", 0), EXPORTED_RECORDS)
    text = encode_lines([_record_view(record, state) for record in found])
    answer = content_answer(text, NDJSON, context.index)
    answer.headers["Cache-Control"] = "no-store"
    return answer


def _record_view(record: AuditRecord, state: State) -> AuditRecordView:
    return AuditRecordView(
        id=f"{record.index}.{record.position}",
        number=record.number,
        at=instant_of_ms(record.at_ms),
        actor=record.actor,
        actor_login=_login(state, record.actor),
        what=record.what,
        subject=record.subject,
        subject_login=_login(state, record.subject),
        detail=record.detail,
        token=record.token or None,
        token_name=token.name if (token := state.accounts.tokens.get(record.token)) else None,
    )


def _login(state: State, user_id: str) -> str | None:
    user = state.accounts.users.get(user_id)
    return user.login if user is not None and not is_erased(user) else None


async def administrated(context: RequestContext) -> tuple[State, User]:
    """The state to read and the calling administrator. Raises `Refusal`."""
    identity = context.identity()
    state = await context.read_state()
    asking = context.user_of(state, identity)
    if asking.role != "admin":
        raise Refusal("forbidden", "Only administrators may do this.")
    return state, asking


def _position(cursor: str | None) -> int:
    if cursor is None:
        return 0
    if not (cursor.isascii() and cursor.isdigit() and len(cursor) <= _MAX_CURSOR_DIGITS):
        raise parameter_refusal("cursor", "is not one that this call has given")
    return int(cursor)


def _subject(context: RequestContext) -> str:
    user_id = context.request.match_info["user_id"]
    if not user_id.isascii() or len(user_id) > 64:
        raise Refusal("user-not-found")  # no id of ours; the log need not see it
    return user_id


async def _decided(context: RequestContext, body: Body, command: Command) -> web.Response:
    outcome = await context.carry_out(command, body)
    return empty_answer(outcome.index)
