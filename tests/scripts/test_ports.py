"""Tests that no test process is given an address that a recorded cluster must listen on."""

import re
import tarfile

from scripts.tools import ports
from scripts.tools.release import fixtures
from tests.migration.recorded import API_PORTS, WEBHOOK_PORT


def test_ports_of_recorded_clusters_are_never_handed_out(monkeypatch):
    recorded = {WEBHOOK_PORT}
    for path in fixtures.KEPT.glob(f"*/{fixtures.CLUSTER}"):
        with tarfile.open(path) as archive:
            config = next(member for member in archive if member.name.endswith("cluster.yml"))
            text = archive.extractfile(config).read().decode()
        recorded.update(int(port) for port in re.findall(r"127\.0\.0\.1:(\d+)", text))
    assert recorded.issuperset(API_PORTS.values())

    other = ports.free_port()
    candidates = iter([*recorded, other])
    monkeypatch.setattr(ports, "_own_ports", lambda: candidates)
    assert ports.free_port() == other
