"""Reading and exporting the audit log."""

from aiohttp import web

from deskraft.api.auth.handlers import require_admin
from deskraft.api.auth.request_context import RequestContext
from deskraft.api.core.json_encoding import encode_lines
from deskraft.api.core.local_time import instant_of_ms
from deskraft.api.core.routing.endpoint import CURSOR, DEFAULT_LIMIT, LIMIT
from deskraft.api.core.routing.paging import (
    AFTER,
    EXPORTED_RECORDS,
    MAX_SCANNED,
    NDJSON,
    cursor_position,
    page_response,
)
from deskraft.api.core.routing.routes import Routes
from deskraft.api.core.routing.user_filters import SUBJECT
from deskraft.api.core.transport.responses import content_response
from deskraft.statemachine.accounts.audit.store import AuditRecord
from deskraft.statemachine.accounts.users.rules import is_erased
from deskraft.statemachine.state import State
from deskraft.wire.accounts import AuditRecordView, AuditView

ROUTES = Routes()


@ROUTES.get(
    "/api/v1/admin/audit",
    "List the audit log, newest first",
    {200: AuditView},
    query=(SUBJECT, LIMIT, CURSOR),
    problems=("forbidden",),
)
async def audit(context: RequestContext, _: None) -> web.Response:
    state, _user = await require_admin(context)
    query = context.query
    limit, subject = query.get("limit", DEFAULT_LIMIT), query.get("subject")
    before = cursor_position(query["cursor"]) if "cursor" in query else state.audit.count + 1
    items: list[AuditRecordView] = []
    cursor: str | None = None
    for scanned, record in enumerate(state.audit.before(before, MAX_SCANNED + 1)):
        if len(items) == limit or scanned == MAX_SCANNED:
            cursor = str(before)
            break
        before = record.number
        if subject is None or record.subject == subject:
            items.append(_record_view(record, state))
    dropped_count = state.audit.count - len(state.audit)
    return page_response(context, AuditView(items, dropped_count, cursor), cursor)


@ROUTES.get(
    "/api/v1/admin/audit/export",
    "Export the audit log, oldest first",
    {200: str},
    query=(AFTER,),
    problems=("forbidden",),
    media_type=NDJSON,
    step_up="node",
)
async def export_audit(context: RequestContext, _: None) -> web.Response:
    """Returns up to 1,000 audit records, one per line."""
    state, _user = await require_admin(context)
    records = state.audit.after(context.query.get("after", 0), EXPORTED_RECORDS)
    text = encode_lines([_record_view(record, state) for record in records])
    return content_response(text, NDJSON, context.index, cache="no-store")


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
        actor_display_name=_display_name(state, record.actor),
        subject_display_name=_display_name(state, record.subject),
    )


def _login(state: State, user_id: str) -> str | None:
    user = state.accounts.users.get(user_id)
    return user.login if user is not None and not is_erased(user) else None


def _display_name(state: State, user_id: str) -> str | None:
    user = state.accounts.users.get(user_id)
    return None if user is None else user.display_name or None
