"""Floor plan background images: uploaded by administrators, visible to everyone who can see the space."""

import asyncio
from typing import Annotated

from aiohttp import web
from msgspec import Meta

from deskraft.api.auth.handlers import (
    error_of,
    path_id,
    require_admin,
    submit,
    submit_no_content,
    submit_resolved,
)
from deskraft.api.auth.request_context import RequestContext
from deskraft.api.core.problems import ApiError, body_error
from deskraft.api.core.routing.bodies import Body, EmptyBody, Name
from deskraft.api.core.routing.endpoint import Parameter, string_parameter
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
from deskraft.statemachine.outcomes import Outcome
from deskraft.statemachine.spaces.pictures.model import AddPicturePart, PutPicture, RemovePicture, part_id
from deskraft.statemachine.spaces.pictures.rules import has_room
from deskraft.statemachine.state import State
from deskraft.wire.spaces import PicturePartView

# Body size of an image upload: the largest image in base64, plus the rest of the JSON.
MAX_PICTURE_BODY_BYTES = MAX_LARGE_PICTURE_BYTES * 4 // 3 + 1024
# Body size of an image part upload: one part in base64, plus the rest of the JSON.
MAX_PART_BODY_BYTES = MAX_PICTURE_BYTES * 4 // 3 + 1024
MAX_REVISION_CHARACTERS = 40
_PIXEL = "iVBORw0KGgoAAAANSUhEUgAAAAEAAAABCAYAAAAfFcSJAAAADUlEQVR42mNk+M9QDwADhgGAWjR9awAAAABJRU5ErkJggg=="
# This Content-Security-Policy stops an image that is opened directly from running anything.
_UNSEEN = "default-src 'none'; sandbox; frame-ancestors 'none'"


class PictureBody(Body, frozen=True, kw_only=True):
    """A floor plan image, given either inline as `content` or as the ids of previously uploaded `parts`."""

    content: Annotated[
        bytes,
        Meta(description=f"PNG, JPEG or WebP in base64, {MAX_LARGE_PICTURE_BYTES >> 20} MiB at most. Metadata is removed."),
    ] = b""  # fmt: skip
    units: Annotated[
        int,
        Meta(ge=1, le=MAX_PLACE, description="The image's width on the plan, in the plan's unit. Its upper left corner is at 0, 0."),
    ]  # fmt: skip
    parts: Annotated[
        tuple[Name, ...],
        Meta(max_length=MAX_PICTURE_PARTS, description="The ids of the image's uploaded parts, in order."),
    ] = ()


class PicturePartBody(Body, frozen=True):
    """A chunk of an image file."""

    content: Annotated[
        bytes,
        Meta(min_length=1, max_length=MAX_PICTURE_BYTES, description=f"The part's content in base64, {MAX_PICTURE_BYTES >> 10} KiB at most."),
    ]  # fmt: skip


ROUTES = Routes()


FLOOR = string_parameter(
    "floor",
    "The floor's name; if omitted, the main floor.",
    MAX_TITLE_CHARACTERS,
    f"must have {MAX_TITLE_CHARACTERS} characters at most",
    min_length=0,
)


REVISION = Parameter(
    "revision",
    "The image's revision, as the space returns it. With it, the response can be cached indefinitely.",
    {"type": "string", "maxLength": MAX_REVISION_CHARACTERS},
    # Truncate long input, keeping one extra character so that it matches no revision.
    lambda text: text[: MAX_REVISION_CHARACTERS + 1],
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
    """Accepts a PNG, JPEG or WebP image in base64. The image is `units` plan units wide, with its upper left corner at 0, 0.
    Metadata is removed.

    The request body must arrive within two seconds. On a slow connection, upload the file in parts and list their ids in `parts`.
    """
    # Check the role first: a command rejected on apply would still store the image in the log.
    state, user = await require_admin(context)
    if earlier := await _earlier_success(context, state, user.id, body):
        return empty_response(earlier.index)
    prepared: PutPicture | ApiError
    try:
        prepared = await _command_for(context, state, body)
    except ApiError as refusal:
        prepared = refusal

    def build_command(_: State) -> PutPicture:
        # Raise the error only here, so that a retry whose parts were already discarded still gets the original response.
        if isinstance(prepared, ApiError):
            raise prepared
        return prepared

    outcome = await submit_resolved(context, body, build_command, "unknown-space")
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
    """A part that no image uses is deleted after an hour, or earlier if newer parts need the storage."""
    state, user = await require_admin(context)
    earlier = await _earlier_success(context, state, user.id, body)
    outcome = earlier or await submit(context, AddPicturePart(body.content), body)
    return json_response(PicturePartView(part_id(body.content)), outcome.index)


async def _earlier_success(context: RequestContext, state: State, user_id: str, body: Body) -> Outcome | None:
    """Return the stored outcome if this request repeats a successful one. Raises `ApiError`.

    On a thin line, another copy of the image in the log would miss its deadline as the first copy did.
    """
    key = context.idempotency_key()
    if key is None:
        return None
    outcome = state.outcome_of(user_id, key)
    if outcome is None or not outcome.ok:
        return None
    return await context.stored_outcome(body)


async def _uploaded_picture(state: State, body: PictureBody) -> Picture:
    """Return the image from the body's `content` or `parts`, without its metadata. Raises `ApiError`."""
    pointer, stored = "/parts" if body.parts else "/content", state.spaces.picture_parts
    if bool(body.content) == bool(body.parts):
        raise body_error(pointer, "give either content or parts")
    if not stored.keys() >= set(body.parts):
        raise body_error(pointer, "has an unknown or expired part; upload the file again")
    try:
        data = body.content or b"".join(stored[stored_id].content for stored_id in body.parts)
        picture = await asyncio.to_thread(cleaned, data)
    except NotAPictureError as error:
        raise body_error(pointer, str(error)) from None
    if len(picture.content) > MAX_LARGE_PICTURE_BYTES:
        detail = f"has {len(picture.content)} bytes; the limit is {MAX_LARGE_PICTURE_BYTES}"
        raise body_error(pointer, detail)
    return picture


async def _command_for(context: RequestContext, state: State, body: PictureBody) -> PutPicture:
    """Build the `PutPicture` command. A large image is first stored in parts, one log entry per part. Raises `ApiError`."""
    space_id, floor = _space_in_path(context), context.query.get("floor", "")
    media_type, width, height, content = await _uploaded_picture(state, body)
    if space_id not in state.spaces.by_id:
        raise ApiError("unknown-space")
    if not has_room(state, space_id, floor, len(content)):
        limits = f"{MAX_PICTURES} images and {MAX_ALL_PICTURES_BYTES >> 20} MiB"
        raise ApiError("too-many-pictures", f"All plans together may have {limits}. Remove an image first.")
    parts: list[str] = []
    if len(content) > MAX_PICTURE_BYTES or max(width, height) > MAX_PICTURE_PIXELS:
        now_ms = context.services.replica.now_ms()
        for start in range(0, len(content), MAX_PICTURE_BYTES):
            chunk = content[start : start + MAX_PICTURE_BYTES]
            parts.append(part_id(chunk))
            existing = state.spaces.picture_parts.get(parts[-1])
            # Store an old part again, because it could expire before the command is applied.
            if existing is None or existing.at_ms + UNUSED_PICTURE_PART_MS // 2 < now_ms:
                outcome = await context.execute_as_caller(AddPicturePart(chunk), body, None)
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
    return await submit_no_content(context, command, EmptyBody())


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
    """If the query includes the picture's current `revision`, the response may be cached indefinitely."""
    state = await context.read_state()
    space_id = context.request.match_info["space_id"]
    picture = state.spaces.pictures.get(space_id, {}).get(context.query.get("floor", ""))
    if picture is None or is_retired(state, space_id):
        raise ApiError("not-found")
    return image_response(
        context, b"".join(state.spaces.chunks_of(picture)), picture.media_type, picture.revision
    )


def image_response(context: RequestContext, content: bytes, media_type: str, revision: str) -> web.Response:
    """Return an uploaded image. It may be cached indefinitely if the query names its revision."""
    extra = (("ETag", f'"{revision}"'), ("Content-Security-Policy", _UNSEEN))
    response = content_response(content, media_type, context.index, extra=extra)
    if context.query.get("revision") == revision:
        response.headers["Cache-Control"] = "public, max-age=31536000, immutable"
    return response


def _space_in_path(context: RequestContext) -> str:
    return path_id(context, "space_id", "unknown-space", ascii_only=False)
