"""The program trusts the host's certificate authorities, whichever list its Python was built to read."""

import asyncio
import os
import ssl
import sys
from hashlib import sha1
from pathlib import Path

import pytest
import trustme
from aiohttp import web
from aiohttp.test_utils import TestServer
from cryptography import x509

from deskraft import operating_system

# It needs a new process, because aiohttp loads the authorities when it is imported.
PROGRAM = """
import ssl
from deskraft.console import main
from deskraft import operating_system
operating_system.HOST_CA_FILES = ("missing.crt", "host/bundle.crt")
paths = ssl.get_default_verify_paths()._replace(openssl_capath="missing")
ssl.get_default_verify_paths = lambda: paths
main()
"""


def hashed_name(authority: trustme.CA) -> str:
    """Return the file name under which OpenSSL looks for the authority: a hash of its subject in lower case."""
    subject = x509.load_pem_x509_certificate(authority.cert_pem.bytes()).subject
    lowered = (x509.Name([x509.NameAttribute(part.oid, part.value.lower())]) for part in subject)
    digest = sha1(b"".join(name.public_bytes()[2:] for name in lowered), usedforsecurity=False).digest()
    return f"{int.from_bytes(digest[:4], 'little'):08x}.0"


@pytest.mark.system
@pytest.mark.parametrize(
    ("variables", "is_trusted"),
    [
        ({}, True),
        ({"SSL_CERT_FILE": "other.pem"}, True),
        ({"SSL_CERT_FILE": "other.pem", "SSL_CERT_DIR": "/dev/null"}, False),
        ({"SSL_CERT_FILE": "host/bundle.crt", "SSL_CERT_DIR": "/dev/null"}, True),
        ({"SSL_CERT_DIR": "."}, False),
    ],
    ids=["default", "added-file", "other-file-alone", "right-file-alone", "own-folder"],
)
async def test_authority_of_the_host_is_trusted_unless_a_folder_replaces_it(
    variables: dict[str, str], is_trusted: bool, tmp_path: Path
) -> None:
    company, tls = trustme.CA(), ssl.SSLContext(ssl.PROTOCOL_TLS_SERVER)
    company.issue_cert("127.0.0.1").configure_cert(tls)
    (tmp_path / "host").mkdir()
    company.cert_pem.write_to_path(tmp_path / "host/bundle.crt")
    company.cert_pem.write_to_path(tmp_path / "host" / hashed_name(company))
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


@pytest.mark.parametrize(
    ("files", "folder"),
    [
        (["host/0a1b2c3d.0"], "host"),
        (["host/directory-hash/0a1b2c3d.0"], "host/directory-hash"),
        (["host/certs/0a1b2c3d.0"], "host/certs"),
        (["host/certs/server.pem"], None),
        (["host/0a1b2c3d.0", "python/0a1b2c3d.0"], None),
    ],
    ids=["debian", "fedora", "suse", "no-hashed-folder", "python-has-its-own"],
)
def test_added_file_keeps_the_hosts_hashed_folder_if_python_has_none(files, folder, tmp_path, monkeypatch):
    for name in "host/bundle.crt", "python/.keep", *files:
        (tmp_path / name).parent.mkdir(parents=True, exist_ok=True)
        (tmp_path / name).touch()
    paths = ssl.get_default_verify_paths()._replace(openssl_capath=str(tmp_path / "python"))
    monkeypatch.setattr(ssl, "get_default_verify_paths", lambda: paths)
    monkeypatch.setattr(operating_system, "HOST_CA_FILES", (str(tmp_path / "host/bundle.crt"),))
    variables = {"SSL_CERT_FILE": "private.pem"}
    with monkeypatch.context() as patch:
        patch.setattr(os, "environ", variables)
        operating_system.trust_host_authorities()
    assert variables.pop("SSL_CERT_DIR", None) == (folder and str(tmp_path / folder))
    assert variables == {"SSL_CERT_FILE": "private.pem"}
