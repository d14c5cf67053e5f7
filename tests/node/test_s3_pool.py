"""Tests of uploads to a mock S3 storage that is slow, silent or busy, or that redirects."""

import os
import socket
import sys
import threading
import time
from collections.abc import Iterator
from http.server import BaseHTTPRequestHandler, ThreadingHTTPServer
from pathlib import Path
from types import SimpleNamespace

import pytest
import urllib3

from deskraft.node.backup import locations
from deskraft.node.config.backups import S3Config
from deskraft.node.errors import StorageError

READ_BYTES = 32_768


class Storage(ThreadingHTTPServer):
    """Stores one object. The first uploads get the `refusals`, each a status with its headers."""

    def __init__(self) -> None:
        super().__init__(("127.0.0.1", 0), Handler)
        self.socket.setsockopt(socket.SOL_SOCKET, socket.SO_RCVBUF, 2 * READ_BYTES)
        self.refusals: list[tuple[int, dict[str, str]]] = []
        self.uploads: list[bytes] = []
        self.seconds_per_read = 0.0
        self.reading = threading.Event()
        self.reading.set()

    def publish(self, folder: Path, content: bytes) -> None:
        """Upload `content` as a backup."""
        (folder / "part").write_bytes(content)
        config = S3Config(f"http://127.0.0.1:{self.server_port}", region="us-east-1")
        locations.Bucket("s3://backups", config).publish(folder / "part", "backup")


class Handler(BaseHTTPRequestHandler):
    server: Storage

    def do_PUT(self) -> None:
        self.server.reading.wait()
        size, body = int(self.headers["Content-Length"]), bytearray()
        while len(body) < size:
            chunk = self.rfile.read(min(READ_BYTES, size - len(body)))
            if not chunk:
                return
            body += chunk
            time.sleep(self.server.seconds_per_read)
        self.server.uploads.append(bytes(body))
        self.answer(*(self.server.refusals.pop(0) if self.server.refusals else (200, {"ETag": '"0"'})))

    def do_GET(self) -> None:
        self.answer(200, {}, self.server.uploads[-1])

    def answer(self, status: int, headers: dict[str, str], body: bytes = b"") -> None:
        self.send_response_only(status)
        for name, value in (headers | {"Content-Length": str(len(body))}).items():
            self.send_header(name, value)
        self.end_headers()
        self.wfile.write(body)


@pytest.fixture
def storage(monkeypatch: pytest.MonkeyPatch) -> Iterator[Storage]:
    monkeypatch.setenv("AWS_ACCESS_KEY_ID", "mock")
    monkeypatch.setenv("AWS_SECRET_ACCESS_KEY", "mock")
    with Storage() as server:
        threading.Thread(target=server.serve_forever, args=(0.01,), daemon=True).start()
        yield server
        server.reading.set()
        server.shutdown()


def test_upload_may_last_longer_than_the_timeout(
    storage: Storage, tmp_path: Path, monkeypatch: pytest.MonkeyPatch
) -> None:
    if sys.platform == "linux":
        monkeypatch.delattr(socket, "TCP_NOTSENT_LOWAT", raising=False)  # Some builds of Python lack it.
    monkeypatch.setattr(locations, "SILENT_SECONDS", 1.0)
    storage.seconds_per_read = 0.02  # The upload takes over three seconds.
    content = os.urandom(5 << 20)
    storage.publish(tmp_path, content)
    assert storage.uploads == [content]


def test_upload_to_a_silent_storage_fails(
    storage: Storage, tmp_path: Path, monkeypatch: pytest.MonkeyPatch
) -> None:
    monkeypatch.setattr(locations, "SILENT_SECONDS", 0.05)
    storage.reading.clear()
    with pytest.raises(StorageError, match="timed out"):
        storage.publish(tmp_path, bytes(1 << 20))


@pytest.mark.parametrize("refusal", [(503, {}), (307, {"Location": "/elsewhere"})])
def test_repeated_upload_has_the_whole_body(
    storage: Storage, tmp_path: Path, refusal: tuple[int, dict[str, str]]
) -> None:
    storage.refusals = [refusal]
    content = os.urandom(100_000)
    storage.publish(tmp_path, content)
    assert storage.uploads == [content, content]


@pytest.mark.parametrize("status", [429, 503])
@pytest.mark.parametrize(
    ("retry_after", "seconds"), [("2", 2), ("14400", 30), ("Fri, 31 Dec 2100 23:59:59 GMT", 30)]
)
def test_retry_after_is_obeyed_for_at_most_30_seconds(
    storage: Storage,
    tmp_path: Path,
    monkeypatch: pytest.MonkeyPatch,
    status: int,
    retry_after: str,
    seconds: int,
) -> None:
    pauses: list[float] = []
    monkeypatch.setattr(urllib3.util.retry, "time", SimpleNamespace(time=time.time, sleep=pauses.append))
    storage.refusals = [(status, {"Retry-After": retry_after})] * 2
    storage.publish(tmp_path, b"backup")
    assert pauses == [seconds, seconds]
