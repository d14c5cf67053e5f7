"""Tests of the configurations in `deploy/proxy`, each with its real proxy server in front of real nodes."""

import asyncio
import re
import ssl
from io import BytesIO
from pathlib import Path
from typing import Any

import aiohttp
import pytest
import yaml
from aiohttp import web

from deskraft.api.app import API_ROUTES
from scripts.tools.cluster.cluster import (
    ADMIN_LOGIN,
    ADMIN_PASSWORD,
    ROOT,
    ProcessCluster,
    running_cluster,
)
from scripts.tools.ports import free_ports
from scripts.tools.servers.proxies import (
    BROWSER,
    FILES,
    NAME,
    certificates,
    configuration,
    proxy,
)
from tests.integration.support.proxies import PATIENCE_SECONDS, SLOW_SECONDS, installed, status_of

PROXIES = [
    "nginx",
    *(pytest.param(name, marks=pytest.mark.nightly) for name in ("caddy", "haproxy", "traefik")),
]
ACCOUNT = {"login": "ada", "password": "a long pass phrase"}
FORGED = {"Forwarded": "for=192.0.2.1", "X-Forwarded-For": "192.0.2.2"}


def apis_of(cluster: ProcessCluster) -> list[str]:
    return [node.api for node in cluster]


async def request(
    people: aiohttp.ClientSession, path: str, headers: dict[str, str], body: Any = None
) -> aiohttp.ClientResponse:
    """Send a GET, or a POST if `body` is given. Retry on 502, 503 and 504 with the same idempotency key, as clients do."""
    method, key = ("POST", {"Idempotency-Key": path.replace("/", "-")}) if body else ("GET", {})
    async with asyncio.timeout(PATIENCE_SECONDS):
        while True:
            answer = await people.request(method, path, json=body, headers=headers | key)
            if answer.status not in (502, 503, 504):
                return answer
            answer.close()
            await asyncio.sleep(0.1)


@pytest.mark.parametrize("name", FILES)
def test_slow_routes_have_the_long_timeout(name: str) -> None:
    text = (ROOT / "deploy/proxy" / FILES[name]).read_text(encoding="utf-8")
    (pattern,) = re.findall(r"/api/v1/\([^\s`]+", text)
    for route in API_ROUTES:
        if route.outside_seconds or route.max_body_bytes > 1 << 20:
            assert re.search(pattern, route.path), route.path
    for path in ("/history", "/api/v1/bookings", "/api/v1/auth/login", "/api/v1/admin/users"):
        assert not re.search(pattern, path)


@pytest.mark.parametrize("name", PROXIES)
async def test_proxy_answers_while_node_hangs(tmp_path: Path, name: str) -> None:
    """A quiet stream outlives the short timeout. Reads get past a frozen node, and later writes are not sent to it."""
    installed(name)
    (port,) = free_ports(1)
    settings = {"public_url": f"https://{NAME}:{port}", **certificates(tmp_path)}
    async with (
        running_cluster(tmp_path, extra=settings) as cluster,
        proxy(name, configuration(name, port, tmp_path, apis_of(cluster)), port, tmp_path) as people,
    ):

        async def statuses(method: str, path: str, count: int) -> set[int]:
            return set(await asyncio.gather(*(status_of(people, method, path) for _ in range(count))))

        async with await request(people, "/api/v1/events", {}) as stream:
            with pytest.raises(TimeoutError):
                await asyncio.wait_for(stream.read(), SLOW_SECONDS)

        leader = await cluster.wait_for_leader()
        hung = next(node for node in cluster if node is not leader)
        await statuses("GET", "/api/v1/spaces", 3)
        hung.pause()
        try:
            # Some reads meet the frozen node on an open connection, and some in the TLS handshake.
            assert await statuses("GET", "/api/v1/spaces", 9) == {200}
            assert await statuses("POST", "/book", 6) == {401}
        finally:
            hung.resume()


@pytest.mark.parametrize(
    ("method", "path", "expected"),
    [
        ("GET", "/history", {403}),
        ("POST", "/book", {502, 504}),
        ("DELETE", "/api/v1/me", {502, 504}),
        ("POST", "/api/v1/admin/test-mail", {200}),
        ("GET", "/api/v1/auth/oidc/corp/callback", {200}),
    ],
)
@pytest.mark.parametrize("name", PROXIES)
async def test_late_write_is_not_reported_as_refused(
    tmp_path: Path, name: str, method: str, path: str, expected: set[int]
) -> None:
    """Stand-ins for the nodes accept the first copy of a request late, and refuse any other copy at once."""
    installed(name)
    (port,) = free_ports(1)
    certificates(tmp_path)
    copies: list[web.BaseRequest] = []

    async def respond(received: web.BaseRequest) -> web.Response:
        if received.path == path:
            copies.append(received)
            if len(copies) > 1:
                return web.Response(status=403)
            await asyncio.sleep(SLOW_SECONDS)
        return web.Response()

    tls = ssl.create_default_context(ssl.Purpose.CLIENT_AUTH)
    tls.load_cert_chain(tmp_path / "certs/node.pem", tmp_path / "certs/node.key")
    runner = web.ServerRunner(web.Server(respond), shutdown_timeout=0.1)
    await runner.setup()
    try:
        for _ in range(3):
            await web.TCPSite(runner, "127.0.0.1", 0, ssl_context=tls).start()
        apis = [f"{host}:{node_port}" for host, node_port in runner.addresses]
        async with proxy(name, configuration(name, port, tmp_path, apis), port, tmp_path) as people:
            assert await status_of(people, method, path) in expected
    finally:
        await runner.cleanup()


@pytest.mark.parametrize("name", PROXIES)
async def test_web_and_api_work_behind_proxy(tmp_path: Path, name: str) -> None:
    """Through the proxy, browser login, live events and large uploads work, and clients cannot forge their address.

    Requests are still served with one node down, and stale reads with two nodes down.
    """
    installed(name)
    (port,) = free_ports(1)
    origin = f"https://{NAME}:{port}"
    settings = {"public_url": origin, "trusted_proxies": ["127.0.0.1"], **certificates(tmp_path)}
    async with (
        running_cluster(tmp_path, extra=settings) as cluster,
        proxy(name, configuration(name, port, tmp_path, apis_of(cluster)), port, tmp_path) as people,
    ):
        async with await request(people, "/api/v1/auth/register", {}, ACCOUNT) as answer:
            assert answer.status == 201
            assert "max-age" in answer.headers["Strict-Transport-Security"]
        other_sites = "; ".join(f"site{number}={'v' * 3994}" for number in range(4))
        page = {"Origin": origin, "Deskraft-Page": "1", "Cookie": other_sites}
        async with await request(people, "/api/v1/auth/browser", page | FORGED, ACCOUNT) as answer:
            assert answer.status == 200
            assert all("; Secure" in each for each in answer.headers.getall("Set-Cookie"))
            token = {"Authorization": f"Bearer {(await answer.json())['access_token']}"}

        async def log_ins() -> list[str]:
            return [line for node in cluster for line in node.last_run() if "event=log-in " in line]

        await cluster.wait_until(log_ins, PATIENCE_SECONDS, "the log-in is not logged")
        logged = await log_ins()
        assert all(f" address={BROWSER} " in line for line in logged), logged
        async with await request(people, "/metrics", {}) as answer:
            assert answer.status == 401, "a proxy on the host of a node must not publish its metrics"

        async with await request(people, "/api/v1/events", token) as stream:
            assert stream.status == 200
            booking = {"seat": "A1", "date": "2030-12-02", "time": "10:00", "space": "hq"}
            async with await request(people, "/book", token, booking) as answer:
                assert answer.status == 201
                booked = (await answer.json())["id"]
            async with asyncio.timeout(PATIENCE_SECONDS):
                while booked.encode() not in (line := await stream.content.readline()):
                    assert line, "the stream has ended"

        await check_uploads(people)

        if name != "nginx":
            await cluster.wait_until(lambda: polled(cluster), PATIENCE_SECONDS, "/readyz is not polled")
        cluster["n1"].kill()

        async def served() -> bool:
            statuses = set()
            for _ in range(9):  # With round-robin, three of nine requests would go to the dead node.
                async with people.get("/api/v1/spaces") as answer:
                    statuses.add(answer.status)
            return statuses == {200}

        await cluster.wait_until(served, PATIENCE_SECONDS, "requests still go to the dead node")

        cluster["n2"].kill()

        async def stays_read_only() -> bool:
            """Return whether read-only service lasts longer than a health check interval and than nginx's failure timeout."""
            for _ in range(12):
                if not await is_read_only(people):
                    return False
                await asyncio.sleep(0.5)
            return True

        await cluster.wait_until(stays_read_only, PATIENCE_SECONDS, "the survivor is not used")
        async with people.post("/book", json=booking, headers=token) as answer:
            assert (answer.status, answer.content_type) == (503, "application/problem+json")


async def check_uploads(people: aiohttp.ClientSession) -> None:
    """Check that the proxy forwards bodies of the maximum size. A 422 for the unknown field shows that the node got the body."""
    admin = {"login": ADMIN_LOGIN, "password": ADMIN_PASSWORD}
    async with await request(people, "/api/v1/auth/login", {}, admin) as answer:
        headers = {"Authorization": f"Bearer {(await answer.json())['access_token']}"}
    headers["Content-Type"] = "application/json"
    largest = max(API_ROUTES, key=lambda route: route.max_body_bytes)
    imports = next(route for route in API_ROUTES if route.path == "/api/v1/admin/import")
    for route in (imports, largest):
        body = BytesIO(b'{"x":"%s"}' % (b"x" * (route.max_body_bytes - len('{"x":""}'))))
        path = route.path.replace("{space_id}", "hq")
        async with people.request(route.method, path, data=body, headers=headers) as answer:
            assert (answer.status, answer.content_type) == (422, "application/problem+json"), path


async def is_read_only(people: aiohttp.ClientSession) -> bool:
    """Return whether the proxy serves what the web app needs without a quorum: its HTML, the node's own 503, and stale reads."""
    expected = {
        "/readyz": (503, "application/problem+json"),
        "/": (200, "text/html"),
        "/api/v1/spaces?consistency=stale": (200, "application/json"),
    }
    for path, response in expected.items():
        async with people.get(path) as answer:
            if (answer.status, answer.content_type) != response:
                return False
    return True


async def test_kubernetes_pod_without_majority_is_not_ready_but_serves_page(tmp_path: Path) -> None:
    """Only liveness passes without a quorum, so neither a drain nor a rollout counts the pod. A second Service still lists it."""
    *others, stateful = yaml.safe_load_all(
        (ROOT / "deploy/kubernetes/deskraft.yml").read_text(encoding="utf-8")
    )
    (container,) = stateful["spec"]["template"]["spec"]["containers"]
    services = {each["metadata"]["name"]: each["spec"] for each in others if each["kind"] == "Service"}
    assert "publishNotReadyAddresses" not in services["deskraft"]
    assert services["deskraft-read-only"] == services["deskraft"] | {"publishNotReadyAddresses": True}
    async with running_cluster(tmp_path) as cluster:

        async def passes(probe: str) -> bool:
            get = container[probe]["httpGet"]
            headers = {header["name"]: header["value"] for header in get.get("httpHeaders", ())}
            async with cluster.session.get(cluster["n3"].url + get["path"], headers=headers) as answer:
                return answer.status == 200

        async def lacks_majority() -> bool:
            return not await passes("startupProbe")

        await cluster.wait_until(lambda: passes("startupProbe"), PATIENCE_SECONDS, "it does not start")
        await cluster.wait_until(lambda: passes("readinessProbe"), PATIENCE_SECONDS, "it is not ready")
        cluster["n1"].kill()
        cluster["n2"].kill()
        await cluster.wait_until(lacks_majority, PATIENCE_SECONDS, "it is ready without a majority")
        assert not await passes("readinessProbe") and await passes("livenessProbe")
        async with aiohttp.ClientSession(cluster["n3"].url) as people:
            assert await is_read_only(people)


async def polled(cluster: ProcessCluster) -> bool:
    """Return whether n1 receives a `/readyz` request within the next second."""

    async def counts() -> list[str]:
        async with cluster.session.get(f"{cluster['n1'].url}/metrics") as answer:
            return re.findall(
                r'^deskraft_http_requests_total.*"/readyz".*', await answer.text(), re.MULTILINE
            )

    before = await counts()
    await asyncio.sleep(1)
    return await counts() != before


async def test_login_error_explains_missing_host_header_from_proxy(tmp_path: Path) -> None:
    """Behind nginx with default headers, the web app loads, and the login error says that the proxy must forward `Host`."""
    installed("nginx")
    (port,) = free_ports(1)
    async with running_cluster(tmp_path, extra=certificates(tmp_path)) as cluster:
        text = re.sub(r"proxy_set_header .*", "", configuration("nginx", port, tmp_path, apis_of(cluster)))
        async with proxy("nginx", text, port, tmp_path) as people:
            async with await request(people, "/", {}) as answer:
                assert answer.status == 200
            page = {"Origin": f"https://{NAME}:{port}", "Deskraft-Page": "1"}
            async with await request(people, "/api/v1/auth/browser", page, ACCOUNT) as answer:
                problem = await answer.json()
    assert (problem["status"], problem["type"]) == (403, "urn:deskraft:problem:foreign-page")
    assert "A proxy has to pass on `Host`" in problem["detail"]
