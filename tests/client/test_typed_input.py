"""Keys, passwords and amounts are read as people save, pipe and type them."""

import io

import pytest

from deskraft.client.cli import context
from deskraft.node.storage.backup_key import RecoveryKey
from deskraft.offline.options import read_recovery_key


@pytest.mark.parametrize("encoding", ["utf-8", "utf-8-sig", "utf-16"])
def test_recovery_key_is_read_with_any_byte_order_mark(tmp_path, encoding):
    key = RecoveryKey.generate()
    (tmp_path / "recovery.key").write_text(f"{key.text}\r\n", encoding=encoding)
    assert read_recovery_key(tmp_path / "recovery.key").text == key.text


def test_piped_password_loses_its_byte_order_mark(monkeypatch):
    monkeypatch.delenv(context.PASSWORD_ENV, raising=False)
    monkeypatch.setattr("sys.stdin", io.StringIO("\ufeffa long pass phrase\r\n"))
    assert context.password(confirm=False) == "a long pass phrase"


@pytest.mark.parametrize("amount", ["1.000", "1,000", "1e3", "nan"])
def test_unclear_amount_of_passes_is_refused(deskraft, amount):
    result = deskraft("passes", "grant", amount, "--group", "team")
    assert result.exit_code == 2
    assert "is unclear" in result.stderr
