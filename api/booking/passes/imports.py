"""Imports balances of passes. A row says what a holder has with one expiry, so importing a file twice grants nothing twice."""

from __future__ import annotations

from contextlib import suppress

from aiohttp import web

from deskraft.api.auth.handlers import error_of, require_admin
from deskraft.api.auth.login_names import canonical_login
from deskraft.api.auth.request_context import RequestContext
from deskraft.api.booking.passes.amounts import lot_of, stored_amount
from deskraft.api.core.problems import ApiError
from deskraft.api.core.routing.routes import Routes
from deskraft.api.core.transport.responses import json_response
from deskraft.api.spaces.imports.plans import Ledger
from deskraft.api.spaces.imports.reader.errors import shortened
from deskraft.api.spaces.imports.reader.table import Row
from deskraft.api.spaces.imports.reader.vocabulary import meaning
from deskraft.api.spaces.imports.routes import TableRefusedError, read_table
from deskraft.api.spaces.imports.schemas import MAX_IMPORT_BYTES, BalancesBody
from deskraft.api.spaces.spaces.admin import DRY_RUN
from deskraft.statemachine.booking.passes.model import AccountKey, Adjustment, AdjustPasses, Unit, in_units
from deskraft.statemachine.booking.passes.rules import adjust
from deskraft.statemachine.booking.passes.transaction import Transaction
from deskraft.statemachine.context import ApplyContext
from deskraft.statemachine.spaces.imports.model import Imported
from deskraft.statemachine.spaces.imports.rules import ADDED, CHANGED, UNCHANGED, summary
from deskraft.statemachine.state import State
from deskraft.wire.names import NameIndex
from deskraft.wire.tables import ImportView, RowView

ROUTES = Routes()


@ROUTES.post(
    "/api/v1/admin/passes/import",
    "Import balances of passes",
    {200: ImportView},
    body=BalancesBody,
    max_body_bytes=MAX_IMPORT_BYTES,
    query=(DRY_RUN,),
    problems=("forbidden", "import-refused", "no-room"),
    example={"csv": "login,unit,amount\nada,day,10\n"},
)
async def import_balances(context: RequestContext, body: BalancesBody) -> web.Response:
    """Imports all rows or none, up to 1,000. Each row sets what a holder has with that expiry; the ledger gets the difference."""
    _, actor = await require_admin(context)
    dry_run = context.query.get("dry_run") == "true"
    try:
        table, rows = await read_table(body, "passes")
    except TableRefusedError as refusal:
        if not dry_run:
            raise
        return json_response(
            ImportView(True, 0, 0, 0, 0, 0, 0, refusal.lines, refusal.reading), context.index
        )
    state = context.services.replica.state
    items, ledger = _plan(state, rows)
    if dry_run:
        actions = _check(state, ApplyContext(0, context.services.replica.now_ms()), actor.id, items)
        return json_response(ledger.preview(table, summary(actions), actions), context.index)
    if ledger.errors:
        raise TableRefusedError(ledger.errors, table.reading())
    if not items:
        return json_response(ledger.report(table, Imported(0, 0, 0)), context.index)
    outcome = await context.execute(
        AdjustPasses(tuple(items)),
        scope=actor.id,
        key=context.idempotency_key(),
        body=body,
        session_id=context.identity().session_id,
    )
    if not isinstance(outcome.result, Imported):
        raise error_of(context, outcome)
    if outcome.result.refused:
        raise TableRefusedError(ledger.refusals(outcome.result), table.reading())
    return json_response(ledger.report(table, outcome.result), outcome.index)


def _check(state: State, context: ApplyContext, actor_id: str, items: list[Adjustment]) -> list[str]:
    trial = Transaction(state, context)
    results = [adjust(state, context, trial, actor_id, item) or UNCHANGED for item in items]
    return [each if isinstance(each, str) else ADDED if each.amount > 0 else CHANGED for each in results]


def _plan(state: State, rows: list[Row]) -> tuple[list[Adjustment], Ledger]:
    ledger, items = Ledger(), []
    groups = NameIndex((each.id, each.name) for each in state.accounts.groups.values())
    lines: dict[tuple[AccountKey, int], int] = {}

    def take(row: Row) -> None:
        key = AccountKey(*_holder(state, groups, row), _unit(row))
        expires_on, _ = row.when("expires_on")
        if row.get("expires_on") and expires_on is None:
            raise row.invalid_time("expires_on")
        lot = lot_of(state, _amount(row, key.unit), expires_on)
        if (line := lines.setdefault((key, lot.expires_on), row.line)) != row.line:
            raise row.error(
                "amount", "passes-twice", f"line {line} has the same holder, unit and expiry", str(line)
            )
        items.append(Adjustment("set", key, lot))
        values = {
            "login": row.get("login"),
            "group": key.group_id,
            "unit": key.unit,
            "amount": str(in_units(key.unit, lot.amount)),
            "expires_on": str(expires_on or ""),
        }
        ledger.sent.append(RowView(row.line, "", {name: text for name, text in values.items() if text}))

    ledger.read(rows, take)
    return items, ledger


def _holder(state: State, groups: NameIndex, row: Row) -> tuple[str, str]:
    login, group = row.get("login"), row.get("group")
    if bool(login) == bool(group):
        raise row.error("login", "one-holder", "a row needs either a login or a group, but not both")
    if group:
        if (group_id := groups.find(group)) is None:
            raise row.error(
                "group", "unknown-group", f"there is no group {shortened(group)}: create it first"
            )
        return "", group_id
    try:
        user = state.user_by_login_key(canonical_login(login)[1])
    except ApiError:
        user = None
    if user is None:
        raise row.error("login", "unknown-holder", f"no user has the login {shortened(login)}")
    return user.id, ""


def _unit(row: Row) -> Unit:
    word = meaning("pass_unit", row.get("unit")) if row.get("unit") else "day"
    if word is None:
        raise row.error(
            "unit", "invalid-unit", f"{shortened(row.get('unit'))!r} is neither day nor room_hour"
        )
    return "day" if word == "day" else "room_hour"


def _amount(row: Row, unit: Unit) -> int:
    text = row.get("amount").replace(",", ".")
    # Three decimals may be a separator of thousands.
    if text.replace(".", "", 1).isdecimal() and len(text.partition(".")[2]) != 3:
        with suppress(ValueError):
            return stored_amount(unit, float(text))
    detail = f"{shortened(row.get('amount'))!r} is not a number of whole days, or of hours such as 1.5"
    raise row.error("amount", "invalid-amount", detail)
