"""Passes (prepaid desk days, desk hours or room hours), available as `Client.passes` on both clients.

    await client.passes.grant(10, user_id=await client.people.find("ada"), valid_until="2027-03-31", key=invoice_id)
    await client.passes.mine()

A booking that cannot be paid for raises Refused "no-pass". All methods except `mine`, `cost` and `refund` are for staff and administrators.
"""

from datetime import date, datetime
from typing import Any, Literal
from urllib.parse import quote

from deskraft.client._blocking import Blocking, Section, call
from deskraft.client.admin.table_files import READING_SECONDS, WRITING_SECONDS, ReadOptions, table_body
from deskraft.client.models import Imported
from deskraft.wire.passes import (
    AppliesTo,
    BalancesView,
    CostView,
    LedgerLineView,
    LedgerView,
    PassesView,
    PassUnit,
    PaysFor,
    PlanChangeView,
    RefundView,
)

_ALL = "/api/v1/admin/passes"


class Passes(Section):
    """The asynchronous API for passes. Lists are paginated: pass a page's `next` as `cursor`."""

    async def mine(
        self, *, limit: int | None = None, cursor: str | None = None, day: date | str = ""
    ) -> PassesView:
        """Return the balances that the caller can spend, and their ledger, newest first. `day` adds what is `left` for that date."""
        query = _given(limit=limit, cursor=cursor, date=str(day))
        return await self._client.send("GET", "/api/v1/me/passes", None, PassesView, query=query)

    async def cost(
        self,
        space_id: str,
        seat_id: str,
        starts_at: datetime,
        slots: int | None = None,
        *,
        user_id: str = "",
        booking_id: str = "",
    ) -> CostView:
        """Return what a booking would cost now: for the caller, for `user_id`, or as the new seat and time of `booking_id`.
        `slots` defaults to one, or to the length of that booking.
        """
        query = _given(
            seat_id=seat_id,
            starts_at=starts_at.isoformat(),
            slots=slots,
            user_id=user_id,
            booking_id=booking_id,
        )
        path = f"/api/v1/spaces/{quote(space_id, safe='')}/cost"
        return await self._client.send("GET", path, None, CostView, query=query)

    async def refund(self, booking_id: str) -> RefundView:
        """Return what cancelling or ending a booking now would refund, without changing anything."""
        path = f"/api/v1/bookings/{quote(booking_id, safe='')}/refund"
        return await self._client.send("GET", path, None, RefundView)

    async def grant(
        self,
        amount: float,
        unit: PassUnit | None = None,
        *,
        user_id: str = "",
        group_id: str = "",
        expires_on: date | str = "",
        valid_until: date | str = "",
        reason: str = "",
        repeat: Literal["monthly"] | None = None,
        pays_for: PaysFor | None = None,
        renews_on: date | str = "",
        starts_on: date | str = "",
        key: str | None = None,
    ) -> LedgerLineView:
        """Grant passes to a person or a group. Repeating the call with the same `key` grants them only once. Raises Refused:
        "pass-expired", "has-plan", "after-last-day", "rooms-are-free".

        Without a `unit`, the passes are desk days, or else the only unit that the holder can spend.
        `valid_until` is the last booking date that the passes can pay for, and `expires_on` is the last date on which they can be spent.
        `repeat` starts a monthly plan, or changes the amount of the existing plan from its next renewal. With
        `pays_for="own-month"`, each month pays for its own dates. `renews_on` is the first renewal, at most a month ahead.
        `starts_on` instead starts an own-month plan on that date, and grants nothing before it.
        """
        body = _given(
            amount=amount,
            unit=unit,
            user_id=user_id,
            group_id=group_id,
            expires_on=str(expires_on),
            valid_until=str(valid_until),
            reason=reason,
            repeat=repeat,
            pays_for=pays_for,
            renews_on=str(renews_on),
            starts_on=str(starts_on),
        )
        return await self._client.send("POST", _ALL, body, LedgerLineView, key=key)

    async def preview_plan_change(
        self, unit: PassUnit | None, amount: float = 0, *, user_id: str = "", group_id: str = ""
    ) -> PlanChangeView:
        """Return the later bookings that a plan has paid for, and what a new `amount` would not cover. 0 stands for a stop."""
        query = _given(unit=unit, amount=str(amount), user_id=user_id, group_id=group_id)
        return await self._client.send("GET", _ALL + "/plan-change", None, PlanChangeView, query=query)

    async def stop_plan(
        self, unit: PassUnit, *, user_id: str = "", group_id: str = "", key: str | None = None
    ) -> LedgerLineView:
        """Stop a monthly plan. The holder keeps the current month's passes. Raises Refused: "no-plan"."""
        body = _given(unit=unit, user_id=user_id, group_id=group_id)
        return await self._client.send("POST", _ALL + "/stop-plan", body, LedgerLineView, key=key)

    async def correct(
        self,
        amount: float,
        unit: PassUnit | None = None,
        *,
        reason: str,
        user_id: str = "",
        group_id: str = "",
        expires_on: date | str = "",
        valid_until: date | str = "",
        applies_to: AppliesTo | None = None,
        key: str | None = None,
    ) -> LedgerLineView:
        """Correct a balance by a positive or negative amount. Raises Refused: "balance-too-low", "no-plan".

        `applies_to` changes only the "pack" with the given dates, or only the plan's current "month".
        """
        body = _given(
            amount=amount,
            unit=unit,
            user_id=user_id,
            group_id=group_id,
            expires_on=str(expires_on),
            valid_until=str(valid_until),
            reason=reason,
            applies_to=applies_to,
        )
        return await self._client.send("POST", _ALL + "/corrections", body, LedgerLineView, key=key)

    async def balances(
        self, *, user_id: str = "", group_id: str = "", limit: int | None = None, cursor: str | None = None
    ) -> BalancesView:
        """Return one page of balances: all of them, those that `user_id` can spend, or those of `group_id`."""
        query = _given(user_id=user_id, group_id=group_id, limit=limit, cursor=cursor)
        return await self._client.send("GET", _ALL, None, BalancesView, query=query)

    async def ledger(
        self, *, user_id: str = "", group_id: str = "", limit: int | None = None, cursor: str | None = None
    ) -> LedgerView:
        """Return one page of the whole ledger, or of a person's or group's ledger, newest first."""
        query = _given(user_id=user_id, group_id=group_id, limit=limit, cursor=cursor)
        return await self._client.send("GET", _ALL + "/ledger", None, LedgerView, query=query)

    async def export(
        self,
        what: Literal["ledger", "balances"] = "ledger",
        *,
        user_id: str = "",
        group_id: str = "",
        file_format: Literal["csv", "xlsx"] = "csv",
    ) -> bytes:
        """Export the ledger or the balances as CSV in UTF-8, or as a workbook."""
        query = _given(user_id=user_id, group_id=group_id, format=file_format)
        path = _ALL + "/ledger" if what == "ledger" else _ALL
        return await self._client.fetch(path, query, outside_seconds=WRITING_SECONDS)

    async def import_table(
        self,
        table: str | bytes,
        *,
        dry_run: bool = False,
        options: ReadOptions | None = None,
        key: str | None = None,
    ) -> Imported:
        """Set balances atomically from a table in the format of `export("balances")`. Raises Refused: "import-refused"."""
        query = {"dry_run": "true"} if dry_run else None
        return await self._client.send(
            "POST",
            _ALL + "/import",
            table_body(table, options),
            Imported,
            query=query,
            key=key,
            outside_seconds=READING_SECONDS,
        )


class BlockingPasses(Blocking):
    """The blocking version of `Passes`."""

    mine = call(Passes.mine)
    cost = call(Passes.cost)
    refund = call(Passes.refund)
    grant = call(Passes.grant)
    preview_plan_change = call(Passes.preview_plan_change)
    stop_plan = call(Passes.stop_plan)
    correct = call(Passes.correct)
    balances = call(Passes.balances)
    ledger = call(Passes.ledger)
    export = call(Passes.export)
    import_table = call(Passes.import_table)


def _given(**values: Any) -> dict[str, Any]:
    return {name: value for name, value in values.items() if value not in (None, "")}
