"""Email address validation, confirmation codes and "This was not me" links.

An address must be plain ASCII as in RFC 5321, without quotes or comments. Addresses go into headers and SMTP commands, so
anything that would need escaping there is rejected. Non-ASCII addresses would need SMTPUTF8 (RFC 6531), which too few mail
servers support.

A code is derived from the cluster secret, the user, the address and the user's `code_epoch`, so every node
can verify it. It is valid only for that user and address, until a sign or a doubt that the mailbox has
changed hands raises the epoch. A code has 50 bits, in ten characters of Crockford's Base32 (no I, L, O, U):
at a thousand guesses a second, trying half of all codes takes eighteen thousand years.

A "This was not me" link contains the user id, the hash of the mailbox (`statemachine.delivery.address_consent.rules`) and a
MAC. It therefore does not reveal the address in logs or browser histories, and only the email's recipient has it.
"""

import hashlib
import hmac
import re

from deskraft.node.config.keyring import Keyring
from deskraft.statemachine.delivery.address_consent.rules import mailbox_of

CODE_CHARACTERS = 10
# A guest's link contains `BOOKING-NUMBER`. With this suffix it is about a whole series, and may contain `SERIES-0` instead.
SERIES_MARK = "s"
_PURPOSE = b"mail address code"
_REFUSAL_PURPOSE = b"mail address refusal"
_REFUSAL = re.compile(r"([0-9a-z-]{1,64})\.([0-9a-f]{1,64})\.([0-9a-f]{32})", re.ASCII)
_ALPHABET = "0123456789ABCDEFGHJKMNPQRSTVWXYZ"
_READ_AS = str.maketrans({"O": "0", "I": "1", "L": "1", "-": None, " ": None})


MAX_ADDRESS_CHARACTERS = 254  # The limit of RFC 5321, 4.5.3.1.3, excluding the angle brackets.
_ATOM = r"[A-Za-z0-9!#$%&'*+/=?^_`{|}~-]+"
_LABEL = r"[A-Za-z0-9](?:[A-Za-z0-9-]{0,61}[A-Za-z0-9])?"
_ADDRESS = re.compile(rf"(?=.{{1,64}}@){_ATOM}(?:\.{_ATOM})*@{_LABEL}(?:\.{_LABEL})*", re.ASCII)


def is_address(text: str) -> bool:
    """Return whether the text is an email address that Deskraft can send to."""
    return len(text) <= MAX_ADDRESS_CHARACTERS and _ADDRESS.fullmatch(text) is not None


class AddressCodes:
    """Generates and verifies the codes that confirm an email address."""

    def __init__(self, secret: Keyring) -> None:
        self._keys = secret.keys(_PURPOSE)

    def code(self, user_id: str, address: str, epoch: int = 0) -> str:
        """Return the confirmation code for this user and address, such as `7K2M9-QX4TD`."""
        return _code(self._keys.active, user_id, address, epoch)

    def confirms(self, given: str, user_id: str, address: str, epoch: int = 0) -> bool:
        """Return whether `given` is the confirmation code under any cluster secret. Case, dashes, spaces and look-alike letters
        are ignored.
        """
        normalized = given.upper().translate(_READ_AS).encode(errors="replace")
        # Compare against every key, so that the timing does not reveal which one matched.
        matches = [
            hmac.compare_digest(normalized, _code(key, user_id, address, epoch).replace("-", "").encode())
            for key in self._keys.values()
        ]
        return any(matches)


class RefusalLinks:
    """Creates and verifies the token after `/not-me/` in the "This was not me" link of a confirmation email."""

    def __init__(self, secret: Keyring) -> None:
        self._keys = secret.keys(_REFUSAL_PURPOSE)

    def of(self, user_id: str, address: str) -> str:
        """Return the link token for a confirmation email to this user and address."""
        payload = f"{user_id}.{mailbox_of(address)}"
        return f"{payload}.{_mac(self._keys.active, payload)}"

    def read(self, text: str) -> tuple[str, str] | None:
        """Verify a link token and return its user id and mailbox hash, or None if it is invalid."""
        match = _REFUSAL.fullmatch(text)
        if match is None:
            return None
        user_id, mailbox, mac = match.groups()
        payload = f"{user_id}.{mailbox}"
        matches = [hmac.compare_digest(_mac(key, payload), mac) for key in self._keys.values()]
        return (user_id, mailbox) if any(matches) else None


def _mac(key: bytes, text: str) -> str:
    return hashlib.blake2b(text.encode(), key=key, digest_size=16).hexdigest()


def _code(key: bytes, user_id: str, address: str, epoch: int) -> str:
    text = f"{user_id}\n{address}\n{epoch}" if epoch else f"{user_id}\n{address}"
    digest = hmac.digest(key, text.encode(), "sha256")
    number = int.from_bytes(digest[:8], "big")
    letters = [_ALPHABET[number >> 5 * position & 31] for position in range(CODE_CHARACTERS)]
    return "".join(letters[:5]) + "-" + "".join(letters[5:])
