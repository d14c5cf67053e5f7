"""The `authentication` section of cluster.yml: stricter checks, all off by default, and the operator's list of breached passwords.

The list has one hexadecimal SHA-1 hash per line, optionally followed by a colon and a count, and is sorted. It is searched on
disk, so its size does not affect memory use.
"""

import hashlib
import os
import re
from bisect import bisect_left
from dataclasses import dataclass
from functools import partial
from pathlib import Path
from typing import BinaryIO

from deskraft.node.config.yaml_source import ConfigValueError, Section, take_flag, take_text

SAMPLES = 64  # How many lines of the list are checked for format and order when cluster.yml is loaded.

_LINE_BYTES = 128
_LINE = re.compile(rb"([0-9A-F]{40})(:[0-9]+)?")
_END = b"~"  # The end-of-file marker, which sorts after every hash.


@dataclass(frozen=True)
class AuthenticationConfig:
    """The `authentication` settings of cluster.yml.

    `strict_totp`: allow no clock drift. `strict_sso`: require providers to send `auth_time`, and `typ` in log-out tokens.
    `strict_step_up`: only a new log-in counts as a step-up, so that no existing token gains rights.
    """

    breached_passwords: Path | None = None
    strict_totp: bool = False
    strict_sso: bool = False
    strict_step_up: bool = False


def take_authentication(key: str, value: object, folder: Path) -> AuthenticationConfig:
    """Parse the `authentication` section. Raise `ConfigValueError` if it is invalid."""
    section = Section(key, value)
    config = AuthenticationConfig(
        section.optional("breached_passwords", None, _hash_list, folder),
        section.optional("strict_totp", False, take_flag),
        section.optional("strict_sso", False, take_flag),
        section.optional("strict_step_up", False, take_flag),
    )
    section.close()
    return config


def is_breached(path: Path, password: str) -> bool:
    """Return whether the password is in the breached-password list. Blocks. Raises OSError, or ValueError for a malformed line."""
    password_hash = hashlib.sha1(password.encode(), usedforsecurity=False).hexdigest().upper().encode()
    with path.open("rb") as file:
        offset = bisect_left(range(_size(file)), password_hash, key=partial(_hash_from, file))
        return _hash_from(file, offset) == password_hash


def _size(file: BinaryIO) -> int:
    if _hash_from(file, 0) == _END:
        raise ValueError("it is empty")
    return file.seek(0, os.SEEK_END)


def _hash_from(file: BinaryIO, offset: int) -> bytes:
    """Return the hash on the first line that starts at or after `offset`, or `_END` if there is none."""
    file.seek(max(0, offset - 1))
    if offset:
        file.readline(_LINE_BYTES)
    line = file.readline(_LINE_BYTES).strip().upper()
    if match := _LINE.fullmatch(line):
        return match[1]
    if line or file.read(_LINE_BYTES).strip():
        raise ValueError(f"the line after byte {offset} is not a SHA-1 hash")
    return _END


def _hash_list(key: str, value: object, folder: Path) -> Path:
    path = folder / take_text(key, value)
    try:
        with path.open("rb") as file:
            size = _size(file)
            hashes = [_hash_from(file, size * number // SAMPLES) for number in range(SAMPLES)]
    except (OSError, ValueError) as error:
        raise ConfigValueError(key, f"a file with one SHA-1 hash a line expected: {error}") from error
    if hashes != sorted(hashes):
        raise ConfigValueError(key, f"{path} is not sorted: sort it with LC_ALL=C sort -f")
    return path
