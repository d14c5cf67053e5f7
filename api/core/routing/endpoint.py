"""Endpoint declarations, shared by the dispatcher and the OpenAPI document."""

from __future__ import annotations

import re
from collections.abc import Awaitable, Callable
from dataclasses import dataclass, field
from datetime import UTC, date, datetime
from email.utils import format_datetime
from functools import cached_property
from typing import Any, Literal

from aiohttp import web

from deskraft.api.core.local_time import FIRST_YEAR, LAST_YEAR, parse_date
from deskraft.api.core.problems import parameter_error
from deskraft.api.core.routing.bodies import MAX_NAME_CHARACTERS, Body

DEFAULT_LIMIT = 50
MAX_LIMIT = 200  # beyond it: 422
MAX_CURSOR_CHARACTERS = 200
PAGE_HEADER = "Deskraft-Page"
MAX_BODY_BYTES = 64 * 1024  # the default for an endpoint

Handler = Callable[..., Awaitable[web.Response]]
"""Takes the request's context and the decoded body (None for an endpoint without one)."""

Method = Literal["GET", "POST", "PUT", "PATCH", "DELETE"]

StepUp = Literal["node", "log"]
"""Who checks that a user with a second factor has presented it recently.

node: the node that is asked. Access tokens pass: creating one needed a step-up, and backups run unattended.
log: the rule of the command, so the route only documents it. Access tokens do not pass.
"""

Access = Literal["public", "optional", "user", "node", "page"]
"""public: no log-in. optional: a token adds to the answer. user: needs one. node: no log-in, never waits for others. page: for
pages of the cluster, who are known by a cookie (`api/accounts/sessions/browser.py`)."""


@dataclass(frozen=True)
class Parameter:
    """A query parameter. `parse` returns an immutable value or raises `ApiError`. Values are cached, so they depend on the text alone."""

    name: str
    description: str
    schema: dict[str, Any]
    parse: Callable[[str], Any]
    required: bool = False


@dataclass(frozen=True)
class Deprecation:
    """The deprecation of an endpoint: announcement date, sunset date and a link to the reason.

    Becomes the headers `Deprecation` (RFC 9745), `Sunset` (RFC 8594) and `Link` with `rel="deprecation"`, and `deprecated` in the
    OpenAPI document. docs/integrating/api.md describes the policy.
    """

    since: datetime
    sunset: datetime | None  # None: it stays
    link: str

    @cached_property
    def headers(self) -> tuple[tuple[str, str], ...]:
        """The headers of every response of the deprecated endpoint."""
        sunset = self.sunset and format_datetime(self.sunset.astimezone(UTC), usegmt=True)
        return (
            ("Deprecation", f"@{int(self.since.timestamp())}"),
            *([("Sunset", sunset)] if sunset else []),
            ("Link", f'<{self.link}>; rel="deprecation"; type="text/html"'),
        )


@dataclass(frozen=True, eq=False)
class Route:
    """One method on one path. `answers` maps a status to the type of its body (None: no body).

    A body that may be left out is then `body()`. `keyed` is false for a write that keeps no `Idempotency-Key`. `matched` is true for a
    change that honours `If-Match`. `streamed`: the answer has no bytes that could be compared, so it gets no ETag. `compressed`: it is long, and
    holds no secret (`compression.py`).
    `with_one_time_password`: a user who must change the password first may call it nevertheless.
    A user who must add a second factor first may call those, and the ones `for_enrolment`.
    `outside_seconds`: how long it may wait for another service, on top of the usual time limit (`HttpContext.waiting_outside`).
    `external`: a step of a protocol with others, who may add parameters. Those are ignored, and the answer is never cached or stale.
    """

    method: Method
    path: str
    summary: str
    answers: dict[int, Any]
    access: Access = "user"
    body: type[Body] | None = None
    body_optional: bool = False
    form: type | None = None  # for the OpenAPI document: a URL-encoded body that the handler reads itself
    query: tuple[Parameter, ...] = ()
    problems: tuple[str, ...] = ()  # its own error codes; `problems_of` adds the implied ones
    step_up: StepUp | None = None
    example: dict[str, Any] | None = None  # of the body; an `EmptyBody` needs none
    media_type: str = "application/json"
    other_media_types: tuple[str, ...] = ()  # that the first status may have instead, as text
    keyed: bool = True
    matched: bool = False
    streamed: bool = False
    compressed: bool = False
    with_one_time_password: bool = False
    for_enrolment: bool = False
    external: bool = False
    outside_seconds: float = 0.0
    deprecated: Deprecation | None = None
    max_body_bytes: int = MAX_BODY_BYTES
    # For a large body that is one long string: decoding millions of small values instead would stall the node. 0: no limit.
    max_body_values: int = 0

    @cached_property
    def tagged(self) -> bool:
        """Whether the response gets an ETag and honours `If-None-Match`. A node's own status changes constantly."""
        return self.method == "GET" and self.access != "node" and not self.external and not self.streamed

    @cached_property
    def takes_key(self) -> bool:
        """Whether the endpoint supports `Idempotency-Key`."""
        return self.method != "GET" and self.keyed

    @cached_property
    def checks_step_up(self) -> bool:
        """Whether the node asks for a fresh second factor; for commands the log does."""
        return self.step_up == "node"

    @cached_property
    def paged(self) -> bool:
        """Whether the response is paginated; `Link` names the next page."""
        return CURSOR in self.query

    @cached_property
    def parameters(self) -> dict[str, Parameter]:
        """The allowed query parameters, by name."""
        reads = self.method == "GET" and self.access != "node" and not self.external
        return {parameter.name: parameter for parameter in (*self.query, *((CONSISTENCY,) if reads else ()))}


@dataclass(frozen=True, eq=False)
class Endpoint(Route):
    """A route with its handler. Declare one with a decorator of `Routes`."""

    handler: Handler = field(kw_only=True)


def _choice(name: str, values: tuple[str, ...]) -> Callable[[str], str]:
    def parse(text: str) -> str:
        if text not in values:
            raise parameter_error(name, "must be one of " + ", ".join(values))
        return text

    return parse


def choice(name: str, values: tuple[str, ...], description: str) -> Parameter:
    """A parameter that takes one of a few words."""
    return Parameter(name, description, {"type": "string", "enum": list(values)}, _choice(name, values))


def _parse_limit(text: str) -> int:
    if not (text.isascii() and text.isdigit() and len(text) <= 9 and 1 <= int(text) <= MAX_LIMIT):
        raise parameter_error("limit", f"must be a whole number from 1 to {MAX_LIMIT}")
    return int(text)


def _parse_cursor(text: str) -> str:
    if not text or len(text) > MAX_CURSOR_CHARACTERS:
        raise parameter_error("cursor", "is not a cursor returned by this endpoint")
    return text


def day_parameter(name: str, description: str, *, required: bool) -> Parameter:
    """A parameter that takes a local date."""

    def parse(text: str) -> date:
        day = parse_date(text)
        if day is None:
            raise parameter_error(
                name, f"must be a date such as 2026-12-01, from {FIRST_YEAR} to {LAST_YEAR}"
            )
        return day

    schema = {"type": "string", "format": "date", "examples": ["2026-12-01"]}
    return Parameter(name, description, schema, parse, required=required)


def id_parameter(name: str, description: str, *, required: bool = False) -> Parameter:
    """A parameter that takes the id of a user, group, seat or booking."""

    def parse(text: str) -> str:
        if not 0 < len(text) <= MAX_NAME_CHARACTERS:
            raise parameter_error(name, f"must be an id of 1 to {MAX_NAME_CHARACTERS} characters")
        return text

    schema = {"type": "string", "minLength": 1, "maxLength": MAX_NAME_CHARACTERS}
    return Parameter(name, description, schema, parse, required=required)


def _parse_space(text: str) -> str:
    if not text or len(text) > MAX_NAME_CHARACTERS:
        raise parameter_error("space_id", "is not the id of a space")
    return text


CONSISTENCY = choice(
    "consistency",
    ("linearizable", "stale"),
    "`stale` reads this node's local state without contacting other nodes.",
)
LIMIT = Parameter(
    "limit",
    "The maximum number of items.",
    {"type": "integer", "minimum": 1, "maximum": MAX_LIMIT, "default": DEFAULT_LIMIT},
    _parse_limit,
)
CURSOR = Parameter(
    "cursor",
    "The `next` cursor of the previous page.",
    {"type": "string", "maxLength": MAX_CURSOR_CHARACTERS},
    _parse_cursor,
)
DATE = day_parameter("date", "A day, local to the space.", required=True)
SPACE = Parameter(
    "space_id",
    "Only this space.",
    {"type": "string", "minLength": 1, "maxLength": MAX_NAME_CHARACTERS},
    _parse_space,
)
FROM = day_parameter("from", "Only items that begin on or after this local date.", required=False)
TO = day_parameter("to", "Only items that begin on or before this local date.", required=False)
WHEN = choice("when", ("upcoming", "past"), "`upcoming` has not ended yet; `past` has.")
STATUS = choice(
    "status",
    ("confirmed", "cancelled", "completed", "released", "requested", "declined"),
    "Only bookings with this status.",
)


def text_parameter(name: str, description: str, pattern: str = "[ -~]*") -> Parameter:
    """A parameter of printable ASCII; the limit of a request's first line bounds it."""

    def parse(text: str) -> str:
        if not re.fullmatch(pattern, text):
            raise parameter_error(name, f"must match {pattern}")
        return text

    return Parameter(name, description, {"type": "string", "pattern": f"^{pattern}$"}, parse)
