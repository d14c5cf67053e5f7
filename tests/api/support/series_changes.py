"""Shared helpers for the tests of series changes."""

from datetime import date

DAY = 24 * 3600


async def starts(team, series):
    items = (await team.get(series))["items"]
    return [item["starts_at"][5:16] for item in items if item["status"] not in ("cancelled", "declined")]


async def take(team, day, time="10:00"):
    body = {"space": "berlin", "seat": "D1", "date": day, "time": time}
    await team.send("post", "/book", body, "admin")


async def wait_until(team, day):
    team.node.replica.advance(
        (date.fromisoformat(day) - date(1970, 1, 1)).days * DAY - team.node.replica.now_ms() / 1000
    )
    await team.wait(0)
