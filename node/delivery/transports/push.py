"""The Web Push transport: sends reminders, and changes by others to a user's bookings, to each of the user's devices.

Push services relay a message without being able to read it. They fail independently, so no failure affects the whole sink. If one device
fails, the message is resent to all of the user's devices; its `tag` makes it replace the first copy. A device that is gone (404, 410) is
skipped until its user removes it or the page registers it again.
"""

from __future__ import annotations

import asyncio

import msgspec

from deskraft.node.delivery import mail_content
from deskraft.node.delivery.transports import Delivered, Delivery, Result, Retry
from deskraft.node.delivery.transports.push_encryption import PushKeys, encrypted, to_bytes
from deskraft.node.delivery.transports.webhook import PostFailedError, WebhookPoster
from deskraft.statemachine.accounts.choices.model import Device
from deskraft.statemachine.delivery.notifications.model import BookingReminded
from deskraft.statemachine.delivery.notifications.rules import devices_to_notify
from deskraft.statemachine.delivery.sinks.model import EventPosition, Sink
from deskraft.statemachine.protocol import Event
from deskraft.statemachine.state import State

KEPT_SECONDS = 12 * 3600  # for a device that is switched off
GONE = frozenset({404, 410})


class PushTransport:
    """See `transports.SinkTransport`. `contact` is the page's URL, sent to the push services for their operators."""

    def __init__(self, keys: PushKeys, contact: str, poster: WebhookPoster) -> None:
        self._keys = keys
        self._contact = contact
        self._poster = poster

    def wants(self, sink: Sink, place: EventPosition, event: Event, state: State) -> bool:
        """Whether any device is to be notified."""
        return bool(devices_to_notify(state, place, event))

    async def deliver(self, delivery: Delivery) -> Result:
        """Notify all devices concurrently."""
        devices = devices_to_notify(delivery.state, delivery.place, delivery.event)
        messages = [(device, self._message(delivery, device)) for device in devices]
        sent = await asyncio.gather(
            *(
                self._send(device, message, delivery.now_ms, delivery.state)
                for device, message in messages
                if message is not None
            )
        )
        failed = next(filter(None, sent), "")
        return Retry(failed) if failed else Delivered()

    async def _send(self, device: Device, message: bytes, now_ms: int, state: State) -> str:
        """Why delivery to a device failed; "" if it succeeded or the device is gone."""
        try:
            signed = self._keys.authorization(
                device.kid, device.endpoint, self._contact, now_ms / 1000, state
            )
        except KeyError:  # its key is lost; the page registers the device again
            return ""
        headers = {
            "Authorization": signed,
            "Content-Encoding": "aes128gcm",
            "Content-Type": "application/octet-stream",
            "TTL": str(KEPT_SECONDS),
        }
        payload = encrypted(message, to_bytes(device.public_key), to_bytes(device.auth))
        try:
            answer = await self._poster.send(device.endpoint, payload, headers, now_ms)
        except PostFailedError as error:
            return str(error)
        return f"answered {answer.status}" if answer.status > 299 and answer.status not in GONE else ""

    def _message(self, delivery: Delivery, device: Device) -> bytes | None:
        event, state = delivery.event, delivery.state
        if isinstance(event, BookingReminded):
            letter = mail_content.reminding(event.booking, state, device.language, delivery.now_ms)
        else:
            letter = mail_content.about(event, state, device.language)
        if letter is None:
            return None
        message = {"title": letter.subject, "body": letter.opening, "tag": delivery.event_id}
        return msgspec.json.encode(message)

    async def close(self) -> None:
        """Let connections go."""
        await self._poster.close()
