"""A server that closes while it accepts a connection leaks no socket into a later test (`tests/accept_race.py`)."""

import asyncio
import gc
import socket
import warnings

import pytest
from aiohttp import web
from aiohttp.test_utils import TestServer


@pytest.mark.parametrize("iterations", range(6))
async def test_server_closed_at_any_step_of_an_accept_leaks_no_socket(iterations: int) -> None:
    server = TestServer(web.Application(), host="127.0.0.1")
    await server.start_server()
    with warnings.catch_warnings(record=True) as caught:
        warnings.simplefilter("always", ResourceWarning)
        with socket.create_connection(("127.0.0.1", server.port)):
            for _ in range(iterations):
                await asyncio.sleep(0)
        await server.close()
        await asyncio.sleep(0.01)
        gc.collect()
    assert [str(warning.message) for warning in caught] == []
