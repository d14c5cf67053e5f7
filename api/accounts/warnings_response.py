"""The response to an account change that may leave users with passes that they cannot spend."""

from aiohttp import web

from deskraft.api.core.transport.responses import empty_response, json_response
from deskraft.api.core.views.pass_warnings import Warnings
from deskraft.wire.spaces import PolicyWarningsView


def warnings_response(warnings: Warnings, index: int) -> web.Response:
    """Return 200 with the warnings, or 204 if there are none."""
    if not warnings:
        return empty_response(index)
    return json_response(PolicyWarningsView(list(dict.fromkeys(warnings))), index)
