"""The node with webhooks of the delivery tests, for the secrets that webhooks hold."""

from tests.api.delivery.conftest import webhook_node

__all__ = ["webhook_node"]
