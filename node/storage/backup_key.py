"""The recovery key, which decrypts and authenticates backups even if all hosts are lost, and the backup key, with which members create them.

**The recovery key** is an identity of age (https://age-encryption.org, X25519), one line that begins with `AGE-SECRET-KEY-1`. `deskraft init`
shows it once. People keep it, and no member ever has it.

**The backup key** is made from it and is one line of the members' secret file. It has two parts:

- the *recipient*, the public half. What is sealed for it is opened by the recovery key alone, so members cannot read old backups;
- the *proof key*: HMAC-SHA256 of a fixed text under the recovery key.

Why a proof: anybody who knows a recipient can encrypt for it, so age alone does not say who made a file. Each backup therefore holds an
HMAC of its content under the proof key. Members know that key from their secret file, and a forger who knows the recipient does not. The
holder of the recovery key derives the proof key from it, and so needs nothing else, least of all a live host. The derivation is one-way.

Why no signature: its public half would be a second thing to keep beside the recovery key, and to find again on the worst of days.

Limitation: anyone with a member's secret file can forge a backup. They could equally change the cluster's own data.
"""

from __future__ import annotations

import hmac
from collections.abc import Callable, Sequence
from hashlib import blake2b
from typing import Any, Self

Unseal = Callable[..., bytes | None]  # `node.config.sealing.unseal`, bound to a keyring

BACKUP_KEY_MARK = "backup-key "
_IDENTITY_MARK = "AGE-SECRET-KEY-1"
_PROOF_KEY_PURPOSE = b"deskraft backup proof key 1"
_PROOF_PURPOSE = b"deskraft backup proof 1"
_PROOF_KEY_BYTES = 32
_CHECKSUM_BYTES = 4
PROOF_BYTES = 32

# `pyrage` is loaded where there is a key: every process reads secrets, and few of them seal or open backups.


class RecoveryError(Exception):
    """A key cannot be used, or does not open what it is tried on; the message is one line and holds no part of a key."""


class BackupKey:
    """The members' key: it encrypts and authenticates, but cannot decrypt."""

    __slots__ = ("_proof_key", "recipient")

    def __init__(self, recipient: str, proof_key: bytes) -> None:
        """Take the recipient (`age1…`) and 32 bytes. Raises RecoveryError."""
        from pyrage import RecipientError, x25519

        try:
            self.recipient: Any = x25519.Recipient.from_str(recipient)
        except RecipientError:
            raise RecoveryError("its recipient is mistyped") from None
        assert len(proof_key) == _PROOF_KEY_BYTES
        self._proof_key = proof_key

    @classmethod
    def from_line(cls, line: str) -> Self:
        """Inverse of `line`. Raises RecoveryError."""
        try:
            recipient, digits = line.removeprefix(BACKUP_KEY_MARK).split()
            proof_key = bytes.fromhex(digits)[:-_CHECKSUM_BYTES]
            whole = digits == _checked(recipient, proof_key)
        except ValueError:
            whole = False
        if not whole:  # found now, and not when the first backup has to be proved
            raise RecoveryError("it is mistyped or truncated")
        return cls(recipient, proof_key)

    @property
    def line(self) -> str:
        """The line of the secret file."""
        return f"{BACKUP_KEY_MARK}{self.recipient} {_checked(str(self.recipient), self._proof_key)}"

    def prove(self, digest: bytes) -> bytes:
        """The proof, `PROOF_BYTES` long, that somebody with this key made the content of that digest."""
        return hmac.digest(self._proof_key, _PROOF_PURPOSE + digest, "sha256")

    def __repr__(self) -> str:
        return f"BackupKey({self.recipient})"

    def __reduce__(self) -> str:
        raise TypeError("a key is not for serializing")


def _checked(recipient: str, proof_key: bytes) -> str:
    """The proof key in hex, with a checksum over it and the recipient that it belongs to."""
    checksum = blake2b(recipient.encode() + proof_key, digest_size=_CHECKSUM_BYTES)
    return (proof_key + checksum.digest()).hex()


class RecoveryKey:
    """The operators' private key. `text` is the line; its representation shows the public half only.

    `unseal` opens values sealed by the secret file that it was derived from, for a cluster without a recovery key (`node.storage.backup_secret`).
    """

    __slots__ = ("_identity", "backup_key", "unseal")

    def __init__(self, identity: Any, unseal: Unseal | None = None) -> None:
        """Take an `x25519.Identity` of pyrage."""
        self.unseal = unseal
        self._identity = identity
        proof_key = hmac.digest(self.text.encode(), _PROOF_KEY_PURPOSE, "sha256")
        self.backup_key = BackupKey(str(identity.to_public()), proof_key)

    @classmethod
    def generate(cls) -> Self:
        """Generate a random key."""
        from pyrage import x25519

        return cls(x25519.Identity.generate())

    @classmethod
    def from_seed(cls, seed: bytes, unseal: Unseal) -> Self:
        """The key whose secret is these 32 bytes, derived from a secret file."""
        from pyrage import x25519

        return cls(x25519.Identity.from_str(_identity_text(seed)), unseal)

    @classmethod
    def from_text(cls, text: str) -> Self:
        """Read a file of age's own format: one identity, and comments after `#`. Raises RecoveryError."""
        from pyrage import IdentityError, x25519

        lines = [line.strip() for line in text.splitlines()]
        found = [line for line in lines if line.upper().startswith(_IDENTITY_MARK)]
        if len(found) != 1:
            raise RecoveryError(
                f"{len(found) or 'no'} recovery keys in it: one line that begins with {_IDENTITY_MARK} is expected, as deskraft init showed it"
            )
        try:
            return cls(x25519.Identity.from_str(found[0]))
        except IdentityError:
            raise RecoveryError(
                "the recovery key is mistyped: its checksum does not match. Compare it with the original"
            ) from None

    @property
    def text(self) -> str:
        """The line that people keep."""
        return str(self._identity)

    def open(self, sealed: bytes) -> bytes:
        """Decrypt data encrypted for this key. Raises RecoveryError."""
        import pyrage

        try:
            opened: bytes = pyrage.decrypt(sealed, [self._identity])
        except pyrage.DecryptError as error:
            raise RecoveryError(str(error)) from None
        return opened

    def __repr__(self) -> str:
        return f"RecoveryKey({self.backup_key.recipient})"

    def __reduce__(self) -> str:
        raise TypeError("a key is not for serializing")


def _identity_text(seed: bytes) -> str:
    """An age identity in Bech32 (BIP 173), the only form in which pyrage takes one. pyrage verifies the checksum."""
    prefix = _IDENTITY_MARK[:-1].lower().encode()
    padded = int.from_bytes(seed, "big") << 4
    data = [padded >> shift & 31 for shift in range(255, -1, -5)]
    check = 1
    for value in (*(each >> 5 for each in prefix), 0, *(each & 31 for each in prefix), *data, *bytes(6)):
        top, check = check >> 25, (check & 0x1FFFFFF) << 5 ^ value
        for bit, term in enumerate((0x3B6A57B2, 0x26508E6D, 0x1EA119FA, 0x3D4233DD, 0x2A1462B3)):
            check ^= term * (top >> bit & 1)
    data += [(check ^ 1) >> shift & 31 for shift in range(25, -1, -5)]
    return _IDENTITY_MARK + "".join("QPZRY9X8GF2TVDW0S3JN54KHCE6MUA7L"[each] for each in data)


def seal(chunk: bytes, keys: Sequence[BackupKey]) -> bytes:
    """Encrypt for all these keys: any one of their recovery keys opens it."""
    import pyrage

    sealed: bytes = pyrage.encrypt(chunk, [key.recipient for key in keys])
    return sealed
