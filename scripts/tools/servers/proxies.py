"""Runs the configurations in `deploy/proxy` on loopback, each with its real proxy server."""

import asyncio
import re
import socket
import subprocess
from collections.abc import AsyncIterator
from contextlib import asynccontextmanager
from pathlib import Path

import aiohttp
from aiohttp.abc import AbstractResolver, ResolveResult

from deskraft.node.config.authority import Authority
from deskraft.node.transport.certificates import trusting
from scripts.tools.cluster.cluster import (
    ROOT,
    die_with_parent,
)
from scripts.tools.system_programs import path_of

NAME = "desks.example.org"
BROWSER = "127.0.0.2"  # The client's source address: a loopback address that differs from the proxy's.
FILES = {"nginx": "nginx.conf", "caddy": "Caddyfile", "haproxy": "haproxy.cfg", "traefik": "traefik.yml"}
START_SECONDS = 60.0


class OneHost(AbstractResolver):
    """A DNS resolver that maps every host name to 127.0.0.1."""

    async def resolve(
        self, host: str, port: int = 0, family: socket.AddressFamily = socket.AF_INET
    ) -> list[ResolveResult]:
        return [ResolveResult(hostname=host, host="127.0.0.1", port=port, family=family, proto=0, flags=0)]

    async def close(self) -> None:
        """Do nothing, because this resolver holds no resources."""


def configuration(name: str, port: int, folder: Path, apis: list[str]) -> str:
    """Return the shipped proxy configuration, adapted to this run's addresses, paths and user account."""
    text = (ROOT / "deploy/proxy" / FILES[name]).read_text(encoding="utf-8")
    own = {
        "listen 443": f"listen 127.0.0.1:{port}",
        "bind :443": f"bind 127.0.0.1:{port}",
        ":443 {": f":{port} {{\nbind 127.0.0.1",
        "user haproxy": "maxconn 100",
        "group haproxy": "",
        "/etc/ssl/deskraft": str(folder / "certs"),
    } | {f"10.0.0.{number}:8001": api for number, api in enumerate(apis, start=1)}
    if name == "caddy" and _caddy_version() < (2, 8):
        own["tls_trust_pool file"] = "tls_trusted_ca_certs"  # As the file's comment instructs.
    for theirs, ours in own.items():
        text = text.replace(theirs, ours)
    assert "10.0.0." not in text, "a sample address is left"
    return text


def _caddy_version() -> tuple[int, ...]:
    text = subprocess.run(["caddy", "version"], capture_output=True, text=True, check=True).stdout
    return tuple(map(int, re.findall(r"\d+", text)[:2]))


def started(name: str, text: str, port: int, folder: Path) -> subprocess.Popen[bytes]:
    """Start the proxy with the configuration `text`, and return its process."""
    file = folder / FILES[name]
    if name == "nginx":
        kinds = ("client_body", "proxy", "fastcgi", "uwsgi", "scgi")
        places = "".join(f"{kind}_temp_path {folder}/{kind};" for kind in kinds)
        text = f"daemon off; master_process off; pid {folder}/pid; events {{}} http {{ access_log off; {places}\n{text} }}"
    elif name == "caddy":
        text = "{\nadmin off\nauto_https disable_redirects\n}\n" + text
    file.write_text(text, encoding="utf-8")
    options = {
        "nginx": ["-e", "stderr", "-p", str(folder), "-c", str(file)],
        "caddy": ["run", "--config", str(file), "--adapter", "caddyfile"],
        "haproxy": ["-db", "-f", str(file)],
        "traefik": [
            f"--entrypoints.websecure.address=127.0.0.1:{port}",
            f"--providers.file.filename={file}",
            "--global.checknewversion=false",
        ],
    }
    return subprocess.Popen(
        [path_of(name) or name, *options[name]], env={"HOME": str(folder)}, preexec_fn=die_with_parent
    )


def certificates(folder: Path) -> dict[str, object]:
    """Issue TLS certificates for the nodes and the proxy, and return the nodes' `tls` setting."""
    authority = Authority.create(folder / "certs", "proxy")
    authority.issue("node", [NAME, "127.0.0.1"], 30)
    authority.issue("site", [NAME], 30).cert_file.rename(folder / "certs/site.crt")
    return {"tls": {"cert_file": "certs/node.pem", "key_file": "certs/node.key", "mode": "accept"}}


@asynccontextmanager
async def proxy(name: str, text: str, port: int, folder: Path) -> AsyncIterator[aiohttp.ClientSession]:
    """Run the proxy and yield a client session that resolves desks.example.org to it."""
    process = started(name, text, port, folder)
    connector = aiohttp.TCPConnector(
        ssl=trusting(folder / "certs/ca.pem"), resolver=OneHost(), local_addr=(BROWSER, 0)
    )
    try:
        async with aiohttp.ClientSession(f"https://{NAME}:{port}", connector=connector) as session:

            async def listens() -> bool:
                assert process.poll() is None, f"{name} has ended"
                try:
                    async with session.get("/readyz") as answer:
                        return answer.status == 200
                except aiohttp.ClientConnectorError:
                    return False

            async with asyncio.timeout(START_SECONDS):
                while not await listens():  # noqa: ASYNC110 - The proxy is another process.
                    await asyncio.sleep(0.05)
            yield session
    finally:
        process.kill()
        process.wait()
