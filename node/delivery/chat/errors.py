"""Parses the error responses of chat services. Slack responds with a single word; Telegram, Mattermost and Teams with JSON."""

import re
from codecs import BOM_UTF8
from dataclasses import dataclass
from urllib.parse import urlsplit

import msgspec

from deskraft.node.delivery.mail.content import plain

MAX_REASON_CHARACTERS = 140  # The chat service's error text is truncated to this length.
_WORD = re.compile(rb"[a-z_]{1,64}")
_SECRET = re.compile(r"[^/?&=:]{16,}")  # Matches any part of a chat URL that is long enough to be its token.
# Error codes that come with status 400 although they mean that the destination is gone. Current Mattermost wraps a deleted
# hook's error in `general` (server/channels/web/webhook.go), and uses `decode` for a message that it cannot parse.
_GONE_CODES = frozenset(
    {
        "web.incoming_webhook.general.app_error",
        "web.incoming_webhook.invalid.app_error",
        "WorkflowTriggerIsNotEnabled",  # Teams: the flow is turned off, suspended or deleted.
    }
)
_GONE_IN_TELEGRAM = re.compile(
    r"chat not found|thread not found|chat was deactivated|not enough rights|have no rights|need administrator rights"
    r"|CHAT_WRITE_FORBIDDEN|TOPIC_(CLOSED|DELETED)"
)


@dataclass(frozen=True)
class ChatError:
    """A chat service's parsed error. `chat_is_gone` means that this URL will not accept any further message."""

    reason: str = ""
    retry_after_ms: int | None = None
    chat_is_gone: bool = False


class _Details(msgspec.Struct):
    code: object = None
    message: str = ""
    retry_after: int = 0
    migrate_to_chat_id: int = 0


class _Body(msgspec.Struct):
    description: str = ""  # Set by Telegram.
    parameters: _Details = msgspec.field(default_factory=_Details)  # Set by Telegram.
    id: object = None  # Set by Mattermost.
    message: str = ""  # Set by Mattermost.
    error: _Details | str = ""  # Set by Teams.


def chat_error(body: bytes, url: str) -> ChatError:
    """Parse a chat service's error response, masking any token from `url`. An unrecognised body gives an empty `ChatError`."""
    if _WORD.fullmatch(body.strip()):
        parsed = _Body(body.strip().decode())
    else:
        try:
            parsed = msgspec.json.decode(body.removeprefix(BOM_UTF8), type=_Body)
        except msgspec.DecodeError, UnicodeDecodeError, RecursionError:
            return ChatError()
    nested = parsed.error if isinstance(parsed.error, str) else parsed.error.message
    reason = parsed.description or parsed.message or nested
    parts = urlsplit(url)
    for secret in _SECRET.findall(f"{parts.path}?{parts.query}"):
        reason = reason.replace(secret, "(secret)")
    reason = plain(reason)[:MAX_REASON_CHARACTERS]
    code = parsed.id if isinstance(parsed.error, str) else parsed.error.code
    is_gone = (isinstance(code, str) and code in _GONE_CODES) or _GONE_IN_TELEGRAM.search(parsed.description)
    moved_to = parsed.parameters.migrate_to_chat_id
    return ChatError(
        f"{reason}; the new chat_id is {moved_to}" if moved_to else reason,
        max(parsed.parameters.retry_after, 0) * 1000 or None,
        bool(moved_to or is_gone),
    )
