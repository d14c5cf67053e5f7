"""A chat service error about the channel pauses all deliveries to that channel. Any other error counts as a failed attempt of that message."""

import msgspec
import pytest

from deskraft.node.delivery.transports import Retry
from deskraft.node.delivery.transports.webhook import WebhookResponse, result_of
from deskraft.statemachine.delivery.sinks.model import Webhook

HOOK = Webhook("https://chat.example.org/hooks/abc", "", (), (), chat="slack")


@pytest.mark.parametrize(
    ("status", "body", "waits"),
    [
        (
            400,
            {"id": "web.incoming_webhook.general.app_error", "message": "Failed to handle the payload"},
            True,
        ),
        (400, {"id": "web.incoming_webhook.invalid.app_error", "message": "Ungültiger Webhook."}, True),
        (501, {"id": "web.incoming_webhook.disabled.app_error"}, True),
        (400, {"error": {"code": "WorkflowTriggerIsNotEnabled", "message": "trigger is not enabled"}}, True),
        (400, {"description": "Bad Request: chat not found"}, True),
        (400, {"description": "Bad Request: not enough rights to send text messages to the chat"}, True),
        (
            400,
            {"id": "web.incoming_webhook.decode.app_error", "message": "Failed to decode the payload"},
            False,
        ),
        (400, {"error": {"code": "InvalidRequestContent"}}, False),
        (400, {"description": "Bad Request: message is too long"}, False),
        (400, {"id": [], "error": {"code": {}}}, False),
    ],
)
def test_chat_delivery_is_paused_by_channel_errors_but_not_by_message_errors(
    status: int, body: object, waits: bool
) -> None:
    result = result_of(WebhookResponse(status, body=msgspec.json.encode(body)), HOOK)
    assert isinstance(result, Retry) and result.away == waits
