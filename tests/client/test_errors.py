"""The client's exceptions say truly whether a write may have been applied, and can cross processes."""

import asyncio
import json
import pickle

import pytest
from aiohttp import web

from deskraft.client import _transport, errors
from deskraft.client._async_client import Client
from deskraft.client._running_calls import UnusableClientError
from deskraft.client.errors import DeskraftError, NoNodeAnswers, OutcomeUnknown
from deskraft.client.models import Problem, Session
from tests.client.fake import fake_node, problem

REASONS = {"http://127.0.0.1:8001": "no leader"}
REFUSED = errors.Refused(Problem(type="urn:deskraft:problem:seat-taken", title="Taken", status=409), 2.0)
SAMPLES = {
    DeskraftError: DeskraftError("a message"),
    errors.Refused: REFUSED,
    errors.Unauthenticated: errors.Unauthenticated(Problem(title="not logged in", status=401)),
    NoNodeAnswers: NoNodeAnswers(REASONS, "a summary", advice="Wait."),
    OutcomeUnknown: OutcomeUnknown(REASONS, "key", REFUSED, advice="Wait."),
    errors.BadAnswer: errors.BadAnswer("not a node"),
    UnusableClientError: UnusableClientError(),
}
KINDS = [kind for kind in vars(errors).values() if isinstance(kind, type) and issubclass(kind, Exception)]


@pytest.fixture
def one_round(monkeypatch):
    """Leave no time for a second round of attempts."""
    monkeypatch.setattr(_transport, "FIRST_PAUSE_SECONDS", 60)


@pytest.mark.parametrize("kind", [*KINDS, UnusableClientError])
def test_exception_survives_pickling(kind):
    error = SAMPLES[kind]
    copy = pickle.loads(pickle.dumps(error))
    assert (type(copy), str(copy), repr(vars(copy))) == (kind, str(error), repr(vars(error)))


@pytest.mark.parametrize("kind", [*KINDS, UnusableClientError])
def test_exception_rebuilt_from_its_message_is_a_deskraft_error_without_missing_attributes(kind):
    """Celery's JSON results store the class and `args`."""
    error = SAMPLES[kind]
    rebuilt = kind(*json.loads(json.dumps(error.args)))
    assert (type(rebuilt), str(rebuilt)) == (DeskraftError if vars(error) else kind, str(error))


def test_programs_subclasses_keep_their_constructors():
    class SeatGone(errors.Refused):
        def __init__(self, seat):
            super().__init__(Problem(title=f"{seat} is gone"))

    class OfflineError(NoNodeAnswers, ConnectionError):
        pass

    gone = SeatGone("A1")
    assert (type(gone), gone.problem.title) == (SeatGone, "A1 is gone")
    offline = OfflineError({}, "offline", advice="Wait.")
    assert (type(offline), str(offline), offline.errno) == (OfflineError, "offline. Wait.", None)
    with pytest.raises(TypeError, match="key"):
        OutcomeUnknown(REASONS)


@pytest.mark.usefixtures("one_round")
@pytest.mark.parametrize("method", ["POST", "PUT", "PATCH", "DELETE"])
async def test_write_to_a_node_that_dies_before_its_response_has_an_unknown_outcome(method):
    async def die(reader, writer):
        await reader.readuntil(b"\r\n\r\n")
        server.close()
        writer.close()

    server = await asyncio.start_server(die, "127.0.0.1", 0)
    async with server, Client(f"127.0.0.1:{server.sockets[0].getsockname()[1]}", token="token") as client:
        with pytest.raises(OutcomeUnknown):
            await client.send_no_content(method, "/thing", None)


@pytest.mark.usefixtures("one_round")
@pytest.mark.parametrize("status", [500, 501, 502, 503, 504, 520, 524, 599])
async def test_every_5xx_of_a_gateway_but_503_leaves_a_write_in_doubt(status):
    async with fake_node() as node, Client(node.url, token="token") as client:
        node.on("POST /thing", lambda: web.Response(status=status, text="a gateway's page"))
        with pytest.raises(NoNodeAnswers, match=f"status {status}") as raised:
            await client.send_no_content("POST", "/thing", None)
    assert raised.type is (NoNodeAnswers if status == 503 else OutcomeUnknown)


@pytest.mark.parametrize("status", [502, 520, 524])
async def test_failure_of_a_gateway_leaves_a_reload_in_doubt(status):
    async with fake_node() as node, Client(node.url, token="token") as client:
        node.on("POST /api/v1/cluster/reload", lambda: web.Response(status=status, text="a gateway's page"))
        with pytest.raises(OutcomeUnknown, match="key-of-the-reload"):
            await client.reload(node.url, key="key-of-the-reload")


@pytest.mark.usefixtures("one_round")
async def test_write_whose_renewal_has_an_unknown_outcome_reports_its_own_key():
    expired = Session("ada", "access", 0.0, "refresh", "key-of-the-renewal")
    async with fake_node() as node, Client(node.url, session=expired) as client:
        node.on("POST /api/v1/auth/refresh", problem(503, "outcome-unknown"))
        with pytest.raises(OutcomeUnknown) as raised:
            await client.cancel("b1", key="key-of-the-write")
    assert raised.value.key == "key-of-the-write"
