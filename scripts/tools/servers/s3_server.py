"""Runs SeaweedFS, a real S3 server that verifies request signatures.

Debian has no such server, so it is taken from the PATH, or else installed from conda-forge into `build`.
"""

import json
import shutil
import subprocess
import time
from collections.abc import Iterator
from contextlib import contextmanager, suppress
from pathlib import Path

import pytest
import urllib3
from minio import Minio
from minio.error import MinioException

from scripts.tools.cluster.cluster import ROOT, die_with_parent
from scripts.tools.ports import free_ports

BUCKET, KEY_ID, SECRET = "backups", "deskraft", "the-secret-of-the-bucket"
START_SECONDS = 120.0


def _program() -> str:
    prefix = ROOT / "build" / "seaweedfs"
    if found := shutil.which("weed") or shutil.which("weed", path=prefix / "bin"):
        return found
    if shutil.which("micromamba") is None:
        pytest.skip("weed (SeaweedFS) is missing, and so is micromamba, which installs it")
    subprocess.run(
        ["micromamba", "create", "-qy", "-p", prefix, "-c", "conda-forge", "seaweedfs"], check=True
    )
    return str(prefix / "bin" / "weed")


@contextmanager
def s3_server(folder: Path) -> Iterator[str]:
    """Run an S3 server with an empty bucket named `BUCKET`, and yield its endpoint URL."""
    credentials = [{"accessKey": KEY_ID, "secretKey": SECRET}]
    identity = {"name": KEY_ID, "credentials": credentials, "actions": ["Admin", "Read", "Write", "List"]}
    (folder / "s3.json").write_text(json.dumps({"identities": [identity]}))
    names = [f"{part}.port{kind}" for part in ("master", "volume", "filer", "s3") for kind in ("", ".grpc")]
    ports = dict(zip(names, free_ports(len(names)), strict=True))
    command = [
        _program(), "server", "-dir=.", "-ip=127.0.0.1", "-ip.bind=127.0.0.1", "-s3", "-s3.config=s3.json", "-s3.port.iceberg=0",
        "-master.telemetry=false", "-master.volumeSizeLimitMB=64", "-volume.max=20", *(f"-{name}={port}" for name, port in ports.items()),
    ]  # fmt: skip
    log, host = folder / "s3.log", f"127.0.0.1:{ports['s3.port']}"
    with log.open("wb") as output:
        process = subprocess.Popen(
            command, cwd=folder, stdout=output, stderr=output, preexec_fn=die_with_parent
        )
    try:
        give_up_at = time.monotonic() + START_SECONDS
        while not _has_bucket(host):
            assert process.poll() is None and time.monotonic() < give_up_at, log.read_text()[-3000:]
            time.sleep(0.2)
        yield f"http://{host}"
    finally:
        process.kill()
        process.wait()


def _has_bucket(host: str) -> bool:
    with (
        urllib3.PoolManager(retries=0, timeout=10) as pool,
        suppress(urllib3.exceptions.HTTPError, MinioException),
    ):
        client = Minio(host, KEY_ID, SECRET, secure=False, http_client=pool)
        if not client.bucket_exists(BUCKET):
            client.make_bucket(BUCKET)
        return True
    return False
