"""Shared helpers for the tests of hourly customer."""

from tests.browser.owners import called


async def add_annex(node, slot_minutes=60):
    """Add a second coworking, which closes two hours before the first."""
    hours = {"timezone": "Europe/Moscow", "opens": "08:00", "closes": "20:00", "slot_minutes": slot_minutes}
    space = {"id": "annex", "name": "Annex", "seats": [{"id": "N1", "label": "N1"}], **hours}
    await called(node, await node.admin(), "/api/v1/admin/spaces", space)
