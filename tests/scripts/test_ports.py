"""Tests that no test process is given an address that a recorded cluster must listen on."""

import re
import tarfile

from scripts.tools.ports import FIRST_PORT, LAST_PORT, PORTS_OF_A_PROCESS, usable_ports
from scripts.tools.release import fixtures
from tests.migration.recorded import API_PORTS, WEBHOOK_PORT


def test_ports_of_recorded_clusters_are_never_handed_out():
    recorded = {WEBHOOK_PORT}
    for path in fixtures.KEPT.glob(f"*/{fixtures.CLUSTER}"):
        with tarfile.open(path) as archive:
            config = next(member for member in archive if member.name.endswith("cluster.yml"))
            text = archive.extractfile(config).read().decode()
        recorded.update(int(port) for port in re.findall(r"127\.0\.0\.1:(\d+)", text))
    assert recorded.issuperset(API_PORTS.values())

    for first in range(FIRST_PORT, LAST_PORT, PORTS_OF_A_PROCESS):
        assert not recorded.intersection(usable_ports(first))
