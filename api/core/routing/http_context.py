"""A request as the dispatcher sees it: its deadline, query, headers and body. `api.auth.request_context` adds the caller."""

from __future__ import annotations

import asyncio
import re
from abc import ABC, abstractmethod
from collections.abc import Iterator
from contextlib import contextmanager
from functools import lru_cache
from typing import Any

from aiohttp import web
from yarl import URL

from deskraft.api.core.problems import ApiError, parameter_error
from deskraft.api.core.routing.bodies import Body
from deskraft.api.core.routing.endpoint import Endpoint
from deskraft.api.core.routing.json_body import decode_body
from deskraft.api.core.routing.services import CoreServices
from deskraft.api.core.transport.client_address import Client, client_of
from deskraft.node.archive.fair_queue import CALLER
from deskraft.statemachine.state import State

MAX_KEY_CHARACTERS = 255  # beyond it: 422
MAX_INDEX_DIGITS = 18
MAX_AUTHORIZATION_CHARACTERS = 4096
MAX_CACHED_QUERIES = 1_024  # beyond it: the least recently used one is evicted
MAX_CACHED_QUERY_CHARACTERS = 200
IF_MATCH_PATTERN = r'(?:\*|"[0-9a-f.-]{1,64}")'

_ETAG = re.compile(r'"([0-9a-f.]{1,40})(?:-[0-9a-f]{1,23})?"')


def _parse_query(call: Endpoint, raw_query: str) -> dict[str, Any]:
    query: dict[str, Any] = {}
    for name, text in URL.build(query_string=raw_query, encoded=True).query.items():
        if name not in call.parameters:
            if call.external:
                continue
            raise parameter_error(name[:50], "is not a parameter of this endpoint")
        if name in query:
            raise parameter_error(name, "is listed twice")
        query[name] = call.parameters[name].parse(text)
    for parameter in call.query:
        if parameter.required and parameter.name not in query:
            raise parameter_error(parameter.name, "is missing")
    return query


_cached_query = lru_cache(MAX_CACHED_QUERIES)(_parse_query)


class HttpContext(ABC):
    """A request, its deadline and the services of the node."""

    __slots__ = (
        "_client",
        "_deadline",
        "_loop",
        "call",
        "index",
        "query",
        "request",
        "services",
        "side_write",
        "stage",
        "token_spaces",
    )

    def __init__(self, services: CoreServices, request: web.Request, call: Endpoint, deadline: float) -> None:
        self.services = services
        self.request = request
        self.call = call
        self.query: dict[str, Any] = {}
        self.index = 0  # the log index that the answer reflects; 0 stands for the one applied at its end
        self.stage = "waiting"  # or "receiving", "writing", "written": what a failure now would mean
        self.token_spaces: tuple[
            str, ...
        ] = ()  # to which the caller's token is limited; set by `authenticate`
        self.side_write: asyncio.Future[None] | None = None  # a failure or a token's use being recorded
        self._loop = services.deadlines.loop
        self._deadline = deadline
        self._client: Client | None = None

    def remaining_seconds(self) -> float:
        """The time until the deadline; never negative."""
        seconds = self._deadline - self._loop.time()
        return seconds if seconds > 0.0 else 0.0

    @contextmanager
    def waiting_outside(self) -> Iterator[None]:
        """A wait for another service, which does not use up the cluster's time. The route declares it as `outside_seconds`."""
        began = self._loop.time()
        try:
            yield
        finally:
            self._deadline += self._loop.time() - began

    @property
    def client(self) -> Client:
        """The client, resolved through trusted proxies."""
        if self._client is None:
            self._client = client_of(self.request, self.services.config.web)
        return self._client

    def read_query(self) -> None:
        """Parse the query as the call declares it. Raises `ApiError` for anything else."""
        call, text = self.call, self.request.rel_url.raw_query_string
        if call.external or len(text) > MAX_CACHED_QUERY_CHARACTERS:  # external ones hold one-time codes
            self.query = _parse_query(call, text)
        else:
            self.query = _cached_query(call, text).copy()

    async def read_body(self, kind: type[Body]) -> Body:
        """The decoded body. Raises `ApiError` (400, 408, 413, 415, 422)."""
        data = await self.read_bytes()
        if not data and self.call.body_optional:
            return kind()
        if self.request.headers.get("Content-Type") != "application/json":
            self._refuse_media_type()
        if (most := self.call.max_body_values) and sum(map(data.count, (b",", b"[", b"{"))) > most:
            raise ApiError("body-too-large", f"The limit is {most} JSON values.")
        return decode_body(data, kind)

    async def read_bytes(self) -> bytes:
        """The body as it was sent; it can be read once. Raises `ApiError` (413)."""
        if (length := self.request.content_length) is not None:
            self._refuse_length(length)
        if (content := self.request.content).is_eof():  # it came with the headers
            data = content.read_nowait()
        else:
            self.stage = "receiving"
            data = await self.request.read()
            self.stage = "waiting"
        self._refuse_length(len(data))
        return data

    def _refuse_length(self, length: int) -> None:
        limit = self.call.max_body_bytes
        if length > limit:
            raise ApiError("body-too-large", f"The limit is {limit} bytes.", headers={"Connection": "close"})

    def _refuse_media_type(self) -> None:
        if (
            self.request.content_type != "application/json"
            or (self.request.charset or "utf-8").lower() != "utf-8"
        ):
            raise ApiError("unsupported-media-type", headers={"Accept-Post": "application/json"})

    def idempotency_key(self) -> str | None:
        """The client's key, or None. Raises `ApiError`."""
        keys = self.request.headers.getall("Idempotency-Key", ())
        if not keys:
            return None
        key = keys[0]
        if (
            len(keys) > 1
            or not 1 <= len(key) <= MAX_KEY_CHARACTERS
            or not (key.isascii() and key.isprintable())
        ):
            detail = f"must be 1 to {MAX_KEY_CHARACTERS} printable ASCII characters, given once"
            raise parameter_error("Idempotency-Key", detail)
        return key

    def if_match(self) -> str | None:
        """The revision that `If-Match` names; None without one, or for any. Raises `ApiError`.

        The part of an ETag after the revision identifies a view (`api.core.views.serializers.etag`), and a change is not made to a view.
        """
        text = ",".join(self.request.headers.getall("If-Match", ("*",))).strip()
        if text == "*":
            return None
        found = _ETAG.fullmatch(text)
        if found is None:
            raise parameter_error("If-Match", 'must be one ETag such as "12.0", or *')
        return found[1]

    def bearer_token(self) -> str:
        """The unverified token in `Authorization`. Raises `ApiError` without one."""
        values = self.request.headers.getall("Authorization", ())
        if len(values) != 1 or len(values[0]) > MAX_AUTHORIZATION_CHARACTERS:
            raise ApiError("unauthenticated")
        scheme, _, token = values[0].partition(" ")
        if scheme.lower() != "bearer":
            raise ApiError("unauthenticated")
        return token.strip()

    async def wait_for_min_index(self, text: str) -> None:
        """Honour `Deskraft-Min-Index`. Raises `ApiError` or UnavailableError."""
        if not (text.isascii() and text.isdigit() and len(text) <= MAX_INDEX_DIGITS):
            raise parameter_error("Deskraft-Min-Index", "must be a log index")
        index = int(text)
        if index > self.services.replica.applied_index:
            await self.services.replica.wait_until_applied(index, self.remaining_seconds())

    async def read_state(self) -> State:
        """The state to answer a read from: linearizable, or the local one when the client asked for that."""
        replica = self.services.replica
        if self.query.get("consistency") != "stale":
            await replica.read_index(self.remaining_seconds())
            # Requests that shared the read index all resume in one iteration of the loop.
            slices = self.services.write_slices
            if self.call.method != "GET" and not self.index and not slices.admits(CALLER.get()):
                await slices.wait(CALLER.get(), self.remaining_seconds)
        self.index = replica.applied_index
        return replica.state

    @abstractmethod
    async def authenticate(self) -> None:
        """Identify the caller. Raises `ApiError`."""

    @abstractmethod
    async def check_token_spaces(self, body: Body | None) -> None:
        """Raises `ApiError` unless the request stays within `token_spaces`."""
