"""Signs in as the web page does: with its `Origin` header, and with the session in a cookie."""

from typing import Any

from aiohttp import ClientResponse

from tests.api.conftest import PASSWORD, Node
from tests.api.support.paths import BROWSER_TOKEN, SIGN_IN

COOKIE_NAME = "deskraft-demo"
DAY_MS = 24 * 3600 * 1000


def page_headers(node: Node, origin: str | None = None, cookie: str | None = None) -> dict[str, str]:
    """Return the headers that a browser sends from the node's web page. Also clear the test client's cookie jar, so that it
    adds no cookies.
    """
    node.client.session.cookie_jar.clear()
    headers = {"Origin": origin or str(node.client.make_url("/")).rstrip("/"), "Deskraft-Page": "1"}
    return headers | ({"Cookie": cookie} if cookie is not None else {})


async def sign_in(node: Node, login: str = "alice", origin: str | None = None) -> tuple[str, dict[str, Any]]:
    """Sign in and return the session cookie as a `name=value` string, and the response body."""
    answer = await node.client.post(
        SIGN_IN, json={"login": login, "password": PASSWORD}, headers=page_headers(node, origin)
    )
    assert answer.status == 200, await answer.text()
    return cookies_of(answer)[0].partition(";")[0], await answer.json()


def cookies_of(answer: ClientResponse) -> list[str]:
    return answer.headers.getall("Set-Cookie", [])


async def renew_token(node: Node, cookie: str | None, origin: str | None = None) -> ClientResponse:
    return await node.client.post(BROWSER_TOKEN, headers=page_headers(node, origin, cookie))
