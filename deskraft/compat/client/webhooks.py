"""Deprecated: see `deskraft.client.admin.webhooks`."""

from deskraft.client.admin import webhooks
from deskraft.client.admin.webhooks import WebhookTest

from ._constructors import former
from ._lists import with_lists

__all__ = ["BlockingWebhooks", "Webhook", "WebhookTest", "WebhookWithSecret", "Webhooks"]

WebhookWithSecret = former(
    with_lists(webhooks.WebhookWithSecret),
    "id url description types space_ids state created_at told_through "
    "delivered waiting dead_letters missed dropped troubled_since why old_secret_until secret",
    "",
)

Webhook = with_lists(webhooks.Webhook)
Webhooks = with_lists(webhooks.Webhooks)
BlockingWebhooks = with_lists(webhooks.BlockingWebhooks)
