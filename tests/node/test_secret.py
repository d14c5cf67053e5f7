"""The shared secret: read only when it is private and long enough, rotated by lines, never shown."""

from __future__ import annotations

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


def test_a_created_secret_is_private_random_and_loads_again(tmp_path: Path) -> None:
    """What one member makes, another reads to the same keys."""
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


def test_create_never_replaces(tmp_path: Path) -> None:
    """A second create leaves the first one's file as it was."""
    path = tmp_path / "secret"
    Keyring.create(path)
    before = path.read_bytes()
    with pytest.raises(SecretError, match="it already exists"):
        Keyring.create(path)
    assert path.read_bytes() == before
    assert len(list(tmp_path.iterdir())) == 1


def test_the_first_line_is_active_and_every_line_is_accepted(tmp_path: Path) -> None:
    """Rotation: a key of the old line is found under its kid after the new line has moved to the top."""
    before = Keyring.load(_file(tmp_path, f"{OLD}\n"))
    during = Keyring.load(_file(tmp_path, f"# rotated in autumn\n\n{NEW}\n  {OLD}  \n"))
    assert len(during.kids) == 2
    assert during.active_kid == during.kids[0] != before.active_kid
    assert during.derive(b"tokens", before.active_kid) == before.derive(b"tokens")
    assert during.derive(b"tokens") == Keyring([NEW]).derive(b"tokens")
    with pytest.raises(KeyError):
        before.derive(b"tokens", during.active_kid)


def test_keys_are_hkdf_sha256_of_rfc_5869() -> None:
    """Checked against the two steps of the RFC written out, and different for every purpose."""
    secret = Keyring([OLD])
    extracted = hmac.digest(b"deskraft secret v1", OLD.encode(), "sha256")
    assert secret.derive(b"tokens") == hmac.digest(extracted, b"tokens\x01", "sha256")
    assert len(secret.derive(b"tokens")) == 32
    assert len({secret.derive(b"tokens"), secret.derive(b"peers"), secret.derive(b"refresh")}) == 3
    for purpose in (b"", b"kid"):
        with pytest.raises(AssertionError):
            secret.derive(purpose)


def test_whoever_holds_keys_has_those_of_today() -> None:
    """The lines are changed while the program runs: what was made from them before follows, also the order."""
    secret = Keyring([OLD])
    tokens = secret.keys(b"tokens")
    before = tokens.active
    assert not secret.take_over(Keyring([OLD]))
    assert secret.take_over(Keyring([NEW, OLD]))
    assert tokens == Keyring([NEW, OLD]).keys(b"tokens")
    assert (tokens.active_kid, list(tokens.values())[1]) == (secret.kids[0], before)
    assert secret.take_over(Keyring([NEW]))
    assert (list(tokens), tokens.active) == ([secret.active_kid], secret.derive(b"tokens"))


def test_an_unchanged_file_with_a_backup_key_is_no_change(tmp_path: Path) -> None:
    """During a rotation, "applied secret" is the operator's proof that a member got the new file."""
    path = _file(tmp_path, f"{OLD}\n")
    secret = Keyring.load(path)
    Keyring.add_backup_key(path, RecoveryKey.generate().backup_key)
    assert secret.take_over(Keyring.load(path))
    assert not secret.take_over(Keyring.load(path))


def test_nothing_of_it_is_shown() -> None:
    """Neither printing nor pickling lets a line or a key out."""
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
def test_an_unusable_secret_is_one_line(tmp_path: Path, text: str, expected: str) -> None:
    """The message names the file and the reason, and holds nothing of the contents."""
    path = _file(tmp_path, text)
    with pytest.raises(SecretError) as caught:
        Keyring.load(path)
    assert str(caught.value) == f"secret file {path}: {expected}"


@pytest.mark.parametrize("mode", [0o640, 0o604, 0o666, 0o660, 0o700])
def test_a_secret_open_to_others_is_refused(tmp_path: Path, mode: int) -> None:
    """Wider than 0600 is refused with the command that mends it; narrower is welcome."""
    path = _file(tmp_path, OLD, mode)
    with pytest.raises(SecretError, match=f"permissions {mode:04o} are wider than 0600; run: chmod 600"):
        Keyring.load(path)
    for welcome in (0o400, 0o440):
        path.chmod(welcome)
        assert Keyring.load(path).kids == Keyring([OLD]).kids


def test_a_missing_file_a_folder_and_a_pipe(tmp_path: Path) -> None:
    """What is not a file is refused at once; a pipe does not make the node wait."""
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
