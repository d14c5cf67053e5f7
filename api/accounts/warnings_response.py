"""The response to an account change that may let users book without passes."""

from __future__ import annotations

from aiohttp import web

from deskraft.api.core.transport.responses import empty_response, json_response
from deskraft.api.core.views.pass_warnings import Warnings
from deskraft.wire.spaces import PolicyWarningsView


def warnings_response(warnings: Warnings, index: int) -> web.Response:
    """Return 200 with the warnings, or 204 if there are none.

    `desks-by-day` alone also gets 204, because programs written for 0.8.0 expect that status for such limits.
    """
    if all(warning.code == "desks-by-day" for warning in warnings):
        return empty_response(index)
    return json_response(PolicyWarningsView(list(dict.fromkeys(warnings))), index)
