"""Tests that the client calls a refusal final only if it also rules out the earlier attempts of the write."""

import time
from collections.abc import AsyncIterator
from datetime import UTC, datetime

import pytest
import pytest_asyncio

from deskraft.api.core.problems import KINDS
from deskraft.client._async_client import Client
from deskraft.client.errors import OutcomeUnknown, Refused, Unauthenticated
from deskraft.client.models import Session
from deskraft.statemachine.outcomes import NOT_REMEMBERED
from tests.client.fake import BOOKING, FakeNode, fake_node, ok, problem, tokens

STARTS = datetime(2026, 12, 1, 7, tzinfo=UTC)
BOOK = "POST /api/v1/bookings"
REFRESH = "POST /api/v1/auth/refresh"
UNKNOWN = problem(503, "outcome-unknown")
# The client waits out a 429 and retries a 5xx, so those never end a write that is in doubt.
UNSTORED = sorted(code for code in {*NOT_REMEMBERED, "not-yet"} if KINDS[code].status < 429)


@pytest_asyncio.fixture
async def node() -> AsyncIterator[FakeNode]:
    async with fake_node() as node:
        node.on(REFRESH, tokens("new"))
        yield node


@pytest_asyncio.fixture
async def client(node: FakeNode) -> AsyncIterator[Client]:
    async with Client([node.url], session=Session("ada", "a", time.time() + 900, "r", "k")) as client:
        yield client


@pytest.mark.parametrize("code", UNSTORED)
async def test_unstored_refusal_is_final_only_without_earlier_unknown_outcome(
    node: FakeNode, client: Client, code: str
) -> None:
    node.on(BOOK, UNKNOWN, problem(KINDS[code].status, code))
    with pytest.raises(OutcomeUnknown) as caught:
        await client.book("hq", "A1", STARTS)
    assert caught.value.refusal is not None
    assert caught.value.refusal.code == code
    with pytest.raises(Refused):
        await client.book("hq", "A1", STARTS)


async def test_write_stays_in_doubt_until_response_settles_it(node: FakeNode, client: Client) -> None:
    node.on(BOOK, UNKNOWN, problem(403, "forbidden"), problem(403, "forbidden"), ok(BOOKING, 201))
    for _ in range(2):
        with pytest.raises(OutcomeUnknown):
            await client.book("hq", "A1", STARTS, key="k1")
    assert (await client.book("hq", "A1", STARTS, key="k1")).id == BOOKING["id"]


async def test_stored_refusal_settles_write(node: FakeNode, client: Client) -> None:
    node.on(BOOK, UNKNOWN, problem(401, "unauthenticated"), problem(409, "seat-taken"))
    with pytest.raises(Refused) as caught:
        await client.book("hq", "A1", STARTS)
    assert caught.value.code == "seat-taken"


async def test_failed_renewal_leaves_write_in_doubt(node: FakeNode, client: Client) -> None:
    node.on(BOOK, UNKNOWN, problem(401, "unauthenticated"))
    node.on(REFRESH, problem(401, "refresh-invalid"))
    with pytest.raises(OutcomeUnknown) as caught:
        await client.book("hq", "A1", STARTS, key="k1")
    assert (caught.value.key, client.session) == ("k1", None)


async def test_wrong_password_is_final_after_unknown_outcome(node: FakeNode, client: Client) -> None:
    node.on("POST /api/v1/auth/login", UNKNOWN, problem(401, "wrong-credentials"))
    with pytest.raises(Unauthenticated):
        await client.login("ada", "wrong")


async def test_invitations_in_several_parts_are_repeated_with_the_errors_key(
    node: FakeNode, client: Client
) -> None:
    path, part = "/api/v1/admin/invitations/people", ok({"items": [], "remaining": 0})
    node.on(f"POST {path}", part, UNKNOWN, problem(403, "forbidden"), part)
    user_ids = [f"user-{number}" for number in range(1_001)]
    with pytest.raises(OutcomeUnknown) as caught:
        await client.people.invite_people(user_ids)
    await client.people.invite_people(user_ids, key=caught.value.key)
    first, second, *others = [seen.headers["idempotency-key"] for seen in node.seen if seen.path == path]
    assert first != second
    assert others == [second, first, second]
