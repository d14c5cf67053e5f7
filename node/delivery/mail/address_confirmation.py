"""Email address validation, confirmation codes and "This was not me" links.

An address is plain ASCII, as RFC 5321 has it, without quotes or comments: what is taken here goes into headers and SMTP commands, and everything
that would need an escape there is refused instead. People whose address is written in another alphabet need SMTPUTF8 (RFC 6531), which
too few servers on the way have.

A code is made from the members' secret, the user and the address, so nothing is stored and every node knows it. It is good for that
user and that address alone, and does not run out: who shows it has read a mail to the address, which stays true.

A link of refusal names the user, and the mailbox by its hash (`statemachine.delivery.address_consent.rules`), with a mac: it says nothing of the
address in logs and histories, and only who got the mail has it.

Fifty bits, in ten characters of Crockford's Base32 (no I, L, O, U): at a thousand guesses a second, trying half of them takes
eighteen thousand years.
"""

from __future__ import annotations

import hashlib
import hmac
import re

from deskraft.node.config.keyring import Keyring
from deskraft.statemachine.delivery.address_consent.rules import mailbox_of

CODE_CHARACTERS = 10
# a guest's link names `BOOKING-NUMBER`; with this after it, the whole series of that booking
SERIES_MARK = "s"
_PURPOSE = b"mail address code"
_REFUSAL_PURPOSE = b"mail address refusal"
_REFUSAL = re.compile(r"([0-9a-z-]{1,64})\.([0-9a-f]{1,64})\.([0-9a-f]{32})", re.ASCII)
_ALPHABET = "0123456789ABCDEFGHJKMNPQRSTVWXYZ"
_READ_AS = str.maketrans({"O": "0", "I": "1", "L": "1", "-": None, " ": None})


MAX_ADDRESS_CHARACTERS = 254  # RFC 5321, 4.5.3.1.3, without the angle brackets
_ATOM = r"[A-Za-z0-9!#$%&'*+/=?^_`{|}~-]+"
_LABEL = r"[A-Za-z0-9](?:[A-Za-z0-9-]{0,61}[A-Za-z0-9])?"
_ADDRESS = re.compile(rf"(?=.{{1,64}}@){_ATOM}(?:\.{_ATOM})*@{_LABEL}(?:\.{_LABEL})*", re.ASCII)


def is_address(text: str) -> bool:
    """Whether mail may be sent there."""
    return len(text) <= MAX_ADDRESS_CHARACTERS and _ADDRESS.fullmatch(text) is not None


class AddressCodes:
    """Makes and checks the codes."""

    def __init__(self, secret: Keyring) -> None:
        self._keys = secret.keys(_PURPOSE)

    def code(self, user_id: str, address: str) -> str:
        """Such as `7K2M9-QX4TD`."""
        return _code(self._keys.active, user_id, address)

    def confirms(self, given: str, user_id: str, address: str) -> bool:
        """Whether it is the code, under any line of the secret; however its letters are written."""
        read = given.upper().translate(_READ_AS).encode(errors="replace")
        # Compare all, so that the timing does not reveal which line matched.
        matches = [
            hmac.compare_digest(read, _plain(_code(key, user_id, address))) for key in self._keys.values()
        ]
        return any(matches)


class RefusalLinks:
    """Writes and reads what follows `/not-me/` in the link of a mail with a code."""

    def __init__(self, secret: Keyring) -> None:
        self._keys = secret.keys(_REFUSAL_PURPOSE)

    def of(self, user_id: str, address: str) -> str:
        """For the code that is mailed to an address for a user."""
        named = f"{user_id}.{mailbox_of(address)}"
        return f"{named}.{_mac(self._keys.active, named)}"

    def read(self, text: str) -> tuple[str, str] | None:
        """The user and the mailbox; None for a link that no mail had."""
        found = _REFUSAL.fullmatch(text)
        if found is None:
            return None
        user_id, mailbox, mac = found.groups()
        named = f"{user_id}.{mailbox}"
        matches = [hmac.compare_digest(_mac(key, named), mac) for key in self._keys.values()]
        return (user_id, mailbox) if any(matches) else None


def _mac(key: bytes, text: str) -> str:
    return hashlib.blake2b(text.encode(), key=key, digest_size=16).hexdigest()


def _plain(code: str) -> bytes:
    return code.replace("-", "").encode()


def _code(key: bytes, user_id: str, address: str) -> str:
    digest = hmac.digest(key, f"{user_id}\n{address}".encode(), "sha256")
    number = int.from_bytes(digest[:8], "big")
    letters = [_ALPHABET[number >> 5 * place & 31] for place in range(CODE_CHARACTERS)]
    return "".join(letters[:5]) + "-" + "".join(letters[5:])
