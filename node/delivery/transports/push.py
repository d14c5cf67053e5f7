"""The Web Push transport: sends reminders, and other people's changes to a user's bookings and meetings, to each of the user's devices.

Push services relay a message without being able to read it. They fail independently, so no failure affects the whole sink. A
retry goes only to the devices that failed. The leader tracks them in memory, so after a failover all devices get the message
again; its `tag` makes it replace the first copy. A device that is gone (404, 410) is skipped until its user removes it or the
page registers it again.
"""

import asyncio

import msgspec

from deskraft.node.delivery.localization import reader_of
from deskraft.node.delivery.mail import content as mail_content
from deskraft.node.delivery.mail.meetings import MeetingEvent, meeting_email
from deskraft.node.delivery.transports import Delivered, Delivery, Rejected, Result, Retry
from deskraft.node.delivery.transports.push_encryption import PushKeys, encrypted, to_bytes
from deskraft.node.delivery.transports.webhook import PostFailedError, WebhookPoster
from deskraft.node.delivery.visits import as_early_end
from deskraft.statemachine.accounts.choices.model import Device
from deskraft.statemachine.booking.bookings.model import Booking
from deskraft.statemachine.delivery.notifications.model import BookingReminded
from deskraft.statemachine.delivery.notifications.rules import devices_to_notify, user_to_push
from deskraft.statemachine.delivery.sinks.model import EventPosition, Sink
from deskraft.statemachine.protocol import Event
from deskraft.statemachine.record import CELL_MS
from deskraft.statemachine.state import State

# How long the push service keeps a message for an offline device; less if the booking ends earlier.
KEPT_SECONDS = 12 * 3600
MAX_REMEMBERED = 2_000  # The maximum number of tracked events that have reached only some of their devices.
GONE = frozenset({404, 410})
# Statuses that are not retried, because the same request would be rejected again.
REFUSED = frozenset({400, 401, 403, 413})


class PushTransport:
    """Delivers events as Web Push messages. `contact` is the page's URL, which is sent to the push services for their operators."""

    def __init__(self, keys: PushKeys, contact: str, poster: WebhookPoster) -> None:
        self._keys = keys
        self._contact = contact
        self._poster = poster
        # For each partly delivered event, the endpoints that have received it.
        self._reached: dict[EventPosition, set[str]] = {}

    def wants(self, sink: Sink, place: EventPosition, event: Event, state: State) -> bool:
        """Return whether any device should be notified of the event."""
        return bool(devices_to_notify(state, place, event))

    async def deliver(self, delivery: Delivery) -> Result:
        """Concurrently notify the devices that do not have the message yet."""
        reached = self._reached.pop(delivery.place, set())
        messages = [
            (device, message)
            for device in devices_to_notify(delivery.state, delivery.place, delivery.event)
            if device.endpoint not in reached and (message := self._message(delivery, device)) is not None
        ]
        results = await asyncio.gather(
            *(self._send(device, message, delivery) for device, message in messages)
        )
        failures = [result for result in results if not isinstance(result, Delivered)]
        if not failures:
            return Delivered()
        self._reached[delivery.place] = reached | {
            device.endpoint
            for (device, _), result in zip(messages, results, strict=True)
            if isinstance(result, Delivered)
        }
        if len(self._reached) > MAX_REMEMBERED:
            del self._reached[next(iter(self._reached))]
        retries = [failure for failure in failures if isinstance(failure, Retry)]
        return max(retries, key=lambda retry: retry.after_ms or 0) if retries else failures[0]

    async def _send(self, device: Device, message: bytes, delivery: Delivery) -> Result:
        """Make one attempt to send the message to one device. A device that is gone counts as delivered."""
        now_ms, state = delivery.now_ms, delivery.state
        try:
            authorization = self._keys.authorization(
                device.kid, device.endpoint, self._contact, now_ms / 1000, state
            )
        except KeyError:  # The device's signing key is lost; the web page will register the device again.
            return Delivered()
        headers = {
            "Authorization": authorization,
            "Content-Encoding": "aes128gcm",
            "Content-Type": "application/octet-stream",
            "TTL": str(_time_to_live(delivery)),
            "Urgency": "high",  # Android devices in Doze mode delay messages of any lower urgency.
        }
        payload = encrypted(message, to_bytes(device.public_key), to_bytes(device.auth))
        try:
            response = await self._poster.send(device.endpoint, payload, headers, now_ms)
        except PostFailedError as error:
            return Retry(str(error))
        if response.status <= 299 or response.status in GONE:
            return Delivered()
        why = f"answered {response.status}"
        return Rejected(why) if response.status in REFUSED else Retry(why, response.retry_after_ms)

    def _message(self, delivery: Delivery, device: Device) -> bytes | None:
        state = delivery.state
        event = as_early_end(state, delivery.event)
        reader = reader_of(state, device.language, user_to_push(event))
        if isinstance(event, MeetingEvent):
            email = meeting_email(event, state, reader, delivery.now_ms)
        elif isinstance(event, BookingReminded):
            email = mail_content.reminding(event.booking, state, reader, delivery.now_ms)
        else:
            email = mail_content.about(event, state, reader)
        if email is None:
            return None
        message = {"title": email.subject, "body": email.opening, "tag": delivery.message_id}
        return msgspec.json.encode({**message, "data": {"booking_id": email.booking_id or None}})

    async def close(self) -> None:
        """Close the HTTP connections to the push services."""
        await self._poster.close()


def _time_to_live(delivery: Delivery) -> int:
    """Return the message's TTL: the seconds until the booking ends, before or after a move, whichever is later.

    A TTL of 0 means "deliver now or never" (RFC 8030, 5.2).
    """
    bookings = (getattr(delivery.event, name, None) for name in ("booking", "before"))
    end_ms = max(booking.end_cell for booking in bookings if isinstance(booking, Booking)) * CELL_MS
    return max(0, min(KEPT_SECONDS, (end_ms - delivery.now_ms) // 1000))
