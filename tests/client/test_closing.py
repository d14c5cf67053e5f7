"""Closing a client ends its calls and closes its HTTP sessions, and a fork leaves no call hanging."""

import asyncio
import contextlib
import subprocess
import sys
import threading

import aiohttp
import pytest

from deskraft.client import _sync_client, _transport, doctor
from deskraft.client._async_client import Client
from deskraft.client.errors import DeskraftError, NoNodeAnswers, OutcomeUnknown, Refused
from deskraft.client.models import Session
from tests.client.fake import ME, SPACE, FakeNode, fake_node, ok, problem, tokens
from tests.client.support.feed import stream, text
from tests.node.support.trio import wait_until

EXPIRED = Session("ada", "access", 0.0, "refresh", "key-of-the-renewal")


@pytest.fixture
def sessions(monkeypatch: pytest.MonkeyPatch) -> list[aiohttp.ClientSession]:
    """Return a list that receives every new HTTP session."""
    created = []
    create = aiohttp.ClientSession

    def recording(**options):
        created.append(create(**options))
        return created[-1]

    monkeypatch.setattr(aiohttp, "ClientSession", recording)
    return created


@pytest.mark.usefixtures("fast_forward")
@pytest.mark.parametrize("iterations", range(1, 12))
async def test_close_cancelled_at_any_step_leaves_no_session_open(
    sessions: list[aiohttp.ClientSession], iterations: int
) -> None:
    async with fake_node() as first, fake_node() as second:
        for node in (first, second):
            node.on("GET /api/v1/spaces/hq", ok(SPACE))
        client = Client([first.url, second.url])
        await client.space("hq")
        first.silent = second.silent = True
        call = asyncio.create_task(client.space("hq"))
        await wait_until(lambda: len(sessions) == 2, "the probes open their own session")
        call.cancel()

        closing = asyncio.create_task(client.close())
        for _ in range(iterations):
            await asyncio.sleep(0)
        closing.cancel()
        await asyncio.gather(call, closing, return_exceptions=True)

        assert [session.closed for session in sessions] == [True, True]


async def test_refused_examination_leaves_no_request_that_could_reopen_the_client(
    trio: list[FakeNode],
) -> None:
    trio[0].on("GET /api/v1/cluster/diagnosis", problem(403, "forbidden"))
    trio[1].silent = True
    async with Client(trio[0].url) as client:
        with pytest.raises(Refused):
            await doctor.examine(client)
        running = {task.get_coro().cr_code for task in asyncio.all_tasks()}

    assert doctor._request.__code__ not in running


def assert_closed(error):
    """Check for the error of a closed client, on which programs do not try again."""
    assert isinstance(error, DeskraftError) and not isinstance(error, NoNodeAnswers), repr(error)
    assert "closed" in str(error)


async def test_close_ends_the_queued_calls_and_leaves_the_client_reusable(monkeypatch):
    monkeypatch.setattr(_transport, "MAX_CONNECTIONS", 1)
    async with fake_node() as node, Client(node.url, token="token") as client:
        node.on("GET /api/v1/spaces/hq", ok(SPACE))
        node.silent = True
        sent = asyncio.create_task(client.space("hq"))
        cancelled = asyncio.create_task(client.me())
        queued = asyncio.gather(
            client.cancel("b1"), client.cluster_as_seen_by(node.url, 0), return_exceptions=True
        )
        await wait_until(lambda: node.seen, "the first call arrives")
        node.silent = False
        cancelled.cancel()
        await client.close()

        for error in await queued:
            assert_closed(error)
        assert (cancelled.cancelled(), cancelled.cancelling()) == (True, 1)
        assert (await sent).id == (await client.space("hq")).id == "hq"
        assert not node.asked("POST /api/v1/bookings/b1/cancel")


def test_closed_client_renews_and_closes_in_another_event_loop(node):
    node.on("POST /api/v1/auth/refresh", tokens("short-lived", expires_in=0))
    node.on("GET /api/v1/me", ok(ME))
    client = Client(node.url, session=EXPIRED)

    async def read_twice():
        async with client:
            return await asyncio.gather(client.me(), client.me())

    for _ in range(2):
        assert [me.login for me in asyncio.run(read_twice())] == ["ada", "ada"]


async def test_blocking_close_ends_the_calls_of_other_threads(node):
    node.silent = True
    with _sync_client.Client(node.url, token="token", deadline_seconds=60) as client:
        calls = asyncio.gather(
            asyncio.to_thread(client.cancel, "b1", key="sent"),
            asyncio.to_thread(client.reload, node.url, key="sent-to-one-node"),
            asyncio.to_thread(client.space, "hq"),
            asyncio.to_thread(list, client.events()),
            return_exceptions=True,
        )
        await wait_until(lambda: len({seen.path for seen in node.seen}) == 4, "the calls arrive")
    errors = await calls
    assert [(type(error), error.key) for error in errors[:2]] == [
        (OutcomeUnknown, "sent"),
        (OutcomeUnknown, "sent-to-one-node"),
    ]
    for error in errors[2:]:
        assert_closed(error)


async def test_blocking_close_ends_a_write_that_waits_for_a_renewal(node):
    node.silent = True
    with _sync_client.Client(node.url, session=EXPIRED) as client:
        write = asyncio.gather(asyncio.to_thread(client.cancel, "b1"), return_exceptions=True)
        await wait_until(lambda: node.seen, "the renewal arrives")
    assert_closed(*await write)


def test_closed_blocking_client_refuses_calls_and_further_events(node):
    node.on("GET /api/v1/events", stream(text("1.0")))
    with _sync_client.Client(node.url) as client:
        events = client.events()
        next(events)
    for call in (events.__next__, client.spaces):
        with pytest.raises(RuntimeError) as raised:
            call()
        assert_closed(raised.value)


@pytest.mark.parametrize("is_ctrl_c", [False, True])
def test_blocking_close_survives_a_signal_while_it_waits(node, monkeypatch, is_ctrl_c):
    client = _sync_client.Client(node.url)
    join = client._thread.join

    def join_with_signal():
        monkeypatch.undo()
        join()
        if is_ctrl_c:
            raise KeyboardInterrupt
        client.close()  # As a signal handler would.

    def close_twice():
        with contextlib.suppress(KeyboardInterrupt):
            client.close()
        client.close()

    monkeypatch.setattr(client._thread, "join", join_with_signal)
    closing = threading.Thread(target=close_twice, daemon=True)
    closing.start()
    closing.join(10)
    assert not closing.is_alive()
    assert client._loop.is_closed()


def test_callback_that_uses_its_blocking_client_gets_an_error(node):
    node.on("POST /api/v1/auth/login", tokens("one"))
    client = _sync_client.Client(node.url, on_session=lambda _: client.me())
    with client, pytest.raises(DeskraftError, match="callback"):
        client.login("ada", "a pass phrase")


FORKING_PROGRAM = """
import asyncio, gc, os, signal, sys
from deskraft import AsyncClient, Client, DeskraftError

async def read():
    async with unused:
        print("child:", (await unused.space("hq")).id)

unused = AsyncClient(sys.argv[1])
client = Client(sys.argv[1], deadline_seconds=2.5)  # No second attempt fits.
client.cluster()  # Unlike other calls, this starts no discovery, whose task would keep the client alive.
if os.fork() == 0:
    signal.alarm(30)
    try:
        client.space("hq")
    except DeskraftError as error:
        print("child:", error)
    client.close()
    del client
    gc.collect()
    asyncio.run(read())
    sys.exit()
os.wait()
with client:
    print("parent:", client.space("hq").id)
"""


@pytest.mark.system
def test_forked_child_gets_an_error_and_leaves_the_parents_connections_alone(node):
    node.on("GET /api/v1/spaces/hq", ok(SPACE))
    # Newer Pythons warn of a fork in a process with threads.
    command = [sys.executable, "-W", "ignore::DeprecationWarning", "-c", FORKING_PROGRAM, node.url]
    result = subprocess.run(command, capture_output=True, text=True, check=False, timeout=60)
    assert result.stderr == ""
    assert result.stdout.splitlines() == [
        "child: a Client does not survive a fork: create a new one in this process",
        "child: hq",
        "parent: hq",
    ]
