"""Encryption of chat webhook URLs, which are credentials and so are stored encrypted from rules version 3 on.

`Webhook.url` then holds only the scheme and host, and `sealed_url` holds the full URL, encrypted with a data key (`node.config.data_keys`).
"""

from urllib.parse import urlsplit

from msgspec import structs

from deskraft.node.config import data_keys
from deskraft.node.config.keyring import Keyring
from deskraft.statemachine.delivery.sinks.model import Webhook
from deskraft.statemachine.state import State

LOST = "its address was encrypted under a line that is no longer in the secret file: set its URL again"


def masked_url(url: str) -> str:
    """Return the URL's scheme and host, with an ellipsis in place of the path and query."""
    parts = urlsplit(url)
    return f"{parts.scheme}://{parts.netloc.rpartition('@')[2]}/…"


def label_of(sink_id: str) -> str:
    """Return the encryption label (associated data) that binds an encrypted URL to its webhook."""
    return f"chat url {sink_id}"


def unsealed(secret: Keyring, state: State, sink_id: str, webhook: Webhook) -> Webhook | None:
    """Return the webhook with its full URL decrypted, or None if its data key is lost."""
    if not webhook.sealed_url:
        return webhook
    url = data_keys.decrypt(secret, state, webhook.sealed_url, label_of(sink_id))
    return None if url is None else structs.replace(webhook, url=url.decode(), sealed_url=b"")
