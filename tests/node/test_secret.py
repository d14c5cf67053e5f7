"""Tests of the cluster secret file: permission and length checks, rotation with one secret per line, and protection against disclosure."""

import hmac
import os
import pickle
import stat
from pathlib import Path

import pytest

from deskraft.node.config.keyring import Keyring, SecretError
from deskraft.node.storage.backup_key import RecoveryKey

OLD = "old-" + "0" * 40
NEW = "new-" + "1" * 40


def _file(folder: Path, text: str, mode: int = 0o600) -> Path:
    path = folder / "secret"
    path.write_text(text, encoding="utf-8")
    path.chmod(mode)
    return path


def test_created_secret_is_private_random_and_loadable(tmp_path: Path) -> None:
    """Loading a newly created secret file derives the same keys as the keyring that created it."""
    path = tmp_path / "data" / "secret"
    made = Keyring.create(path)
    assert stat.S_IMODE(path.stat().st_mode) == 0o600
    assert stat.S_IMODE(path.parent.stat().st_mode) == 0o700
    assert [entry.name for entry in path.parent.iterdir()] == ["secret"]
    loaded = Keyring.load(path)
    assert loaded.kids == made.kids
    assert loaded.derive(b"peers") == made.derive(b"peers")
    other = Keyring.create(tmp_path / "other")
    assert other.derive(b"peers") != made.derive(b"peers")


def test_create_never_overwrites_existing_secret_file(tmp_path: Path) -> None:
    path = tmp_path / "secret"
    Keyring.create(path)
    before = path.read_bytes()
    with pytest.raises(SecretError, match="it already exists"):
        Keyring.create(path)
    assert path.read_bytes() == before
    assert len(list(tmp_path.iterdir())) == 1


def test_first_secret_is_active_and_all_secrets_are_accepted(tmp_path: Path) -> None:
    """During a rotation, keys derived from the old secret stay available by key ID after the new secret moves to the first line."""
    before = Keyring.load(_file(tmp_path, f"{OLD}\n"))
    during = Keyring.load(_file(tmp_path, f"# rotated in autumn\n\n{NEW}\n  {OLD}  \n"))
    assert len(during.kids) == 2
    assert during.active_kid == during.kids[0] != before.active_kid
    assert during.derive(b"tokens", before.active_kid) == before.derive(b"tokens")
    assert during.derive(b"tokens") == Keyring([NEW]).derive(b"tokens")
    with pytest.raises(KeyError):
        before.derive(b"tokens", during.active_kid)


def test_key_derivation_is_hkdf_sha256() -> None:
    """The result matches the extract and expand steps of RFC 5869, and each purpose gets a different key."""
    secret = Keyring([OLD])
    extracted = hmac.digest(b"deskraft secret v1", OLD.encode(), "sha256")
    assert secret.derive(b"tokens") == hmac.digest(extracted, b"tokens\x01", "sha256")
    assert len(secret.derive(b"tokens")) == 32
    assert len({secret.derive(b"tokens"), secret.derive(b"peers"), secret.derive(b"refresh")}) == 3
    for purpose in (b"", b"kid"):
        with pytest.raises(AssertionError):
            secret.derive(purpose)


def test_derived_keys_follow_secret_reload() -> None:
    """When the secrets change at runtime, existing key sets are updated in place, including their order."""
    secret = Keyring([OLD])
    tokens = secret.keys(b"tokens")
    before = tokens.active
    assert not secret.take_over(Keyring([OLD]))
    assert secret.take_over(Keyring([NEW, OLD]))
    assert tokens == Keyring([NEW, OLD]).keys(b"tokens")
    assert (tokens.active_kid, list(tokens.values())[1]) == (secret.kids[0], before)
    assert secret.take_over(Keyring([NEW]))
    assert (list(tokens), tokens.active) == ([secret.active_kid], secret.derive(b"tokens"))


def test_reloading_unchanged_file_with_backup_key_reports_no_change(tmp_path: Path) -> None:
    """During a rotation, operators rely on the message "applied secret" to confirm that a member got the new file."""
    path = _file(tmp_path, f"{OLD}\n")
    secret = Keyring.load(path)
    Keyring.add_backup_key(path, RecoveryKey.generate().backup_key)
    assert secret.take_over(Keyring.load(path))
    assert not secret.take_over(Keyring.load(path))


def test_keyring_is_hidden_in_repr_and_cannot_be_pickled() -> None:
    """Neither printing nor pickling reveals a secret or a derived key."""
    secret = Keyring([OLD, NEW])
    for text in (repr(secret), str(secret), f"{secret}"):
        assert OLD not in text
        assert NEW not in text
        assert secret.derive(b"tokens").hex() not in text
    with pytest.raises(TypeError):
        pickle.dumps(secret)


@pytest.mark.parametrize(
    ("text", "expected"),
    [
        ("", "it contains no secret"),
        ("# only a comment\n\n", "it contains no secret"),
        ("x" * 31, "secret 1 is shorter than 32 characters"),
        (f"{OLD}\nshort\n", "secret 2 is shorter than 32 characters"),
        (f"{OLD}\n{OLD}\n", "secret 2 is listed twice"),
        ("\n".join(f"{i:032}" for i in range(17)), "it contains 17 secrets; at most 16 are allowed"),
        ("x" * 70_000, "larger than 65536 bytes"),
    ],
)
def test_invalid_secret_file_gives_one_line_error(tmp_path: Path, text: str, expected: str) -> None:
    """The error names the file and the reason, and reveals none of the file's content."""
    path = _file(tmp_path, text)
    with pytest.raises(SecretError) as caught:
        Keyring.load(path)
    assert str(caught.value) == f"secret file {path}: {expected}"


@pytest.mark.parametrize("mode", [0o640, 0o604, 0o666, 0o660, 0o700])
def test_secret_file_with_open_permissions_is_refused(tmp_path: Path, mode: int) -> None:
    """The error suggests the chmod command that fixes the permissions. The read-only modes 0400 and 0440 are accepted."""
    path = _file(tmp_path, OLD, mode)
    with pytest.raises(SecretError, match=f"permissions {mode:04o} are wider than 0600; run: chmod 600"):
        Keyring.load(path)
    for welcome in (0o400, 0o440):
        path.chmod(welcome)
        assert Keyring.load(path).kids == Keyring([OLD]).kids


def test_missing_non_regular_or_binary_secret_file_is_refused(tmp_path: Path) -> None:
    """A directory or FIFO is refused at once; opening a FIFO must not block the node."""
    with pytest.raises(SecretError, match="it is missing"):
        Keyring.load(tmp_path / "absent")
    with pytest.raises(SecretError, match="it is not a file"):
        Keyring.load(tmp_path)
    os.mkfifo(tmp_path / "pipe", 0o600)
    with pytest.raises(SecretError, match="it is not a file"):
        Keyring.load(tmp_path / "pipe")
    (tmp_path / "binary").write_bytes(b"\xff" * 40)
    (tmp_path / "binary").chmod(0o600)
    with pytest.raises(SecretError, match="not UTF-8 text"):
        Keyring.load(tmp_path / "binary")


@pytest.mark.parametrize("first", ["# The production secret, rotated in January", "", "  # A note"])
def test_byte_order_mark_before_comment_or_blank_is_refused_with_the_cure(tmp_path: Path, first: str) -> None:
    with pytest.raises(SecretError, match=r"byte order mark.*sed -i 1d"):
        Keyring.load(_file(tmp_path, f"\ufeff{first}\n{OLD}\n"))


def test_byte_order_mark_before_secret_stays_part_of_that_secret(tmp_path: Path) -> None:
    assert Keyring.load(_file(tmp_path, f"\ufeff{OLD}\n")).kids == Keyring([f"\ufeff{OLD}"]).kids
