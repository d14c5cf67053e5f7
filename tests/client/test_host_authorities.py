"""The program trusts the host's certificate authorities, whichever list its Python was built to read."""

import asyncio
import ssl
import sys
from pathlib import Path

import pytest
import trustme
from aiohttp import web
from aiohttp.test_utils import TestServer

pytestmark = pytest.mark.system

# It needs a new process, because aiohttp loads the authorities when it is imported.
PROGRAM = """
from deskraft.console import main
from deskraft import operating_system
operating_system.HOST_CA_FILES = ("missing.crt", "host/bundle.crt")
main()
"""


@pytest.mark.parametrize(
    ("variables", "is_trusted"),
    [({}, True), ({"SSL_CERT_FILE": "other.pem"}, False), ({"SSL_CERT_DIR": "."}, False)],
    ids=["default", "own-file", "own-folder"],
)
async def test_authority_of_the_host_is_trusted_unless_a_variable_names_others(
    variables: dict[str, str], is_trusted: bool, tmp_path: Path
) -> None:
    company, tls = trustme.CA(), ssl.SSLContext(ssl.PROTOCOL_TLS_SERVER)
    company.issue_cert("127.0.0.1").configure_cert(tls)
    (tmp_path / "host").mkdir()
    company.cert_pem.write_to_path(tmp_path / "host/bundle.crt")
    trustme.CA().cert_pem.write_to_path(tmp_path / "other.pem")

    async def no_spaces(_: web.Request) -> web.Response:
        return web.json_response({"items": [], "next": None})

    app = web.Application()
    app.router.add_get("/api/v1/spaces", no_spaces)
    server = TestServer(app)
    await server.start_server(ssl=tls)
    async with server:
        command = await asyncio.create_subprocess_exec(
            *(sys.executable, "-c", PROGRAM, "space", "list", "--server", f"https://127.0.0.1:{server.port}"),
            cwd=tmp_path,
            env={"HOME": str(tmp_path), **variables},
            stdout=asyncio.subprocess.DEVNULL,
            stderr=asyncio.subprocess.PIPE,
        )
        _, errors = await command.communicate()
    assert (command.returncode == 0, b"SSL_CERT_FILE" not in errors) == (is_trusted, is_trusted), errors
