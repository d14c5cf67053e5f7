"""Tests with malformed bytes over a raw connection: the node responds with valid HTTP, never a 500, and stays up."""

import asyncio
import json
import random
from collections.abc import Iterator
from typing import Any

import msgspec
import pytest

from deskraft.api.app import API_ROUTES
from deskraft.api.core.problems import ApiError
from deskraft.api.core.routing.json_body import decode_body
from tests.api.conftest import Node, expect_problem

ODD = [
    b"\xff",
    b"\xff\xfe",
    b"%ff",
    b"%00",
    b"%",
    b"%zz",
    b"\xd1\x8f",
    b"\xed\xa0\x80",
    b"%ed%a0%80",
    b"\x7f",
    b"{",
    b"..",
    b"%2e%2e%2f",
    b"'",
    b'"',
    b"<",
    b"A" * 3000,
]
UNDECODABLE = [
    r'"\ud83d"',
    r'["\ude00"]',
    r'{"\ud83d": 1}',
    r'[{"\ud83d": 1}]',
    r'{"id": "\ud83d"}',
    "1e999",
    "9" * 5000,
]
TARGETS = [
    b"/history?%s=1",
    b"/history?cursor=%s",
    b"/history?limit=%s",
    b"/api/v1/spaces/%s",
    b"/api/v1/bookings/%s",
    b"/%s",
    b"/api/v1/spaces/hq/availability?date=%s",
    b"/api/v1/spaces/%s/availability?date=2026-12-01",
    b"/?consistency=%s",
    b"http://x/%s",
    b"//%s",
]


async def _send(port: int, request: bytes) -> bytes:
    """Send the request and return the response's status line, or empty bytes if the connection closes first."""
    reader, writer = await asyncio.open_connection("127.0.0.1", port)
    try:
        writer.write(request)
        return await asyncio.wait_for(reader.readline(), 3)
    except ConnectionError:
        return b""
    finally:
        writer.close()


def _is_fine(line: bytes) -> bool:
    return line.startswith((b"HTTP/1.1 2", b"HTTP/1.1 4", b"HTTP/1.0 4")) or b" 503 " in line


@pytest.mark.parametrize("target", TARGETS)
async def test_malformed_bytes_in_url_cause_no_server_error(
    node: Node, target: bytes, caplog: pytest.LogCaptureFixture
) -> None:
    token = (await node.user()).encode()
    assert node.client.port is not None
    for odd in ODD:
        address = target.replace(b"%s", odd)
        line = await _send(
            node.client.port,
            b"GET " + address + b" HTTP/1.1\r\nHost: x\r\nAuthorization: Bearer " + token + b"\r\n\r\n",
        )
        assert _is_fine(line), (address, line)
    assert (await node.get("/livez")).status == 200
    assert "internal-error" not in caplog.text


@pytest.mark.parametrize(
    "header",
    [
        b"Authorization: Bearer ",
        b"Authorization: ",
        b"Idempotency-Key: ",
        b"Deskraft-Min-Index: ",
        b"Content-Type: ",
        b"Origin: ",
        b"Expect: ",
        b"Content-Encoding: ",
        b"Content-Length: ",
        b"Transfer-Encoding: ",
        b"Host: ",
    ],
)
async def test_malformed_bytes_in_headers_cause_no_server_error(
    node: Node, header: bytes, caplog: pytest.LogCaptureFixture
) -> None:
    token = (await node.user()).encode()
    assert node.client.port is not None
    signed = b"" if header.startswith(b"Auth") else b"Authorization: Bearer " + token + b"\r\n"
    for odd in ODD:
        body = b'{"booking_id": "x"}'
        length = (
            b""
            if header.startswith((b"Content-Length", b"Transfer"))
            else b"Content-Length: %d\r\n" % len(body)
        )
        head = b"POST /cancel HTTP/1.1\r\n" + signed + length + header + odd + b"\r\n\r\n"
        line = await _send(node.client.port, head + body)
        assert _is_fine(line), (header, odd, line)
    assert (await node.get("/livez")).status == 200
    assert "internal-error" not in caplog.text


@pytest.mark.slow
async def test_randomly_corrupted_bodies_cause_no_server_error(node: Node) -> None:
    token = await node.user()
    good = b'{"seat": "A1", "date": "2026-12-01", "time": "10:00", "space": "hq", "slots": 1}'
    rng = random.Random(7)
    for _ in range(400):
        body = bytearray(good)
        for _ in range(rng.randint(1, 4)):
            match rng.randrange(3):
                case 0:
                    body[rng.randrange(len(body))] = rng.randrange(256)
                case 1:
                    del body[rng.randrange(len(body))]
                case _:
                    body.insert(rng.randrange(len(body)), rng.choice(b'"{}[]:,\\\x00\xff0-eE.'))
        answer = await node.post("/book", bytes(body), token)
        assert answer.status in (201, 400, 409, 422), (bytes(body), await answer.text())


@pytest.mark.parametrize("sign", ["\x00", "\x1b", "\x7f", "\x9b", "\r", "\n", "\u202e", "\u2066", "\u2028"])
async def test_control_characters_are_rejected_in_names_but_not_passwords(node: Node, sign: str) -> None:
    """Names, labels and reasons are shown to other users. Passwords are not, so they may contain any character."""
    admin, user = await node.admin(), await node.user("alice")
    name = f"The {sign}roof"
    for method, path, body, token in (
        ("PATCH", "/api/v1/admin/spaces/hq", {"name": name}, admin),
        ("POST", "/api/v1/admin/spaces/hq/seats", {"id": "Z1", "label": name}, admin),
        ("POST", "/api/v1/bookings/b1/cancel", {"reason": name}, user),
    ):
        answer = await node.client.request(
            method, path, json=body, headers={"Authorization": f"Bearer {token}"}
        )
        problem = await expect_problem(answer, 422, "invalid-body")
        assert "control characters" in problem["errors"][0]["detail"]
    await node.register("bobby", f"a long {sign} phrase")
    assert await node.tokens("bobby", f"a long {sign} phrase")
    emoji = await node.client.patch(
        "/api/v1/admin/spaces/hq", json={"name": "Крыша 👩‍💻"}, headers={"Authorization": f"Bearer {admin}"}
    )
    assert emoji.status == 200


async def test_half_an_emoji_in_a_number_field_is_named(node: Node) -> None:
    body = rb'{"seat": "A1", "date": "2026-12-01", "time": "10:00", "slots": "\ud83d"}'
    problem = await expect_problem(await node.post("/book", body, await node.user()), 422, "invalid-body")
    assert [error["pointer"] for error in problem["errors"]] == ["/slots"]


def _with_one_hole(value: Any) -> Iterator[Any]:
    """Yield copies of a JSON value in which one part, at any depth, is the string HOLE."""
    yield "HOLE"
    if isinstance(value, dict):
        for name, item in value.items():
            yield from (value | {name: changed} for changed in _with_one_hole(item))
    elif isinstance(value, list) and value:
        yield from ([changed] for changed in _with_one_hole(value[0]))


@pytest.mark.slow
@pytest.mark.parametrize("value", UNDECODABLE, ids=lambda value: value[:20])
def test_undecodable_value_in_any_field_is_the_callers_error(value: str) -> None:
    examples = {call.body: call.example or {} for call in API_ROUTES if call.body is not None}
    for kind, example in examples.items():
        each_field = (example | {field.encode_name: "HOLE"} for field in msgspec.structs.fields(kind))
        for body in (*each_field, *_with_one_hole(example)):
            with pytest.raises(ApiError) as refusal:
                decode_body(json.dumps(body).replace('"HOLE"', value).encode(), kind)
            assert json.loads(refusal.value.encode())["status"] in (400, 422)
