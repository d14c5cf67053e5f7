"""Deprecated: see `deskraft.client.admin.webhooks`."""

from deskraft.client.admin.webhooks import BlockingWebhooks, Webhook, Webhooks, WebhookTest, WebhookWithSecret
from deskraft.client.deprecated import warn_moved

__all__ = ["BlockingWebhooks", "Webhook", "WebhookTest", "WebhookWithSecret", "Webhooks"]

warn_moved(__name__, "deskraft.client.admin.webhooks")
