"""Deprecated routes keep their documented behaviour."""

from tests.api.conftest import expect_problem

OLD, NEW = "/api/v1/me/calendar", "/api/v1/me/calendars"


async def test_deprecated_calendar_route_manages_own_bookings_feed(node):
    token = await node.user()
    of_space = await (await node.post(NEW, {"space_id": "hq"}, token)).json()
    await expect_problem(await node.get(OLD, token), 404, "not-found")
    made = await node.post(OLD, None, token)
    feed = await made.json()
    assert (made.status, made.headers["Location"]) == (201, OLD)
    assert "Deprecation" in made.headers and "Sunset" not in made.headers
    assert await (await node.get(OLD, token)).json() == feed
    assert (await node.get(feed["path"])).status == 200
    for _ in range(2):
        assert (await node.delete(OLD, token)).status == 204
    assert (await node.get(feed["path"])).status == 404
    assert (await (await node.get(NEW, token)).json())["items"] == [of_space]
