"""Helpers for the webhook endpoints: keys, a client for test deliveries, URL validation."""

from __future__ import annotations

import asyncio

from aiohttp import ThreadedResolver

from deskraft.api.core.problems import ApiError
from deskraft.node.config.keyring import Keyring
from deskraft.node.delivery.transports.ssrf_guard import AllowedHosts, BadUrlError, refuse_entry, target_of
from deskraft.node.delivery.transports.webhook import WebhookPoster
from deskraft.node.delivery.transports.webhook_signature import SigningKeys

LOOK_UP_SECONDS = 1.0


class WebhookTools:
    """Dependencies of the webhook endpoints, other than the log."""

    def __init__(self, secret: Keyring, webhook_allow: tuple[str, ...]) -> None:
        self.allowed = AllowedHosts.of(webhook_allow)
        self.keys = SigningKeys(secret)
        self.poster = WebhookPoster(self.allowed)

    async def check(self, url: str) -> None:
        """Refuse what could never be sent to. Raises `ApiError`."""
        try:
            async with asyncio.timeout(LOOK_UP_SECONDS):
                await refuse_entry(target_of(url), self.allowed, ThreadedResolver())
        except BadUrlError as error:
            raise ApiError("invalid-body", errors=[("/url", str(error))]) from None
        except TimeoutError:
            return
