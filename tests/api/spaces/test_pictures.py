"""Tests for floor plan background images: upload validation, metadata removal and serving."""

import random
import struct
from base64 import b64encode
from pathlib import Path
from typing import Any

import pytest

from deskraft.api.spaces.pictures.files import NotAPictureError, cleaned
from deskraft.statemachine.limits import MAX_LARGE_PICTURE_BYTES, MAX_PICTURE_BYTES
from deskraft.statemachine.spaces.pictures import rules
from tests.api.conftest import Node, expect_problem
from tests.api.support.files import PRIVATE_METADATA, png, png_chunk
from tests.api.support.paths import HQ
from tests.api.support.responses import expect_ok
from tests.api.support.spaces import get_space

PICTURE = "/api/v1/spaces/hq/picture"


def segment(marker: int, data: bytes) -> bytes:
    return bytes([0xFF, marker]) + struct.pack(">H", len(data) + 2) + data


def jpeg(*more: bytes) -> bytes:
    """Build a structurally valid JPEG with two scans; the first contains a restart marker and a stuffed byte."""
    frame = segment(0xC0, b"\x08" + struct.pack(">HH", 3, 2) + b"\x01\x01\x11\x00")
    scans = (
        segment(0xDA, b"\x01\x01\x00\x00\x3f\x00") + b"ab\xff\x00\xff\xd0cd" + segment(0xDA, b"\x01") + b"ef"
    )
    return (
        b"\xff\xd8"
        + segment(0xE0, b"JFIF\x00")
        + b"".join(more)
        + segment(0xDB, b"q")
        + frame
        + scans
        + b"\xff\xd9"
    )


def riff(*chunks: tuple[bytes, bytes]) -> bytes:
    body = b"".join(k + struct.pack("<I", len(d)) + d + bytes(len(d) % 2) for k, d in chunks)
    return b"RIFF" + struct.pack("<I", len(body) + 4) + b"WEBP" + body


LOSSLESS = (b"VP8L", b"\x2f" + struct.pack("<I", 1 | 2 << 14) + b"xyz")
LOSSY = (b"VP8 ", b"\x00\x00\x00\x9d\x01\x2a" + struct.pack("<HH", 2, 3) + b"xyz")
CANVAS = (b"VP8X", b"\x3c\x00\x00\x00" + b"\x01\x00\x00" + b"\x02\x00\x00")


@pytest.mark.parametrize(
    ("data", "plain", "media_type"),
    [
        (
            png(2, 3, png_chunk(b"tEXt", PRIVATE_METADATA), png_chunk(b"eXIf", PRIVATE_METADATA))
            + PRIVATE_METADATA,
            png(),
            "image/png",
        ),
        (
            jpeg(segment(0xE1, b"Exif\x00\x00" + PRIVATE_METADATA), segment(0xFE, PRIVATE_METADATA))
            + PRIVATE_METADATA,
            jpeg(),
            "image/jpeg",
        ),
        (riff(LOSSLESS, (b"XMP ", PRIVATE_METADATA)) + PRIVATE_METADATA, riff(LOSSLESS), "image/webp"),
        (
            riff(CANVAS, LOSSY, (b"EXIF", PRIVATE_METADATA)),
            riff((b"VP8X", b"\x10" + CANVAS[1][1:]), LOSSY),
            "image/webp",
        ),
    ],
    ids=["png", "jpeg", "webp", "webp-extended"],
)
def test_metadata_and_trailing_bytes_are_stripped_from_image(
    data: bytes, plain: bytes, media_type: str
) -> None:
    picture = cleaned(data)
    assert (picture.media_type, picture.width, picture.height) == (media_type, 2, 3)
    assert picture.content == plain
    assert cleaned(plain) == picture


def test_clean_image_is_unchanged() -> None:
    data = (Path(__file__).resolve().parents[3] / "docs/pictures/admin-plan.en.webp").read_bytes()
    picture = cleaned(data)
    assert picture.content == data
    assert picture.width > picture.height > 100


@pytest.mark.parametrize("whole", [png(), jpeg(), riff(LOSSLESS), riff(CANVAS, LOSSY)])
def test_truncated_image_is_rejected(whole: bytes) -> None:
    for length in range(len(whole)):
        with pytest.raises(NotAPictureError):
            cleaned(whole[:length])


@pytest.mark.parametrize(
    "data", [b"", b"<svg onload='alert(1)'/>", b"GIF89a", png(9_000, 1), png(0, 1), riff((b"ANIM", b"x"), LOSSY), riff(CANVAS)]
)  # fmt: skip
def test_unsupported_image_format_or_size_is_rejected(data: bytes) -> None:
    with pytest.raises(NotAPictureError):
        cleaned(data)


def body(data: bytes, **more: Any) -> dict[str, Any]:
    return {"content": b64encode(data).decode(), "units": 16} | more


async def test_floor_plan_picture_is_uploaded_served_and_deleted(node: Node) -> None:
    admin, alice = await node.admin(), await node.user()
    path = HQ + "/picture?floor=2"
    before = (await node.get("/api/v1/spaces/hq")).headers["ETag"]
    assert (await node.put(path, body(png()), admin)).status == 204
    await expect_problem(await node.put(path, body(png()), alice), 403, "forbidden")
    (shown,) = (await get_space(node))["pictures"]
    assert shown == {"floor": "2", "width": 2, "height": 3, "units": 16, "revision": shown["revision"]}
    assert (await node.get("/api/v1/spaces/hq")).headers["ETag"] != before
    answer = await node.get(f"{PICTURE}?floor=2")
    assert (answer.status, answer.content_type, await answer.read()) == (200, "image/png", png())
    assert answer.headers["X-Content-Type-Options"] == "nosniff"
    assert "sandbox" in answer.headers["Content-Security-Policy"]
    tag = {"If_None_Match": answer.headers["ETag"]}
    assert (await node.get(f"{PICTURE}?floor=2", **tag)).status == 304
    kept = await node.get(f"{PICTURE}?floor=2&revision={shown['revision']}")
    assert "immutable" in kept.headers["Cache-Control"] and answer.headers["Cache-Control"] == "no-cache"
    await expect_problem(await node.get(PICTURE), 404, "not-found")
    assert (await node.client.delete(path, headers={"Authorization": f"Bearer {admin}"})).status == 204
    assert not (await get_space(node))["pictures"]


@pytest.mark.system
@pytest.mark.filterwarnings("ignore:Sending a large body directly")
async def test_invalid_oversized_or_unauthorised_picture_upload_is_rejected(node: Node) -> None:
    admin = await node.admin()
    large = png(2, 3, *[png_chunk(b"IDAT", bytes(MAX_LARGE_PICTURE_BYTES))])
    for wrong in (
        body(b"<svg/>"),
        body(png(), units=0),
        {"content": "?", "units": 1},
        {"units": 1},
        {"parts": ["x"], "units": 1},
        body(large),
    ):
        await expect_problem(await node.put(HQ + "/picture", wrong, admin), 422, "invalid-body")
    await expect_problem(await node.put(HQ + "/picture", body(large * 2), admin), 413, "body-too-large")
    await expect_problem(
        await node.put(HQ + "/picture", {"parts": [[]] * 2_000}, admin), 413, "body-too-large"
    )
    whole = body(png(2, 3, png_chunk(b"IDAT", bytes(MAX_PICTURE_BYTES - 200))))
    assert (await node.put(HQ + "/picture", whole, admin)).status == 204
    await expect_problem(await node.post("/book", body(large), admin), 413, "body-too-large")
    user = await node.user()
    before = node.replica.state.index
    await expect_problem(await node.put(HQ + "/picture", whole, user), 403, "forbidden")
    assert node.replica.state.index == before, "nobody else fills the log with pictures"


async def test_seat_floor_and_rotation_can_be_set(node: Node) -> None:
    admin = await node.admin()
    await expect_ok(await node.patch(HQ + "/seats/A1", {"floor": "2", "turn": 90}, admin))
    await expect_ok(await node.post(HQ + "/seats", {"id": "N1", "floor": "3"}, admin), 201)
    seats = (await get_space(node))["seats"]
    assert [(each["floor"], each["turn"]) for each in (seats[0], seats[1], seats[-1])] == [
        ("2", 90),
        (None, 0),
        ("3", 0),
    ]
    await expect_ok(await node.patch(HQ + "/seats/A1", {"floor": ""}, admin))
    assert (await get_space(node))["seats"][0]["floor"] is None


def large_png(*more: bytes) -> bytes:
    return png(6_000, 4_000, *more, png_chunk(b"IDAT", random.Random(1).randbytes(3 * MAX_PICTURE_BYTES)))


@pytest.mark.slow
async def test_large_image_can_be_uploaded_in_one_request(node: Node) -> None:
    admin = await node.admin()
    assert (await node.put(HQ + "/picture", body(large_png()), admin)).status == 204
    assert await (await node.get(PICTURE)).read() == large_png()
    assert len(node.replica.state.spaces.picture_parts) == 4
    assert (await node.put(HQ + "/picture", body(png(8_000, 2)), admin)).status == 204
    assert await (await node.get(PICTURE)).read() == png(8_000, 2)
    assert len(node.replica.state.spaces.picture_parts) == 1


async def test_multipart_image_upload_strips_metadata_and_is_idempotent(node: Node) -> None:
    admin, data, parts = await node.admin(), large_png(png_chunk(b"tEXt", PRIVATE_METADATA)), []
    for at in range(0, len(data), MAX_PICTURE_BYTES):
        part = {"content": b64encode(data[at : at + MAX_PICTURE_BYTES]).decode()}
        parts.append((await expect_ok(await node.post("/api/v1/admin/picture-parts", part, admin)))["id"])
    await expect_problem(
        await node.post("/api/v1/admin/picture-parts", part, await node.user()), 403, "forbidden"
    )
    headers = {"Authorization": f"Bearer {admin}", "Idempotency-Key": "upload-1"}
    for _ in range(2):
        answer = await node.client.put(HQ + "/picture", json={"parts": parts, "units": 16}, headers=headers)
        assert answer.status == 204
    assert await (await node.get(PICTURE)).read() == large_png()
    assert not any(
        PRIVATE_METADATA in part.content for part in node.replica.state.spaces.picture_parts.values()
    )


@pytest.mark.parametrize(
    ("method", "path", "fields", "status"),
    [("POST", "/api/v1/admin/picture-parts", {}, 200), ("PUT", HQ + "/picture", {"units": 16}, 204)],
)
async def test_repeated_upload_adds_no_copy_to_the_log(node: Node, method, path, fields, status) -> None:
    headers = {"Authorization": f"Bearer {await node.admin()}", "Idempotency-Key": "upload-1"}

    async def upload(data):
        content = {"content": b64encode(data).decode()}
        return await node.client.request(method, path, json=content | fields, headers=headers)

    first = await upload(png())
    index = node.replica.state.index
    repeat = await upload(png())
    assert first.status == repeat.status == status
    assert await repeat.read() == await first.read()
    assert node.replica.state.index == index
    await expect_problem(await upload(png(5, 5)), 422, "key-reused")


async def test_repeated_upload_gets_its_stored_refusal(node: Node, monkeypatch) -> None:
    admin = await node.admin()
    body = {"content": b64encode(png()).decode(), "units": 16}
    with monkeypatch.context() as patch:
        # Another upload takes the last room between the handler's check and the state machine's.
        patch.setattr(rules, "has_room", lambda *_: False)
        first = await node.put(HQ + "/picture", body, admin, Idempotency_Key="upload-1")
    repeat = await node.put(HQ + "/picture", body, admin, Idempotency_Key="upload-1")
    for response in (first, repeat):
        await expect_problem(response, 409, "too-many-pictures")
    assert (await node.get(PICTURE)).status == 404


async def test_patching_only_x_and_y_keeps_seat_size(node: Node) -> None:
    admin = await node.admin()
    shape = {"width": 160, "height": 80, "offset_x": 25, "offset_y": 50}
    await expect_ok(await node.patch(HQ + "/seats/A1", {"x": 1, "y": 1, **shape}, admin))
    await expect_ok(await node.patch(HQ + "/seats/A1", {"x": 3, "y": 4}, admin))
    assert (await get_space(node))["seats"][0].items() >= {"x": 3, "y": 4, **shape}.items()
    await expect_problem(await node.patch(HQ + "/seats/A1", {"width": -1}, admin), 422, "invalid-body")
