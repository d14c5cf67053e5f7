"""Tests of recovery keys and backup keys: their text form, typo detection, and one-way derivation of the backup key from the recovery key."""

import pickle
from pathlib import Path

import pytest

from deskraft.node.config.keyring import Keyring, SecretError
from deskraft.node.storage.backup_key import BackupKey, RecoveryError, RecoveryKey, seal

TEXT = "AGE-SECRET-KEY-1QT50LW3UJVR8LJ6RRFXVTV0D6RLERCGLWF5XMSSHRU9M9D9AVEGQNXPAH9"
KEY = RecoveryKey.from_text(TEXT)


def test_backup_key_is_derived_deterministically_from_recovery_key() -> None:
    """The expected value is pinned, because the same recovery key must verify today's backups in every future release."""
    assert KEY.backup_key.line == (
        "backup-key age1sf3qly8a694pmux347gsh40dcrmtu76s4ccg9a89utq0nyjr9grsery4hu "
        "3cc768630269859d70a517edf044dafc994fb4729aa75f54d44c5f79b013df72a37c601b"
    )
    again = BackupKey.from_line(KEY.backup_key.line)
    assert again.line == KEY.backup_key.line and again.prove(b"x") == KEY.backup_key.prove(b"x")
    assert KEY.open(seal(b"content", [again])) == b"content"


def test_recovery_key_parsing_ignores_comments_and_case_but_not_typos() -> None:
    assert RecoveryKey.from_text(f"# of the cluster demo\n# public key: age1…\n  {TEXT}  \n").text == TEXT
    assert RecoveryKey.from_text(TEXT.lower()).text == TEXT
    for text, what in (
        ("", "no recovery keys in it"),
        (f"{TEXT}\n{TEXT}", "2 recovery keys in it"),
        (TEXT[:-1], "mistyped"),
        (TEXT.replace("QT50", "QT05"), "mistyped"),
    ):
        with pytest.raises(RecoveryError, match=what):
            RecoveryKey.from_text(text)


def test_mistyped_backup_key_is_rejected_on_load(tmp_path: Path) -> None:
    """The typo is reported when the secret file is loaded, instead of when the first backup is verified."""
    line, path = KEY.backup_key.line, tmp_path / "secret"
    Keyring.create(path)
    secret = path.read_text()
    swapped = line.replace(str(KEY.backup_key.recipient), str(RecoveryKey.generate().backup_key.recipient))
    for bad in (line[:-1], line[:-2], line.replace("age1s", "age1t"), swapped, "backup-key x", f"{line} 00"):
        path.write_text(f"{secret}{bad}\n")
        with pytest.raises(SecretError, match="backup-key cannot be used"):
            Keyring.load(path)


def test_backup_key_is_stored_in_secret_file_but_is_not_a_cluster_secret(tmp_path: Path) -> None:
    path = tmp_path / "secret"
    before = Keyring.create(path)
    path.write_text(path.read_text().rstrip("\n"))  # Strip the final newline, as some editors do.
    Keyring.add_backup_key(path, KEY.backup_key)
    after = Keyring.load(path)
    assert after.kids == before.kids
    assert [key.line for key in after.backup_keys] == [KEY.backup_key.line]
    assert path.stat().st_mode & 0o777 == 0o600
    with pytest.raises(SecretError, match="cannot be written"):
        Keyring.add_backup_key(tmp_path / "none", KEY.backup_key)


def test_keys_are_hidden_in_repr_and_cannot_be_pickled() -> None:
    proof = KEY.backup_key.line.split()[2]
    for shown in (repr(KEY), str(KEY), repr(KEY.backup_key)):
        assert TEXT not in shown and proof not in shown
    for key in (KEY, KEY.backup_key):
        with pytest.raises(TypeError):
            pickle.dumps(key)
