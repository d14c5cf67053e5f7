"""Pass workload for chaos runs: a staff user grants passes to a team, spends them on bookings and cancels for refunds, via random nodes.

Whatever the outcome of each request, the final balance must match the bookings.
"""

import asyncio
import contextlib
import random
import time
from collections.abc import Mapping, Sequence
from datetime import timedelta
from typing import Any

import aiohttp

from scripts.tools.chaos.verdict import RunFindings
from scripts.tools.chaos.workload import FIRST_DAY, SPACE_RULES
from scripts.tools.cluster.arena import new_key
from scripts.tools.cluster.cluster import ADMIN_LOGIN, ADMIN_PASSWORD, ProcessCluster
from scripts.tools.cluster.raw import PASSWORD, Raw, RawResponse

PAID_SPACE = "paid"
PASSES, TEAM, CASHIER = "/api/v1/admin/passes", "team", "cashier"
DAYS = 20
RETRY_SECONDS = 10.0  # Shorter than the idempotency key lifetime of any run.
PAUSE_SECONDS = 0.3


def find_violations(
    balance: Mapping[str, Any], bookings: Sequence[Mapping[str, Any]], least: int, most: int
) -> list[str]:
    """Check a team's day pass balance against its bookings and the bounds `least` and `most` on granted passes. Return the violations."""
    days = {(each["user_id"], each["starts_at"][:10]) for each in bookings if each["status"] == "confirmed"}
    left = sum(lot["amount"] for lot in balance["lots"])
    rules = {
        "do not add up": balance["granted"] + balance["corrected"]
        == balance["spent"] + balance["expired"] + left,
        "are negative": balance["balance"] >= 0,
        f"paid for other than the {len(days)} days that are booked": balance["spent"] == len(days),
        f"were not granted {least} to {most} times": least <= balance["granted"] <= most,
    }
    totals = ", ".join(
        f"{name} {balance[name]}" for name in ("granted", "corrected", "spent", "expired", "balance")
    )
    return [f"the passes {fault}: {totals}, in lots {left}" for fault, holds in rules.items() if not holds]


class PassLoad:
    """The pass workload. Call `set_up`, run `work` during the chaos run, then call `check`."""

    def __init__(self, cluster: ProcessCluster, session: aiohttp.ClientSession, seed: int) -> None:
        self._cluster, self._rng = cluster, random.Random(f"passes {seed}")
        self._admin, self._cashier = Raw(session), Raw(session)
        self._least = self._most = 0
        self.bookings = 0

    async def _send(self, who: Raw, path: str, body: Any, method: str = "POST") -> RawResponse | None:
        """Send a request to random nodes, retrying with one idempotency key. Return None if the outcome is unknown."""
        key, until = new_key(), time.monotonic() + RETRY_SECONDS
        while time.monotonic() < until:
            with contextlib.suppress(aiohttp.ClientError, TimeoutError, OSError, ValueError):
                response = await who.request(
                    self._rng.choice(list(self._cluster)), method, path, body, key=key
                )
                if response.status < 300 or (response.status in (409, 422) and response.code != "not-yet"):
                    return response
                if response.status == 401 and who.token:
                    who.token = ""
                    return None
            await asyncio.sleep(PAUSE_SECONDS)
        return None

    async def _log_in(self, who: Raw, login: str = CASHIER, password: str = PASSWORD) -> bool:
        who.token = ""
        response = await self._send(who, "/api/v1/auth/login", {"login": login, "password": password})
        who.token = response.body.get("access_token", "") if response else ""
        return bool(who.token)

    async def set_up(self) -> bool:
        """Create the space, the team and its cashier. Return whether that succeeded."""
        made = await self._send(
            self._cashier, "/api/v1/auth/register", {"login": CASHIER, "password": PASSWORD}
        )
        if (
            made is None
            or made.status != 201
            or not await self._log_in(self._admin, ADMIN_LOGIN, ADMIN_PASSWORD)
        ):
            return False
        steps = (
            ("spaces", SPACE_RULES | {"id": PAID_SPACE, "name": "Paid", "seats": [{"id": "P1"}]}, "POST"),
            (
                f"spaces/{PAID_SPACE}",
                {"policy": {"passes_required": True, "one_seat_at_a_time": False}},
                "PATCH",
            ),
            ("groups", {"id": TEAM, "name": TEAM}, "POST"),
            (f"groups/{TEAM}/members", {"add": [made.body["id"]]}, "POST"),
            (f"users/{made.body['id']}/staff", {"staff_of": [PAID_SPACE]}, "POST"),
        )
        for path, body, method in steps:
            if (response := await self._send(self._admin, f"/api/v1/admin/{path}", body, method)) is None:
                return False
            assert response.status < 300, response
        return True

    async def work(self, stopping: asyncio.Event) -> None:
        """Grant passes, book and cancel until `stopping` is set."""
        rng, live = self._rng, list[str]()
        while not stopping.is_set():
            await asyncio.sleep(PAUSE_SECONDS)
            if not (self._cashier.token or await self._log_in(self._cashier)):
                continue
            if not self._least or rng.random() < 0.1:
                self._most += 1
                response = await self._send(
                    self._cashier, PASSES, {"group_id": TEAM, "unit": "day", "amount": 1}
                )
                self._least += response is not None and response.status == 201
            elif live and rng.random() < 0.4:
                await self._send(
                    self._cashier, f"/api/v1/bookings/{live.pop(rng.randrange(len(live)))}/cancel", {}
                )
            else:
                start = f"{FIRST_DAY + timedelta(rng.randrange(DAYS))}T{rng.randrange(24):02}:00:00Z"
                response = await self._send(
                    self._cashier,
                    "/api/v1/bookings",
                    {"space_id": PAID_SPACE, "seat_id": "P1", "starts_at": start},
                )
                if response is not None and response.status == 201:
                    live.append(response.body["id"])
                    self.bookings += 1

    async def check(self, verdict: RunFindings) -> None:
        """Check the final pass balance. Call this after the members have converged."""
        if not self._least:
            verdict.not_judged.append("passes")
            return
        try:
            assert await self._log_in(self._cashier), "no log-in"
            node = await self._cluster.wait_for_leader()
            (balance,) = (await self._cashier.get(node, PASSES)).body["items"]
            bookings = await self._cashier.all_bookings(node)
            verdict.safety += find_violations(balance, bookings, self._least, self._most)
        except (AssertionError, KeyError, ValueError, aiohttp.ClientError, OSError) as error:
            verdict.errors.append(f"the passes cannot be read after the chaos run: {error!r}")
