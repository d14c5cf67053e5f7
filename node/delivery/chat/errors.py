"""Reads why a chat refused a message. Slack answers with one word; Telegram, Mattermost and Teams with JSON."""

from __future__ import annotations

import re
from dataclasses import dataclass
from urllib.parse import urlsplit

import msgspec

from deskraft.node.delivery.mail.content import plain

MAX_REASON_CHARACTERS = 140  # of a chat's own words
_WORD = re.compile(rb"[a-z_]{1,64}")
_SECRET = re.compile(r"[^/?&=:]{16,}")  # a part of a chat's URL that is long enough to be its token
# Errors that come with status 400 although they are about the destination. Current Mattermost wraps a deleted hook's error in
# `general` (server/channels/web/webhook.go), and uses `decode` for a message that it cannot read.
_GONE_CODES = frozenset(
    {
        "web.incoming_webhook.general.app_error",
        "web.incoming_webhook.invalid.app_error",
        "WorkflowTriggerIsNotEnabled",  # Teams: the flow is off, suspended or deleted
    }
)
_GONE_IN_TELEGRAM = re.compile(
    r"chat not found|thread not found|chat was deactivated|not enough rights|have no rights|need administrator rights"
    r"|CHAT_WRITE_FORBIDDEN|TOPIC_(CLOSED|DELETED)"
)


@dataclass(frozen=True)
class ChatError:
    """`chat_is_gone`: no message will be taken at this URL."""

    reason: str = ""
    retry_after_ms: int | None = None
    chat_is_gone: bool = False


class _Details(msgspec.Struct):
    code: object = None
    message: str = ""
    retry_after: int = 0
    migrate_to_chat_id: int = 0


class _Body(msgspec.Struct):
    description: str = ""  # Telegram
    parameters: _Details = msgspec.field(default_factory=_Details)  # Telegram
    id: object = None  # Mattermost
    message: str = ""  # Mattermost
    error: _Details | str = ""  # Teams


def chat_error(body: bytes, url: str) -> ChatError:
    """What the body of a refusal says, without the token in `url`. Any other body says nothing."""
    if _WORD.fullmatch(body.strip()):
        found = _Body(body.strip().decode())
    else:
        try:
            found = msgspec.json.decode(body, type=_Body)
        except (msgspec.DecodeError, UnicodeDecodeError, RecursionError):
            return ChatError()
    nested = found.error if isinstance(found.error, str) else found.error.message
    reason = found.description or found.message or nested
    parts = urlsplit(url)
    for secret in _SECRET.findall(f"{parts.path}?{parts.query}"):
        reason = reason.replace(secret, "(secret)")
    reason = plain(reason)[:MAX_REASON_CHARACTERS]
    code = found.id if isinstance(found.error, str) else found.error.code
    is_gone = (isinstance(code, str) and code in _GONE_CODES) or _GONE_IN_TELEGRAM.search(found.description)
    moved_to = found.parameters.migrate_to_chat_id
    return ChatError(
        f"{reason}; the new chat_id is {moved_to}" if moved_to else reason,
        max(found.parameters.retry_after, 0) * 1000 or None,
        bool(moved_to or is_gone),
    )
