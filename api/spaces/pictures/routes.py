"""Floor plan background images: uploaded by administrators, visible to everyone who can see the space."""

from __future__ import annotations

from typing import Annotated

from aiohttp import web
from msgspec import Meta

from deskraft.api.auth.handlers import path_id, require_admin, submit
from deskraft.api.auth.request_context import RequestContext
from deskraft.api.core.bodies import Body, EmptyBody
from deskraft.api.core.endpoint import Parameter
from deskraft.api.core.problems import Refusal, parameter_refusal
from deskraft.api.core.responses import content_answer, empty_answer
from deskraft.api.core.routes import Routes
from deskraft.api.core.serializers import is_retired
from deskraft.api.spaces.pictures.files import NotAPictureError, cleaned
from deskraft.api.spaces.spaces.schemas import MAX_TITLE_CHARACTERS
from deskraft.statemachine.limits import MAX_PICTURE_BYTES, MAX_PLACE
from deskraft.statemachine.spaces.pictures.model import PutPicture, RemovePicture

MAX_PICTURE_BODY_BYTES = MAX_PICTURE_BYTES * 4 // 3 + 1024  # base64, and the rest of the JSON
MAX_REVISION_CHARACTERS = 40
_UNSEEN = "default-src 'none'; sandbox; frame-ancestors 'none'"  # opened directly, it can run nothing


class PictureBody(Body, frozen=True):
    """A picture for a floor."""

    content: Annotated[
        bytes,
        Meta(description=f"PNG, JPEG or WebP in base64, {MAX_PICTURE_BYTES // 1024} KiB at most. Metadata is removed."),
    ]  # fmt: skip
    units: Annotated[
        int,
        Meta(ge=1, le=MAX_PLACE, description="How wide it is on the plan, in its own unit. Its upper left corner is at 0, 0."),
    ]  # fmt: skip


CALLS = Routes()


def _parse_floor(text: str) -> str:
    if len(text) > MAX_TITLE_CHARACTERS:
        raise parameter_refusal("floor", f"must have {MAX_TITLE_CHARACTERS} characters at most")
    return text


FLOOR = Parameter(
    "floor",
    "As its seats name it; left out: the floor of those that name none.",
    {"type": "string", "maxLength": MAX_TITLE_CHARACTERS},
    _parse_floor,
)


REVISION = Parameter(
    "revision",
    "That of the picture, as the space returns it: then the answer may be kept for good.",
    {"type": "string", "maxLength": MAX_REVISION_CHARACTERS},
    lambda text: text[: MAX_REVISION_CHARACTERS + 1],  # a longer one is that of no picture
)


@CALLS.put(
    "/api/v1/admin/spaces/{space_id}/picture",
    "Lay a picture behind the plan",
    {204: None},
    body=PictureBody,
    max_body_bytes=MAX_PICTURE_BODY_BYTES,
    query=(FLOOR,),
    problems=("unknown-space", "too-many-pictures", "no-room", "forbidden"),
    example={
        "content": "iVBORw0KGgoAAAANSUhEUgAAAAEAAAABCAYAAAAfFcSJAAAADUlEQVR42mNk+M9QDwADhgGAWjR9awAAAABJRU5ErkJggg==",
        "units": 16,
    },
)
async def put(context: RequestContext, body: PictureBody) -> web.Response:
    """A PNG, JPEG or WebP in base64, `units` of the plan wide, with its upper left corner at 0, 0. Metadata is removed."""
    await require_admin(context)  # the log would refuse others too, and keep their pictures
    try:
        picture = cleaned(body.content)
    except NotAPictureError as error:
        raise Refusal("invalid-body", errors=[("/content", str(error))]) from None
    if len(picture.content) > MAX_PICTURE_BYTES:
        detail = f"has {len(picture.content)} bytes; the limit is {MAX_PICTURE_BYTES}"
        raise Refusal("invalid-body", errors=[("/content", detail)])
    media_type, width, height, content = picture
    floor = context.query.get("floor", "")
    command = PutPicture(_space_in_path(context), floor, media_type, width, height, body.units, content)
    outcome = await submit(context, command, body)
    return empty_answer(outcome.index)


@CALLS.delete(
    "/api/v1/admin/spaces/{space_id}/picture",
    "Take a picture away from the plan",
    {204: None},
    query=(FLOOR,),
    problems=("unknown-space", "forbidden"),
)
async def remove(context: RequestContext, _: None) -> web.Response:
    command = RemovePicture(_space_in_path(context), context.query.get("floor", ""))
    outcome = await submit(context, command, EmptyBody())
    return empty_answer(outcome.index)


@CALLS.get(
    "/api/v1/spaces/{space_id}/picture",
    "The picture behind the plan",
    {200: str},
    access="public",
    query=(FLOOR, REVISION),
    problems=("not-found",),
    media_type="image/webp",
    other_media_types=("image/png", "image/jpeg"),
)
async def show(context: RequestContext, _: None) -> web.Response:
    """With the picture's `revision` in the query, the response may be cached indefinitely."""
    state = await context.read_state()
    space_id = context.request.match_info["space_id"]
    picture = state.spaces.pictures.get(space_id, {}).get(context.query.get("floor", ""))
    if picture is None or is_retired(state, space_id):
        raise Refusal("not-found")
    extra = (("ETag", f'"{picture.revision}"'), ("Content-Security-Policy", _UNSEEN))
    answer = content_answer(picture.content, picture.media_type, context.index, extra=extra)
    if context.query.get("revision") == picture.revision:
        answer.headers["Cache-Control"] = "public, max-age=31536000, immutable"
    return answer


def _space_in_path(context: RequestContext) -> str:
    return path_id(context, "space_id", "unknown-space", ascii_only=False)
