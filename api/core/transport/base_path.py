"""Serving under the path of `public_url`, such as `/desks`.

Routes and handlers know only paths without it. It is removed from a request that has it, so a proxy may pass it on or strip it,
and a node still answers at its own root. It is added to the links in every response's headers. That is right for any caller,
because every node accepts it.
"""

from collections.abc import Callable

from aiohttp import web
from yarl import URL

# Returns the current base path, which a reload may change.
BASE_PATH: web.AppKey[Callable[[], str]] = web.AppKey("base_path")


def without_base_path(request: web.BaseRequest, base_path: str) -> web.BaseRequest:
    """Return the request as if it had been sent to the node's root."""
    url = request.rel_url
    if not f"{url.raw_path}/".startswith(f"{base_path}/"):
        return request
    path = url.raw_path.removeprefix(base_path) or "/"
    return request.clone(rel_url=URL.build(path=path, query_string=url.raw_query_string, encoded=True))


def add_base_path(response: web.StreamResponse, base_path: str) -> None:
    """Put the base path before the paths in the `Location` and `Link` headers. Full URLs stay as they are."""
    headers = response.headers
    if (location := headers.get("Location", "")).startswith("/"):
        headers["Location"] = base_path + location
    for link in headers.popall("Link", ()):
        headers.add("Link", link.replace("</", f"<{base_path}/"))
