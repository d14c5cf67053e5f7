"""Shared helpers for the tests of strict space."""

from tests.api.support.admin_spaces import HQ, good


async def set_policy(node, **policy):
    await good(await node.patch(HQ, {"policy": policy}, await node.admin()))


async def expect_move_without_undo(page):
    """The text is read once, because a retrying assertion would pass when the toast expires."""
    text = await page.locator(".toast").text_content()
    assert "Moved" in text
    assert "Undo" not in text
