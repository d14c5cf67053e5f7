"""Helpers for the webhook endpoints: keys, a client for test deliveries, URL validation."""

import asyncio

from aiohttp import ThreadedResolver

from deskraft.api.core.problems import body_error
from deskraft.node.config.keyring import Keyring
from deskraft.node.delivery.transports.ssrf_guard import AllowedHosts, BadUrlError, refuse_entry, target_of
from deskraft.node.delivery.transports.webhook import WebhookPoster
from deskraft.node.delivery.transports.webhook_signature import SigningKeys

LOOK_UP_SECONDS = 1.0


class WebhookTools:
    """The services that the webhook endpoints need: the host allowlist, the signing keys and the HTTP client."""

    def __init__(self, secret: Keyring, webhook_allow: tuple[str, ...]) -> None:
        self.allowed = AllowedHosts.of(webhook_allow)
        self.keys = SigningKeys(secret)
        self.poster = WebhookPoster(self.allowed)

    async def check(self, url: str) -> None:
        """Raise `ApiError` if the URL is malformed or resolves to a forbidden address. If DNS takes longer than
        LOOK_UP_SECONDS, accept the URL; its address is still checked on every connection.
        """
        try:
            async with asyncio.timeout(LOOK_UP_SECONDS):
                await refuse_entry(target_of(url), self.allowed, ThreadedResolver())
        except BadUrlError as error:
            raise body_error("/url", str(error)) from None
        except TimeoutError:
            return
