"""Backward compatibility with the Python client names and `--json` keys of earlier releases."""

import asyncio
import importlib
import json
import pickle
import pkgutil
import warnings
from datetime import UTC, datetime
from unittest.mock import AsyncMock

import msgspec
import pytest
from click.testing import CliRunner

from deskraft import AsyncClient, Refused
from deskraft.client import models
from deskraft.console import main
from tests.api.conftest import PASSWORD

with warnings.catch_warnings(action="ignore", category=DeprecationWarning):
    from deskraft.compat import client as package
    from deskraft.compat.client import aio, answers, places, sync, webhooks


@pytest.fixture
def url(node, monkeypatch):
    monkeypatch.setattr("deskraft.client._node_selection.NodeSelection.learn", lambda *_, **__: None)
    return str(node.client.make_url(""))


def test_compat_modules_define_all_exported_names():
    for found in pkgutil.iter_modules(package.__path__, f"{package.__name__}."):
        module = importlib.import_module(found.name)
        assert all(hasattr(module, name) for name in getattr(module, "__all__", ()))


def test_compat_constructors_return_current_model_types():
    at = datetime(2030, 12, 2, tzinfo=UTC)
    booking = answers.Booking("b", "hq", "A1", "ada", at, at, "confirmed", created_at=at)
    assert (type(booking), booking.user_id, booking.status) == (models.Booking, "ada", "confirmed")
    assert isinstance(booking, answers.Booking) and not isinstance(booking, answers.Space)
    assert msgspec.json.decode(msgspec.json.encode(booking), type=answers.Booking).seat_id == "A1"
    assert places.Outage(at, at) == models.Outage(at, at, None)
    assert answers.Space("hq", "HQ", "UTC", "08:00", "22:00", 60, []).policy == places.Policy()
    with pytest.raises(TypeError):
        answers.Booking("b")


async def test_deprecated_client_methods_still_work(node, url):
    await node.register("alice")
    async with AsyncClient(url) as client:
        await client.login("alice", PASSWORD)
        of_space, own = await client.open_calendar("hq"), await client.open_calendar()
        assert await client.calendar() == own
        await client.close_calendar()
        with pytest.raises(Refused) as refused:
            await client.calendar()
        assert (refused.value.status, refused.value.code) == (404, "not-found")
        assert await client.calendars() == [of_space]
        await client.tell("DELETE", f"/api/v1/me/calendars/{of_space.id}", None)
        assert await client.calendars() == []
        hours = (await client.space("hq")).hours
        assert hours["mon"] == dict(hours)["mon"] == hours.get("mon") == models.Hours("08:00", "22:00")
        assert "sun" in hours and "keys" not in hours and len(hours.items()) == 7


async def test_compat_client_returns_lists_instead_of_tuples(node, url, monkeypatch):
    # Stub the check of the webhook's address; this test delivers no webhook.
    monkeypatch.setattr("deskraft.api.delivery.sinks.webhook_tools.refuse_entry", AsyncMock())
    admin = await node.admin()
    await node.patch("/api/v1/admin/spaces/hq/seats/A1", {"attributes": ["monitor"]}, admin)
    hook = await node.post(
        "/api/v1/admin/webhooks", {"url": "https://127.0.0.1:9/", "space_ids": ["hq"]}, admin
    )
    assert hook.status == 201

    def blocking():
        with sync.Client(url, token=admin) as client:
            return (
                next(space for space in client.spaces() if space.id == "hq"),
                client.premises.space("hq").space,
                client.webhooks.all()[0],
            )

    async with aio.Client(url, token=admin) as client:
        results = (
            await client.space("hq"),
            (await client.premises.space("hq")).space,
            (await client.webhooks.all())[0],
        )
        rotated = await client.webhooks.rotate(results[2].id)
    for *spaces, webhook in (results, await asyncio.to_thread(blocking)):
        for space in spaces:
            (seat,) = (seat for seat in space.seats if seat.attributes == ["monitor"])
            assert isinstance(space, answers.Space) and isinstance(seat, answers.Seat)
        assert (webhook.types, webhook.space_ids) == ([], ["hq"])
    assert rotated.space_ids == ["hq"] and isinstance(rotated, webhooks.Webhook)
    assert pickle.loads(pickle.dumps(results)) == results
    assert answers.Seat("A1", "A1").attributes == []
    async with AsyncClient(url) as client:
        assert (await client.space("hq")).seats[0].attributes == ("monitor",), "as since 0.2.0"


async def test_cli_json_output_keeps_deprecated_keys(node, url, tmp_path):
    await node.register("alice")
    environment = {"DESKRAFT_SERVER": url, "DESKRAFT_PASSWORD": PASSWORD, "XDG_CONFIG_HOME": str(tmp_path)}

    async def printed(*words):
        result = await asyncio.to_thread(CliRunner().invoke, main, ["--json", *words], env=environment)
        return json.loads(result.stdout)

    await printed("login", "alice")
    listed = (await printed("space", "list"))["items"][0]
    assert (listed["space"]["id"], listed["retired"], listed["retired_seats"]) == (listed["id"], False, [])
    assert (await printed("calendar"))["url"] is None
    made, shown = await printed("calendar", "--new"), await printed("calendar")
    assert shown == {"items": [made], **{name: made[name] for name in ("created_at", "path", "url")}}
    refusal = await printed("cancel", "01a2047c-1f3e-748e-a9ad-04be399dff20")
    assert refusal.items() >= {"status": 404, "limit": None, "affected": None}.items()
    assert refusal["errors"] == refusal["alternatives"] == refusal["items"] == []
