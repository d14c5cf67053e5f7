"""Deprecated: see `deskraft.client.admin.webhooks`."""

from deskraft.client.admin import webhooks
from deskraft.client.admin.webhooks import BlockingWebhooks, Webhook, Webhooks, WebhookTest

from ._constructors import former

__all__ = ["BlockingWebhooks", "Webhook", "WebhookTest", "WebhookWithSecret", "Webhooks"]

WebhookWithSecret = former(
    webhooks.WebhookWithSecret,
    "id url description types space_ids state created_at told_through "
    "delivered waiting dead_letters missed dropped troubled_since why old_secret_until secret",
    "",
)
