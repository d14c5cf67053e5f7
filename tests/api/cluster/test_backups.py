"""Backup downloads over HTTP: restricted to administrators, complete, and limited to one at a time."""

import os
from pathlib import Path

import pytest

from deskraft.api.app import SERVICES
from deskraft.api.cluster import backups as served
from deskraft.client._async_client import Client
from deskraft.client.backups import fetch
from deskraft.client.errors import DeskraftError, NoNodeAnswers
from deskraft.node.backup.verify import examine_backup
from deskraft.node.config.keyring import Keyring
from deskraft.node.replica import UnavailableError
from deskraft.node.storage import backup
from deskraft.node.storage.backup_key import RecoveryKey
from deskraft.node.storage.backup_secret import key_for
from tests.api.conftest import SECRET, SECRET_LINE, Node, expect_problem

PATH = "/api/v1/cluster/backup"
KEY = RecoveryKey.generate()


@pytest.fixture(autouse=True)
def backup_keys(request: pytest.FixtureRequest, monkeypatch: pytest.MonkeyPatch) -> None:
    """Set the backup keys of the node's secret file. The default is one key; a test can override it by indirect parametrization."""
    monkeypatch.setattr(SECRET, "backup_keys", getattr(request, "param", (KEY.backup_key,)))


@pytest.mark.parametrize("backup_keys", [()], indirect=True)
async def test_secret_file_decrypts_backup_if_no_recovery_key_is_set(node: Node, tmp_path: Path) -> None:
    path, secret = tmp_path / "b", tmp_path / "secret"
    path.write_bytes(await (await node.get(PATH, await node.admin())).read())
    assert b"Europe/Moscow" not in path.read_bytes()
    Keyring.create(secret)
    assert key_for(path, secret) is None
    secret.write_text(f"{secret.read_text()}{SECRET_LINE}\n")
    assert examine_backup(path, key_for(path, secret)).proved


async def test_secret_file_cannot_decrypt_backup_if_recovery_key_is_set(node: Node, tmp_path: Path) -> None:
    path, secret = tmp_path / "b", tmp_path / "secret"
    path.write_bytes(await (await node.get(PATH, await node.admin())).read())
    secret.touch(0o600)
    secret.write_text(SECRET_LINE)
    assert key_for(path, secret) is None


async def test_backup_requires_admin_role(node: Node) -> None:
    await expect_problem(await node.get(PATH), 401, "unauthenticated")
    await expect_problem(await node.get(PATH, await node.user()), 403, "forbidden")


async def test_backup_contains_full_state_at_its_index(node: Node, tmp_path: Path) -> None:
    admin = await node.admin()
    answer = await node.get(PATH, admin)
    data = await answer.read()
    assert (answer.status, answer.content_type) == (200, served.MEDIA_TYPE)
    path = tmp_path / "b"
    path.write_bytes(data)
    assert examine_backup(path, KEY).faults == []
    head, state = backup.read(path, KEY)
    assert str(head.index) == answer.headers["Deskraft-Index"]
    assert state.checksum() == node.replica.state.checksum()
    assert (
        answer.headers["Content-Disposition"] == f'attachment; filename="deskraft-demo-{head.index}.backup"'
    )
    assert (await node.get(PATH, admin)).status == 200


async def test_concurrent_backup_returns_429(node: Node) -> None:
    admin = await node.admin()
    services = node.client.app[SERVICES]
    services.concurrency.backup = True
    await expect_problem(await node.get(PATH, admin), 429, "overloaded")
    services.concurrency.backup = False
    assert (await (await node.get(PATH, admin)).read()).startswith(b"DKRBACK1")
    assert not services.concurrency.backup


class Cut:
    """A fake client whose servers return the given backup bytes or errors, in order."""

    def __init__(self, *answers: bytes | DeskraftError) -> None:
        self.answers = list(answers)
        self.servers = tuple(f"http://n{number}" for number, _ in enumerate(answers, 1))

    async def cluster(self) -> object:
        class Seen:
            members: tuple[()] = ()
            leader_id = None

        return Seen()

    def member_urls(self, _cluster: object) -> dict[str, str]:
        return {}

    async def stream_backup(self, server: str, write: object) -> int:
        answer = self.answers.pop(0)
        if isinstance(answer, DeskraftError):
            raise answer
        for at in range(0, len(answer), 7):
            write(answer[at : at + 7])  # type: ignore[operator]
        return 5


async def test_truncated_backup_download_keeps_existing_file(node: Node, tmp_path: Path) -> None:
    whole = await (await node.get(PATH, await node.admin())).read()
    path = tmp_path / "b"
    for broken in (whole[:-1], whole[: len(whole) // 2], b"", whole + b"x", b"x" + whole[1:]):
        path.write_bytes(b"older")
        with pytest.raises(NoNodeAnswers, match="interrupted"):
            await fetch(_client(Cut(broken)), path)
        assert os.listdir(tmp_path) == ["b"]
        assert path.read_bytes() == b"older"
    taken = await fetch(_client(Cut(NoNodeAnswers({}), whole)), path)
    assert (path.read_bytes(), taken.server, taken.size_bytes) == (whole, "http://n2", len(whole))


def _client(cut: Cut) -> Client:
    return cut  # type: ignore[return-value]  # The fake implements every method that `fetch` calls.


async def test_backup_excludes_writes_made_during_download(node: Node, tmp_path: Path) -> None:
    """The backup holds the state at the log index in its header, however long the download takes."""
    token, admin = await node.user(), await node.admin()
    answer = await node.get(PATH, admin)
    before = node.replica.state.checksum()
    data = await answer.content.read(1)
    body = {"space_id": "hq", "seat_id": "A1", "starts_at": "2026-12-01T10:00:00+03:00", "slots": 2}
    assert (await node.post("/api/v1/bookings", body, token)).status == 201
    path = tmp_path / "b"
    path.write_bytes(data + await answer.read())
    assert backup.read(path, KEY)[1].checksum() == before


async def test_backup_download_is_audited(node: Node) -> None:
    """A download writes a replicated audit record, but a HEAD request does not. If the record cannot be written, the download is refused."""
    admin = await node.admin()
    assert (await node.client.head(PATH, headers={"Authorization": f"Bearer {admin}"})).status == 200
    assert len(node.replica.state.audit) == 0
    await (await node.get(PATH, admin)).read()
    (record,) = node.replica.state.audit
    assert (record.what, record.subject) == ("backup-taken", "n1")
    await (await node.get(PATH + "?consistency=stale", admin)).read()
    assert len(node.replica.state.audit) == 2
    node.replica.failure = UnavailableError("no leader")
    await expect_problem(await node.get(PATH + "?consistency=stale", admin), 503, "unavailable")
