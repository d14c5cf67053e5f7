"""Tests that current nodes, started from the data folders or backup of release a7b097a, return that release's recorded responses."""

import asyncio
import json
import os
import shutil
import urllib.error
import urllib.request
from datetime import UTC, datetime
from typing import Any, NamedTuple

from aiohttp import web
from standardwebhooks import Webhook

from deskraft.statemachine.versions import VERSION
from scripts.tools.cluster.clocks import Clock
from scripts.tools.cluster.cluster import ended, patched
from scripts.tools.release.cluster_fixture import differences, started
from tests.migration.recorded import ANSWERS, API_PORTS, BACKUP, HOST, WEBHOOK_PORT, deskraft, migrate, unpack

UNCOMMITTED = ANSWERS["uncommitted"]
_direct = urllib.request.build_opener(urllib.request.ProxyHandler({}))


class Answer(NamedTuple):
    """An HTTP response. `body` is the parsed JSON, or raw bytes for other media types."""

    status: int
    body: Any


def request(url: str, method: str = "GET", body: object = None, token: str = "", key: str = "") -> Answer:
    """Send one HTTP request without retries. Raise OSError if the server is unreachable."""
    headers = {"Authorization": f"Bearer {token}"} if token else {}
    headers |= {"Idempotency-Key": key} if key else {}
    headers |= {} if body is None else {"Content-Type": "application/json"}
    data = None if body is None else json.dumps(body).encode()
    try:
        response = _direct.open(urllib.request.Request(url, data, headers, method=method), timeout=20)
    except urllib.error.HTTPError as error:
        response = error
    with response:
        content = response.read()
        is_json = "json" in response.headers.get("Content-Type", "")
        return Answer(response.status, json.loads(content) if is_json else content)


def place(seat: str, day: int, hour: int) -> dict[str, Any]:
    """Return the request body for a booking in the space `hq` on the given day of March 2031."""
    return {"space_id": "hq", "seat_id": seat, "starts_at": f"2031-03-{day:02d}T{hour:02d}:00:00+03:00"}


def stopped_clock(home):
    # The test cluster reads the secret from this path.
    (home / "secret").symlink_to(home / "data" / "secret")
    clock = Clock(home)
    clock.jump_to(datetime.fromisoformat(ANSWERS["stopped_at"]))
    return clock


async def call(path, body=None, token="", key="", method="", node="n3"):
    url = f"http://{HOST}:{API_PORTS[node]}{path}"
    return await asyncio.to_thread(
        request, url, method or ("GET" if body is None else "POST"), body, token, key
    )


async def log_in(login, password=""):
    return await call(
        "/api/v1/auth/login", {"login": login, "password": password or ANSWERS["passwords"][login]}
    )


async def refresh(user):
    return await call("/api/v1/auth/refresh", {"refresh_token": ANSWERS["tokens"][user]["refresh_token"]})


async def changed(tokens):
    found = []
    for read in ANSWERS["reads"]:
        before, path = read["body"], read["path"]
        now = (await call(path, token=tokens.get(read["user"], ""))).body
        if path == "/history":
            now["items"] = [
                each for each in now["items"] if each["starts_at"] != UNCOMMITTED["body"]["starts_at"]
            ]
        elif path == "/api/v1/admin/audit":  # The audit log lists the newest entries first.
            now["items"] = now["items"][-len(before["items"]) :]
        elif path.startswith("/api/v1/events"):  # The event feed lists the oldest events first.
            before, now = before["items"], now["items"][: len(before["items"])]
        found += differences(before, now, f"{read['user']} {path}")
    return found


async def serve(port, handler):
    app = web.Application()
    app.router.add_route("*", "/{path:.*}", handler)
    runner = web.AppRunner(app)
    await runner.setup()
    await web.TCPSite(runner, HOST, port).start()
    return runner


async def test_migrated_folders_keep_all_data(tmp_path):
    unpack(tmp_path)
    await asyncio.to_thread(migrate, "--config", tmp_path / "cluster.yml")
    deliveries = asyncio.Queue()

    async def receive(delivery):
        deliveries.put_nowait((dict(delivery.headers), await delivery.text()))
        return web.Response()

    async with started(tmp_path, stopped_clock(tmp_path)) as cluster:
        await cluster.wait_for_version(VERSION)
        # The sessions of the administrator and Ada are older than the current session limits allow.
        users = {read["user"] for read in ANSWERS["reads"]} & ANSWERS["tokens"].keys()
        tokens = {user: (await refresh(user)).body["access_token"] for user in sorted(users)}
        assert not await changed(tokens)

        # That release fingerprinted requests in another form, so a retry is refused, and never applied twice.
        history = (await call("/history", token=tokens["ada"])).body["items"]
        for sent in (*ANSWERS["keyed"], UNCOMMITTED | {"user": "ada"}):
            answer = await call(sent["path"], sent["body"], tokens[sent["user"]], sent["key"])
            if answer.status != 422:
                assert list(differences(sent["answer"], list(answer), sent["key"])) == []
            else:
                assert answer.body["type"].endswith("key-reused")
        assert (await call("/history", token=tokens["ada"])).body["items"] == history

        assert b"BEGIN:VEVENT" in (await call(ANSWERS["calendar"])).body
        assert (await log_in("борис")).status == (await log_in("carol")).status == 200
        assert (await log_in("dave", ANSWERS["reset"]["one_time_password"])).status == 200
        assert [(await log_in(login)).status for login in ("dave", "eve", "fred")] == [401, 403, 401]

        # The migrated booking policy is enforced. A migrated waitlist entry still gets a freed seat after a weekly quota, which
        # the old release lacked, is set.
        too_long = await call("/api/v1/bookings", place("A1", 25, 10) | {"slots": 5}, tokens["ada"])
        assert too_long.body["type"].endswith("too-long")
        quota = {"policy": {"weekly_minutes": 2400}}
        assert (await call("/api/v1/admin/spaces/hq", quota, tokens["admin"], method="PATCH")).status == 200
        assert (
            await call("/cancel", {"booking_id": ANSWERS["awaited_booking"]}, tokens["ada"])
        ).status == 200
        (waiting,) = (await call("/api/v1/waitlist", token=tokens["борис"])).body["items"]
        assert waiting["status"] == "promoted"

        # The paused webhook resumes from its cursor and signs with the secret from before the migration.
        receiver = await serve(WEBHOOK_PORT, receive)
        try:
            await call(f"/api/v1/admin/sinks/{ANSWERS['webhook']['id']}/resume", {}, tokens["admin"])
            async with asyncio.timeout(60):
                while ANSWERS["awaited_booking"] not in (delivery := await deliveries.get())[1]:
                    pass
        finally:
            await receiver.cleanup()
        headers = {name.lower(): value for name, value in delivery[0].items()}
        sent_at = datetime.fromtimestamp(int(headers["webhook-timestamp"]), UTC)
        signature = Webhook(ANSWERS["webhook"]["secret"]).sign(headers["webhook-id"], sent_at, delivery[1])
        assert signature in headers["webhook-signature"].split()
        await cluster.wait_until_equal()
        cluster.assert_no_traceback()


async def test_old_backup_restores_all_data(tmp_path):
    data = unpack(tmp_path)
    for name in API_PORTS:
        shutil.rmtree(data / name)
    deskraft("cluster", "restore", BACKUP, "--config", tmp_path / "cluster.yml", "--keep-access")
    async with started(tmp_path, stopped_clock(tmp_path)) as cluster:
        # Every restore invalidates existing sessions.
        assert (await refresh("ada")).status == 401
        tokens = {
            user: (await log_in(user)).body["access_token"] for user in ("admin", "ada", "борис", "carol")
        }
        assert not [each for each in await changed(tokens) if "/sessions:" not in each]
        assert (await call(ANSWERS["calendar"])).status == 200
        cluster.assert_no_traceback()


async def test_migration_is_refused_while_old_remote_node_runs(tmp_path):
    data = unpack(tmp_path)

    async def status(_):
        return web.json_response(ANSWERS["status"])

    server = await serve(API_PORTS["n1"], status)
    try:
        refused = await asyncio.to_thread(deskraft, "migrate", "--config", tmp_path / "cluster.yml", status=1)
    finally:
        await server.cleanup()
    assert "the cluster is running (n1 at" in refused.stderr
    assert not list(data.glob("*/before-migration"))


async def test_node_and_demo_suggest_migrate_command_for_old_storage_format(tmp_path):
    secret = (unpack(tmp_path) / "secret").read_bytes()
    without_stdout = patched(
        f"import os; os.chdir({str(tmp_path)!r}); os.dup2(os.open(os.devnull, os.O_WRONLY), 1)"
    )
    for words in (["node", "--id", "n1"], ["demo"]):
        status, stderr = await ended([*without_stdout, *words], os.environ, 60)
        assert status == 1
        assert "deskraft migrate --config" in stderr
    assert (tmp_path / "data" / "secret").read_bytes() == secret
