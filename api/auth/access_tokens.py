"""The text format of API clients' access tokens: `dk_`, a secret of 43 letters and digits, and a checksum of 6.

The prefix and checksum let secret scanners recognise a leaked token offline, without false positives. A node verifies the
checksum before any lookup, so a mistyped or invented token is rejected cheaply.
"""

import asyncio
import base64
import contextlib
import zlib

from deskraft.node.config.derived_secrets import hash_of
from deskraft.node.replica import OutcomeUnknownError, OverloadedError, Replica, UnavailableError
from deskraft.statemachine.accounts.tokens.model import AccessToken, NoteTokenUse
from deskraft.statemachine.limits import TOKEN_USE_NOTED_MS

PREFIX = "dk_"
_SECRET_CHARACTERS = 43  # A 256-bit secret has 43 digits in base 62.
_CHECKSUM_CHARACTERS = 6
_DIGITS = "0123456789ABCDEFGHIJKLMNOPQRSTUVWXYZabcdefghijklmnopqrstuvwxyz"
_SECRET_BYTES = 32
NOTE_SECONDS = 2.0


def text_of(secret: str) -> str:
    """Format a secret from `DerivedSecrets` as an access token, with prefix and checksum."""
    number = int.from_bytes(base64.urlsafe_b64decode(secret), "big")
    digits = _to_text(number, _SECRET_CHARACTERS)
    return PREFIX + digits + _checksum(digits)


def hash_of_token(text: str) -> bytes | None:
    """Return the hash under which the token is stored, or None for a malformed token."""
    digits, checksum = text.removeprefix(PREFIX)[:-_CHECKSUM_CHARACTERS], text[-_CHECKSUM_CHARACTERS:]
    if not text.startswith(PREFIX) or len(digits) != _SECRET_CHARACTERS or checksum != _checksum(digits):
        return None
    number = 0
    for digit in digits:
        value = _DIGITS.find(digit)
        if value < 0:
            return None
        number = number * len(_DIGITS) + value
    if number >> 8 * _SECRET_BYTES:
        return None
    secret = base64.urlsafe_b64encode(number.to_bytes(_SECRET_BYTES, "big"), padded=False).decode()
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
    """Records the last use of each access token in the replicated state, in the background and at most once a day."""

    def __init__(self, replica: Replica) -> None:
        self._replica = replica
        self._recording: dict[str, asyncio.Task[None]] = {}  # Writes in progress, by token id.

    def note(self, token: AccessToken) -> asyncio.Task[None] | None:
        """Record a use of the token, unless one was recorded recently. Return the task if this call starts a write."""
        if self._replica.now_ms() - token.used_at_ms < TOKEN_USE_NOTED_MS or token.id in self._recording:
            return None
        task = self._recording[token.id] = asyncio.create_task(self._record_use(token.id))
        task.add_done_callback(lambda _: self._recording.pop(token.id, None))
        return task

    async def _record_use(self, token_id: str) -> None:
        # If this write fails, the token's next use retries it.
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
        """Cancel the pending writes of token uses."""
        for task in tuple(self._recording.values()):
            task.cancel()
