"""Tests of Web Push notifications: the RFC 8291 test vector, VAPID signatures, and which users are notified of which events."""

import json
import struct
from collections.abc import AsyncIterator
from contextlib import asynccontextmanager

import jwt
import msgspec
from cryptography.hazmat.primitives.asymmetric import ec
from cryptography.hazmat.primitives.ciphers.aead import AESGCM

from deskraft.node.config.keyring import Keyring
from deskraft.node.delivery.transports import Delivered, Delivery, Rejected, Result, Retry
from deskraft.node.delivery.transports.push import PushTransport
from deskraft.node.delivery.transports.push_encryption import (
    CURVE,
    POINT_BYTES,
    PushKeys,
    _derived,
    _point,
    encrypted,
    is_point,
    to_bytes,
    to_text,
)
from deskraft.node.delivery.transports.ssrf_guard import AllowedHosts
from deskraft.node.delivery.transports.webhook import WebhookPoster
from deskraft.statemachine.accounts.choices.model import AddDevice, Device, SetDeputies
from deskraft.statemachine.booking.front_desk.model import BookFor
from deskraft.statemachine.booking.rooms.model import BookRoom, DeclineMeeting, Invitations, Invitee
from deskraft.statemachine.delivery.sinks.model import Sink
from deskraft.statemachine.protocol import Command
from deskraft.statemachine.record import CELL_MS
from deskraft.statemachine.spaces.spaces.model import SeatDetails
from scripts.tools.model.builders import FREE_CELL, World
from scripts.tools.servers.receiver import Receiver, receiving, responding
from tests.statemachine.support.bookings import book_for

SECRET = Keyring(["a line of the members' secret file, long enough"])
KEYS = PushKeys(SECRET)
PAGE = "https://desks.example"
SINK = Sink("push", "push", "active", None, (0, 0), 0, 0, "1.0")
READER = ec.derive_private_key(
    int.from_bytes(to_bytes("q1dXpw3UpT5VOmu_cf_v6ih07Aems3njxI-JWgLcM94"), "big"), CURVE
)
AUTH = to_bytes("BTBZMqHH6r4Tts7J_aSIgg")
EXAMPLE = (
    "DGv6ra1nlYgDCS1FRnbzlwAAEABBBP4z9KsN6nGRTbVYI_c7VJSPQTBtkgcy27mlmlMoZIIgDll6e3vCYLocInmYWAmS6TlzAC8wEqKK6PBru3jl7A_y"
    "l95bQpu6cVPTpK4Mqgkf1CXztLVBSt2Ks3oZwbuwXPXLWyouBWLVWGNWQexSgSxsj_Qulcy4a-fN"
)


def decrypted(message: bytes) -> bytes:
    """Decrypt a push message as a browser does (RFC 8188, section 2)."""
    salt, (size, length) = message[:16], struct.unpack("!IB", message[16:21])
    sender, sealed = message[21 : 21 + length], message[21 + length :]
    assert (size, length) == (4096, POINT_BYTES)
    shared = READER.exchange(ec.ECDH(), ec.EllipticCurvePublicKey.from_encoded_point(CURVE, sender))
    key = _derived(AUTH, shared, b"WebPush: info\0" + _point(READER.public_key()) + sender, 32)
    content_key = _derived(salt, key, b"Content-Encoding: aes128gcm\0", 16)
    return AESGCM(content_key).decrypt(_derived(salt, key, b"Content-Encoding: nonce\0", 12), sealed, None)[
        :-1
    ]


def test_encryption_matches_rfc_8291_test_vector() -> None:
    own = ec.derive_private_key(
        int.from_bytes(to_bytes("yfWPiYE-n46HLnH0KqZOF1fJJU3MYrct3AELtAQ-oRw"), "big"), CURVE
    )
    result = b"When I grow up, I want to be a watermelon"
    made = encrypted(
        result, _point(READER.public_key()), AUTH, own=own, salt=to_bytes("DGv6ra1nlYgDCS1FRnbzlw")
    )
    assert to_text(made) == EXAMPLE
    assert decrypted(made) == result
    assert is_point(_point(READER.public_key()))
    assert not is_point(b"\x04" + b"\x01" * 64)


def device(receiver: Receiver) -> Device:
    key = to_text(_point(READER.public_key()))
    return Device("d1", receiver.url, key, to_text(AUTH), "en", SECRET.active_kid)


class Received:
    """A test setup in which Ann has a push device that posts to `receiver`, and Bob is her deputy."""

    def __init__(self, receiver: Receiver, transport: PushTransport) -> None:
        self.receiver = receiver
        self.transport = transport
        self.world = World()
        assert self.world.do(AddDevice(device(receiver)), session="s-ann").ok
        assert self.world.do(SetDeputies(("bob",)), session="s-ann").ok

    async def of_last(self) -> list[Result]:
        """Deliver the events of the last command."""
        state, results = self.world.state, []
        for position, event in self.world.applied.events:
            place = (state.index, position)
            if self.transport.wants(SINK, place, event, state):
                delivery = Delivery(SINK, place, event, {}, 1, self.world.now_ms, state)
                results.append(await self.transport.deliver(delivery))
        return results

    def do(self, command: Command, user: str) -> None:
        assert self.world.do(command, session=f"s-{user}").ok


@asynccontextmanager
async def push_service() -> AsyncIterator[Received]:
    async with receiving() as receiver:
        transport = PushTransport(KEYS, PAGE, WebhookPoster(AllowedHosts.of(["127.0.0.1"])))
        try:
            yield Received(receiver, transport)
        finally:
            await transport.close()


async def test_booking_made_on_behalf_of_user_sends_them_signed_push_notification() -> None:
    async with push_service() as result:
        assert book_for(result.world).ok
        assert await result.of_last() == [Delivered()]
        (sent,) = result.receiver.received
        message = json.loads(decrypted(sent.body))
        assert message["title"].startswith("Booked: ")
        assert message["body"] == "This desk was booked on your behalf by someone you authorised."
        scheme, token, key = sent.headers["authorization"].replace(",", "").split(" ")
        public = to_bytes(key.removeprefix("k="))
        assert (scheme, public) == ("vapid", KEYS.public(SECRET.active_kid))
        claims = jwt.decode(
            token.removeprefix("t="),
            ec.EllipticCurvePublicKey.from_encoded_point(CURVE, public),
            ["ES256"],
            audience=f"http://127.0.0.1:{result.receiver.port}",
            options={"verify_exp": False},
        )
        assert claims["sub"] == PAGE


async def test_own_booking_sends_no_push() -> None:
    async with push_service() as result:
        booking = result.world.booking("b2", "A2", FREE_CELL)
        result.do(BookFor("ann", "", "", booking), "ann")
        assert await result.of_last() == []


async def test_expired_subscription_is_ignored_and_service_outage_is_retried() -> None:
    """HTTP 410 (the subscription is gone) counts as delivered, and HTTP 503 is retried."""
    async with push_service() as result:
        assert book_for(result.world).ok
        result.receiver.behave = responding(410)
        assert await result.of_last() == [Delivered()]
        result.receiver.behave = responding(503)
        assert await result.of_last() == [Retry("answered 503")]


async def test_push_is_urgent_and_expires_with_its_booking() -> None:
    async with push_service() as result:
        assert book_for(result.world).ok
        (booking,) = result.world.state.bookings.by_id.values()
        for seconds_left in (86_400, 900, -60):
            result.world.now_ms = booking.end_cell * CELL_MS - seconds_left * 1000
            assert await result.of_last() == [Delivered()]
        headers = [each.headers for each in result.receiver.received]
        assert [each["ttl"] for each in headers] == ["43200", "900", "0"]
        assert {each["urgency"] for each in headers} == {"high"}
        tokens = [each["authorization"] for each in headers]
        assert tokens[0] != tokens[1] == tokens[2]


async def test_retry_for_failing_device_does_not_resend_to_other_devices() -> None:
    async with push_service() as result, receiving() as failing:
        result.do(AddDevice(msgspec.structs.replace(device(failing), id="d2")), "ann")
        assert book_for(result.world).ok
        failing.behave = responding(429, Retry_After="30")
        assert await result.of_last() == [Retry("answered 429", 30_000)]
        failing.behave = responding(403)
        assert await result.of_last() == [Rejected("answered 403")]
        assert (len(result.receiver.received), len(failing.received)) == (1, 2)


async def test_attendee_is_notified_of_invitation_and_organiser_is_notified_if_it_is_declined() -> None:
    async with push_service() as result:
        world = result.world
        world.state.put_seat_details(SeatDetails("hq", "A1", "A1", kind="room", capacity=4))
        result.do(AddDevice(device(result.receiver)), "bob")
        request = BookFor("", "", "", world.booking("m1"), subject="Budget")
        for command, user in (
            (BookRoom(request, Invitations((Invitee("bob"),))), "ann"),
            (DeclineMeeting("m1"), "bob"),
        ):
            result.do(command, user)
            await result.of_last()
            world.batch()
            await result.of_last()
        titles = [json.loads(decrypted(sent.body))["title"] for sent in result.receiver.received]
        assert [title.partition(" · ")[0] for title in titles] == [
            "Invitation: Budget",
            "bob declined: Budget",
        ]
