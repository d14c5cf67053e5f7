"""Floor plan background images: uploaded by administrators, visible to everyone who can see the space."""

from __future__ import annotations

import asyncio
from typing import Annotated

from aiohttp import web
from msgspec import Meta

from deskraft.api.auth.handlers import error_of, execute_resolved, path_id, require_admin, submit
from deskraft.api.auth.request_context import RequestContext
from deskraft.api.core.problems import ApiError, parameter_error
from deskraft.api.core.routing.bodies import Body, EmptyBody, Name
from deskraft.api.core.routing.endpoint import Parameter
from deskraft.api.core.routing.routes import Routes
from deskraft.api.core.transport.responses import content_response, empty_response, json_response
from deskraft.api.core.views.serializers import is_retired
from deskraft.api.spaces.pictures.files import NotAPictureError, Picture, cleaned
from deskraft.api.spaces.spaces.schemas import MAX_TITLE_CHARACTERS
from deskraft.statemachine.limits import (
    MAX_ALL_PICTURES_BYTES,
    MAX_LARGE_PICTURE_BYTES,
    MAX_PICTURE_BYTES,
    MAX_PICTURE_PARTS,
    MAX_PICTURE_PIXELS,
    MAX_PICTURES,
    MAX_PLACE,
    UNUSED_PICTURE_PART_MS,
)
from deskraft.statemachine.spaces.pictures.model import AddPicturePart, PutPicture, RemovePicture, part_id
from deskraft.statemachine.spaces.pictures.rules import has_room
from deskraft.statemachine.state import State
from deskraft.wire.spaces import PicturePartView

MAX_PICTURE_BODY_BYTES = MAX_LARGE_PICTURE_BYTES * 4 // 3 + 1024  # base64, and the rest of the JSON
MAX_PART_BODY_BYTES = MAX_PICTURE_BYTES * 4 // 3 + 1024  # the same
MAX_REVISION_CHARACTERS = 40
_PIXEL = "iVBORw0KGgoAAAANSUhEUgAAAAEAAAABCAYAAAAfFcSJAAAADUlEQVR42mNk+M9QDwADhgGAWjR9awAAAABJRU5ErkJggg=="
_UNSEEN = "default-src 'none'; sandbox; frame-ancestors 'none'"  # opened directly, it can run nothing


class PictureBody(Body, frozen=True, kw_only=True):
    """An image for a floor: its `content`, or the `parts` that were uploaded before."""

    content: Annotated[
        bytes,
        Meta(description=f"PNG, JPEG or WebP in base64, {MAX_LARGE_PICTURE_BYTES >> 20} MiB at most. Metadata is removed."),
    ] = b""  # fmt: skip
    units: Annotated[
        int,
        Meta(ge=1, le=MAX_PLACE, description="How wide it is on the plan, in its own unit. Its upper left corner is at 0, 0."),
    ]  # fmt: skip
    parts: Annotated[
        tuple[Name, ...], Meta(max_length=MAX_PICTURE_PARTS, description="Their ids, in order.")
    ] = ()


class PicturePartBody(Body, frozen=True):
    """A chunk of an image file."""

    content: Annotated[
        bytes,
        Meta(min_length=1, max_length=MAX_PICTURE_BYTES, description=f"In base64, {MAX_PICTURE_BYTES >> 10} KiB at most."),
    ]  # fmt: skip


ROUTES = Routes()


def _parse_floor(text: str) -> str:
    if len(text) > MAX_TITLE_CHARACTERS:
        raise parameter_error("floor", f"must have {MAX_TITLE_CHARACTERS} characters at most")
    return text


FLOOR = Parameter(
    "floor",
    "The floor's name; if omitted, the main floor.",
    {"type": "string", "maxLength": MAX_TITLE_CHARACTERS},
    _parse_floor,
)


REVISION = Parameter(
    "revision",
    "The image's revision, as the space returns it. With it, the response can be cached indefinitely.",
    {"type": "string", "maxLength": MAX_REVISION_CHARACTERS},
    lambda text: text[: MAX_REVISION_CHARACTERS + 1],  # a longer one is that of no picture
)


@ROUTES.put(
    "/api/v1/admin/spaces/{space_id}/picture",
    "Set a floor plan image",
    {204: None},
    body=PictureBody,
    max_body_bytes=MAX_PICTURE_BODY_BYTES,
    max_body_values=1_000,
    query=(FLOOR,),
    problems=("unknown-space", "too-many-pictures", "no-room", "forbidden"),
    example={"content": _PIXEL, "units": 16},
)
async def put(context: RequestContext, body: PictureBody) -> web.Response:
    """A PNG, JPEG or WebP in base64, `units` of the plan wide, with its upper left corner at 0, 0. Metadata is removed.

    The body has to arrive within two seconds. Over a slow connection, upload the file in parts and name them in `parts`.
    """
    state, _user = await require_admin(context)  # the log would refuse others too, and keep their pictures
    made: PutPicture | ApiError
    try:
        made = await _command_for(context, state, body)
    except ApiError as refusal:
        made = refusal

    def build_command(_: State) -> PutPicture:
        # Raised here, a refusal gives way to the first answer when the request is a retry whose parts are already discarded.
        if isinstance(made, ApiError):
            raise made
        return made

    outcome = await execute_resolved(context, body, build_command, "unknown-space")
    if not outcome.ok:
        raise error_of(context, outcome)
    return empty_response(outcome.index)


@ROUTES.post(
    "/api/v1/admin/picture-parts",
    "Upload a part of a floor plan image",
    {200: PicturePartView},
    body=PicturePartBody,
    max_body_bytes=MAX_PART_BODY_BYTES,
    problems=("no-room", "forbidden"),
    example={"content": _PIXEL},
)
async def add_part(context: RequestContext, body: PicturePartBody) -> web.Response:
    """Parts that no image uses are deleted after an hour, or when newer ones need the room."""
    await require_admin(context)
    outcome = await submit(context, AddPicturePart(body.content), body)
    return json_response(PicturePartView(part_id(body.content)), outcome.index)


async def _uploaded_picture(state: State, body: PictureBody) -> Picture:
    """The image that a body holds or names, without its metadata. Raises `ApiError`."""
    pointer, stored = "/parts" if body.parts else "/content", state.spaces.picture_parts
    if bool(body.content) == bool(body.parts):
        raise ApiError("invalid-body", errors=[(pointer, "give either content or parts")])
    if not stored.keys() >= set(body.parts):
        raise ApiError(
            "invalid-body", errors=[(pointer, "has an unknown or expired part; upload the file again")]
        )
    try:
        data = body.content or b"".join(stored[each].content for each in body.parts)
        picture = await asyncio.to_thread(cleaned, data)
    except NotAPictureError as error:
        raise ApiError("invalid-body", errors=[(pointer, str(error))]) from None
    if len(picture.content) > MAX_LARGE_PICTURE_BYTES:
        detail = f"has {len(picture.content)} bytes; the limit is {MAX_LARGE_PICTURE_BYTES}"
        raise ApiError("invalid-body", errors=[(pointer, detail)])
    return picture


async def _command_for(context: RequestContext, state: State, body: PictureBody) -> PutPicture:
    """The command that sets the image. The parts of a large one are stored first, each by a log entry of its own. Raises `ApiError`."""
    space_id, floor = _space_in_path(context), context.query.get("floor", "")
    media_type, width, height, content = await _uploaded_picture(state, body)
    if space_id not in state.spaces.by_id:
        raise ApiError("unknown-space")
    if not has_room(state, space_id, floor, len(content)):
        limits = f"{MAX_PICTURES} images and {MAX_ALL_PICTURES_BYTES >> 20} MiB"
        raise ApiError("too-many-pictures", f"All plans together may have {limits}. Remove an image first.")
    parts: list[str] = []
    if len(content) > MAX_PICTURE_BYTES or max(width, height) > MAX_PICTURE_PIXELS:
        identity, now_ms = context.identity(), context.services.replica.now_ms()
        for start in range(0, len(content), MAX_PICTURE_BYTES):
            chunk = content[start : start + MAX_PICTURE_BYTES]
            parts.append(part_id(chunk))
            known = state.spaces.picture_parts.get(parts[-1])
            if (
                known is None or known.at_ms + UNUSED_PICTURE_PART_MS // 2 < now_ms
            ):  # an old one might expire meanwhile
                outcome = await context.execute(
                    AddPicturePart(chunk), scope=identity.user_id, key=None, body=body, session_id=identity.session_id
                )  # fmt: skip
                if not outcome.ok:
                    raise error_of(context, outcome)
        content = b""
    return PutPicture(
        space_id, floor, media_type, width, height, body.units, content, tuple(parts), body.parts
    )


@ROUTES.delete(
    "/api/v1/admin/spaces/{space_id}/picture",
    "Remove a floor plan image",
    {204: None},
    query=(FLOOR,),
    problems=("unknown-space", "forbidden"),
)
async def remove(context: RequestContext, _: None) -> web.Response:
    command = RemovePicture(_space_in_path(context), context.query.get("floor", ""))
    outcome = await submit(context, command, EmptyBody())
    return empty_response(outcome.index)


@ROUTES.get(
    "/api/v1/spaces/{space_id}/picture",
    "Get a floor plan image",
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
        raise ApiError("not-found")
    extra = (("ETag", f'"{picture.revision}"'), ("Content-Security-Policy", _UNSEEN))
    answer = content_response(
        b"".join(state.spaces.chunks_of(picture)), picture.media_type, context.index, extra=extra
    )
    if context.query.get("revision") == picture.revision:
        answer.headers["Cache-Control"] = "public, max-age=31536000, immutable"
    return answer


def _space_in_path(context: RequestContext) -> str:
    return path_id(context, "space_id", "unknown-space", ascii_only=False)
