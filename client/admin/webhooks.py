"""Administration of webhooks, available as `Client.webhooks` on both clients.

    webhook = await client.webhooks.create("https://example.org/hook", types=["deskraft.booking"])
    store(webhook.secret)  # returned only once
    print(await client.webhooks.test(webhook.id))

The methods raise Refused: "forbidden" for non-administrators, "sink-not-found", and "invalid-body" for a URL that is not allowed.
"""

from collections.abc import Sequence
lazy from urllib.parse import quote

from deskraft.client._blocking import Blocking, Section, call
from deskraft.wire import webhooks

_PATH = "/api/v1/admin/webhooks"

Webhook = webhooks.WebhookView
WebhookWithSecret = webhooks.WebhookWithSecretView
WebhookTest = webhooks.WebhookTestView


class Webhooks(Section):
    """The asynchronous API for webhooks."""

    async def all(self) -> list[Webhook]:
        """Return all webhooks, oldest first."""
        return (await self._client.send("GET", _PATH, None, webhooks.WebhooksView)).items

    async def get(self, webhook_id: str) -> Webhook:
        """Return the webhook with this id."""
        return await self._client.send("GET", _path(webhook_id), None, Webhook)

    async def create(
        self,
        url: str,
        *,
        description: str = "",
        types: Sequence[str] = (),
        space_ids: Sequence[str] = (),
        chat: str | None = None,
        language: str = "en",
        key: str | None = None,
    ) -> WebhookWithSecret:
        """Create a webhook that delivers new events to `url`. `types`, which also match as prefixes, and `space_ids` filter the
        events; by default all are sent. With `chat` ("slack", "mattermost", "teams", "telegram"), events are sent as text
        messages in `language`.
        """
        body: dict[str, object] = {
            "url": url, "description": description, "types": list(types), "space_ids": list(space_ids)
        }  # fmt: skip
        if chat is not None:
            body |= {"chat": chat, "language": language}
        return await self._client.send("POST", _PATH, body, WebhookWithSecret, key=key)

    async def revise(
        self,
        webhook_id: str,
        *,
        url: str | None = None,
        description: str | None = None,
        types: Sequence[str] | None = None,
        space_ids: Sequence[str] | None = None,
        key: str | None = None,
    ) -> Webhook:
        """Change a webhook; omitted arguments stay as they are."""
        changes = {"url": url, "description": description, "types": types, "space_ids": space_ids}
        body = {name: value for name, value in changes.items() if value is not None}
        return await self._client.send("PATCH", _path(webhook_id), body, Webhook, key=key)

    async def pause(self, webhook_id: str, *, key: str | None = None) -> Webhook:
        """Pause delivery to a webhook. Undelivered events are kept until they expire from the event feed."""
        return await self._client.send("PATCH", _path(webhook_id), {"state": "paused"}, Webhook, key=key)

    async def resume(self, webhook_id: str, *, key: str | None = None) -> Webhook:
        """Resume delivery from where it stopped. This also re-enables a webhook that was disabled by a 410 response."""
        return await self._client.send("PATCH", _path(webhook_id), {"state": "active"}, Webhook, key=key)

    async def rotate(
        self, webhook_id: str, *, overlap_hours: int = 24, key: str | None = None
    ) -> WebhookWithSecret:
        """Create a new signing secret. For `overlap_hours`, deliveries are also signed with the old secret."""
        body = {"overlap_hours": overlap_hours}
        return await self._client.send(
            "POST", f"{_path(webhook_id)}/rotate", body, WebhookWithSecret, key=key
        )

    async def test(self, webhook_id: str, *, key: str | None = None) -> WebhookTest:
        """Send a test event now."""
        return await self._client.send("POST", f"{_path(webhook_id)}/test", {}, WebhookTest, key=key)

    async def remove(self, webhook_id: str, *, key: str | None = None) -> None:
        """Delete a webhook and its pending events."""
        await self._client.send_no_content("DELETE", _path(webhook_id), None, key=key)


def _path(webhook_id: str) -> str:
    return f"{_PATH}/{quote(webhook_id, safe='')}"


class BlockingWebhooks(Blocking):
    """The blocking version of `Webhooks`."""

    all = call(Webhooks.all)
    get = call(Webhooks.get)
    create = call(Webhooks.create)
    revise = call(Webhooks.revise)
    pause = call(Webhooks.pause)
    resume = call(Webhooks.resume)
    rotate = call(Webhooks.rotate)
    test = call(Webhooks.test)
    remove = call(Webhooks.remove)
