"""Access tokens as programs hold them: `dk_`, 43 letters and digits that are the secret, and 6 that are its checksum.

The prefix and checksum let secret scanners recognise a leaked token offline, without false positives. A node verifies the checksum
before any lookup, so a mistyped or invented token costs nothing.
"""

from __future__ import annotations

import asyncio
import base64
import contextlib
import zlib

from deskraft.node.config.derived_secrets import hash_of
from deskraft.node.replica import OutcomeUnknownError, OverloadedError, Replica, UnavailableError
from deskraft.statemachine.accounts.tokens.model import AccessToken, NoteTokenUse
from deskraft.statemachine.limits import TOKEN_USE_NOTED_MS

PREFIX = "dk_"
_SECRET_CHARACTERS = 43  # 256 bits to the base of 62
_CHECKSUM_CHARACTERS = 6
_DIGITS = "0123456789ABCDEFGHIJKLMNOPQRSTUVWXYZabcdefghijklmnopqrstuvwxyz"
_SECRET_BYTES = 32
NOTE_SECONDS = 2.0


def text_of(secret: str) -> str:
    """The token with a secret that `DerivedSecrets` has made."""
    number = int.from_bytes(base64.urlsafe_b64decode(secret + "="), "big")
    digits = _to_text(number, _SECRET_CHARACTERS)
    return PREFIX + digits + _checksum(digits)


def hash_of_token(text: str) -> bytes | None:
    """The stored hash of a token; None for a malformed token."""
    digits, checksum = text.removeprefix(PREFIX)[:-_CHECKSUM_CHARACTERS], text[-_CHECKSUM_CHARACTERS:]
    if not text.startswith(PREFIX) or len(digits) != _SECRET_CHARACTERS or checksum != _checksum(digits):
        return None
    number = 0
    for each in digits:
        value = _DIGITS.find(each)
        if value < 0:
            return None
        number = number * len(_DIGITS) + value
    if number >> 8 * _SECRET_BYTES:
        return None
    secret = base64.urlsafe_b64encode(number.to_bytes(_SECRET_BYTES, "big")).rstrip(b"=").decode()
    return hash_of(secret)


def _checksum(digits: str) -> str:
    return _to_text(zlib.crc32(digits.encode("utf-8", "surrogateescape")), _CHECKSUM_CHARACTERS)


def _to_text(number: int, length: int) -> str:
    digits = ""
    for _ in range(length):
        number, digit = divmod(number, len(_DIGITS))
        digits = _DIGITS[digit] + digits
    return digits


class TokenUses:
    """Reports to the cluster which tokens are in use, each once a day, beside the requests that use them."""

    def __init__(self, replica: Replica) -> None:
        self._replica = replica
        self._recording: dict[str, asyncio.Task[None]] = {}  # by token

    def note(self, token: AccessToken) -> asyncio.Task[None] | None:
        """A token has opened something. The write, if this begins one."""
        if self._replica.now_ms() - token.used_at_ms < TOKEN_USE_NOTED_MS or token.id in self._recording:
            return None
        task = self._recording[token.id] = asyncio.create_task(self._record_use(token.id))
        task.add_done_callback(lambda _: self._recording.pop(token.id, None))
        return task

    async def _record_use(self, token_id: str) -> None:
        # A failure is retried at the token's next use.
        with contextlib.suppress(UnavailableError, OutcomeUnknownError, OverloadedError):
            await self._replica.execute(
                NoteTokenUse(token_id),
                scope="token-use",
                key=None,
                fingerprint=b"",
                session_id="",
                timeout_seconds=NOTE_SECONDS,
            )

    def close(self) -> None:
        """Stop reporting."""
        for task in tuple(self._recording.values()):
            task.cancel()
