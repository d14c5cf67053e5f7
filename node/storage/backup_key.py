"""The backup key, which creates backups, and the recovery key, which decrypts and authenticates them.

**The recovery key** is an age identity (https://age-encryption.org, X25519): one line that begins with
`AGE-SECRET-KEY-1`. `deskraft init` shows it once. Operators keep it, and it is never stored on a member.

**The backup key** is derived from the recovery key, and is one line of the members' secret file. It has two
parts:
- the *recipient*, which is the public key. Only the recovery key decrypts data encrypted for it, so members
  cannot read old backups;
- the *proof key*: HMAC-SHA256 of a fixed text under the recovery key.

Why a proof: anyone who has the recipient can encrypt for it, so age alone does not authenticate a file. Each
backup therefore contains an HMAC of its content under the proof key. Members have that key in their secret
file; a forger who has only the recipient does not. The holder of the recovery key derives the proof key from
it, and so needs nothing else, even if all hosts are lost. The derivation is one-way.

Why no signature: operators would have to store its public key in addition to the recovery key, and find it
again after a disaster.

Limitation: anyone with a member's secret file can forge a backup. They could equally change the cluster's own
data.
"""

import hmac
from collections.abc import Callable, Sequence
from hashlib import blake2b
from typing import Any, Self

lazy import pyrage
lazy from pyrage import IdentityError, RecipientError, x25519

Unseal = Callable[..., bytes | None]  # The type of `node.config.sealing.unseal` with its keyring bound.

BACKUP_KEY_MARK = "backup-key "
_IDENTITY_MARK = "AGE-SECRET-KEY-1"
_PROOF_KEY_PURPOSE = b"deskraft backup proof key 1"
_PROOF_PURPOSE = b"deskraft backup proof 1"
_PROOF_KEY_BYTES = 32
_CHECKSUM_BYTES = 4
PROOF_BYTES = 32

# `pyrage` is imported lazily: every process reads secrets, but few encrypt or decrypt backups.


class RecoveryError(Exception):
    """A key is invalid or cannot decrypt the data. The message is one line and contains no key material."""


class BackupKey:
    """The key with which members create backups. It encrypts and authenticates, but cannot decrypt."""

    __slots__ = ("_proof_key", "recipient")

    def __init__(self, recipient: str, proof_key: bytes) -> None:
        """Create the key from an age recipient (`age1…`) and a 32-byte proof key. Raises RecoveryError."""
        try:
            self.recipient: Any = x25519.Recipient.from_str(recipient)
        except RecipientError:
            raise RecoveryError("its recipient is mistyped") from None
        assert len(proof_key) == _PROOF_KEY_BYTES
        self._proof_key = proof_key

    @classmethod
    def from_line(cls, line: str) -> Self:
        """Parse a backup key from its line in the secret file. Raises RecoveryError."""
        try:
            recipient, digits = line.removeprefix(BACKUP_KEY_MARK).split()
            proof_key = bytes.fromhex(digits)[:-_CHECKSUM_BYTES]
            is_intact = digits == _checked(recipient, proof_key)
        except ValueError:
            is_intact = False
        if not is_intact:  # Detect a typo now, not when the first backup has to be verified.
            raise RecoveryError("it is mistyped or truncated")
        return cls(recipient, proof_key)

    @property
    def line(self) -> str:
        """The key formatted as a line of the secret file."""
        return f"{BACKUP_KEY_MARK}{self.recipient} {_checked(str(self.recipient), self._proof_key)}"

    def prove(self, digest: bytes) -> bytes:
        """Return the HMAC of a backup's content digest, `PROOF_BYTES` long.

        The HMAC proves that a holder of this key wrote the backup.
        """
        return hmac.digest(self._proof_key, _PROOF_PURPOSE + digest, "sha256")

    def __repr__(self) -> str:
        return f"BackupKey({self.recipient})"

    def __reduce__(self) -> str:
        raise TypeError("a key is not for serializing")


def _checked(recipient: str, proof_key: bytes) -> str:
    """Return the proof key in hex, followed by a checksum over the recipient and the proof key."""
    checksum = blake2b(recipient.encode() + proof_key, digest_size=_CHECKSUM_BYTES)
    return (proof_key + checksum.digest()).hex()


class RecoveryKey:
    """The operators' private key for backups. `text` is the secret; `repr` shows only the public key.

    `unseal` is set only for a key that was derived from a secret file, in a cluster without a recovery key
    (`node.storage.backup_secret`). It decrypts the values that were encrypted with that secret file.
    """

    __slots__ = ("_identity", "backup_key", "unseal")

    def __init__(self, identity: Any, unseal: Unseal | None = None) -> None:
        """Wrap a pyrage `x25519.Identity`, and derive the backup key from it."""
        self.unseal = unseal
        self._identity = identity
        proof_key = hmac.digest(self.text.encode(), _PROOF_KEY_PURPOSE, "sha256")
        self.backup_key = BackupKey(str(identity.to_public()), proof_key)

    @classmethod
    def generate(cls) -> Self:
        """Generate a random key."""
        return cls(x25519.Identity.generate())

    @classmethod
    def from_seed(cls, seed: bytes, unseal: Unseal) -> Self:
        """Create the key from a 32-byte seed that was derived from a secret file."""
        return cls(x25519.Identity.from_str(_identity_text(seed)), unseal)

    @classmethod
    def from_text(cls, text: str) -> Self:
        """Parse an age identity file. Raises RecoveryError.

        The file must contain exactly one identity, and may contain `#` comments.
        """
        lines = [line.strip() for line in text.splitlines()]
        matches = [line for line in lines if line.upper().startswith(_IDENTITY_MARK)]
        if len(matches) != 1:
            raise RecoveryError(
                f"{len(matches) or 'no'} recovery keys in it: one line that begins with {_IDENTITY_MARK} is expected, as deskraft init showed it"
            )
        try:
            return cls(x25519.Identity.from_str(matches[0]))
        except IdentityError:
            raise RecoveryError(
                "the recovery key is mistyped: its checksum does not match. Compare it with the original"
            ) from None

    @property
    def text(self) -> str:
        """The secret key as one line of text, for operators to store."""
        return str(self._identity)

    def open(self, sealed: bytes) -> bytes:
        """Decrypt data encrypted for this key. Raises RecoveryError."""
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
    """Encode the seed as an age identity in Bech32 (BIP 173), the only form that pyrage accepts.

    The constants are those of Bech32's checksum, which pyrage verifies.
    """
    prefix = _IDENTITY_MARK[:-1].lower().encode()
    padded = int.from_bytes(seed, "big") << 4  # 256 bits are padded to 52 digits of 5 bits.
    data = [padded >> shift & 31 for shift in range(255, -1, -5)]
    check = 1
    for value in (*(byte >> 5 for byte in prefix), 0, *(byte & 31 for byte in prefix), *data, *bytes(6)):
        top = check >> 25
        check = (check & 0x1FFFFFF) << 5 ^ value
        for bit, term in enumerate((0x3B6A57B2, 0x26508E6D, 0x1EA119FA, 0x3D4233DD, 0x2A1462B3)):
            check ^= term * (top >> bit & 1)
    data += [(check ^ 1) >> shift & 31 for shift in range(25, -1, -5)]
    return _IDENTITY_MARK + "".join("QPZRY9X8GF2TVDW0S3JN54KHCE6MUA7L"[digit] for digit in data)


def seal(chunk: bytes, keys: Sequence[BackupKey]) -> bytes:
    """Encrypt the chunk so that the recovery key of any one of `keys` can decrypt it."""
    sealed: bytes = pyrage.encrypt(chunk, [key.recipient for key in keys])
    return sealed
