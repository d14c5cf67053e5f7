"""Real nodes on IPv6, and under host names whose addresses change."""

import os
import socket
from pathlib import Path

import pytest

from deskraft.node.config.authority import Authority
from scripts.tools.cluster.cluster import ended, running_cluster
from tests.integration.support.clusters import make_sample_bookings, run_deskraft


async def test_cluster_runs_on_ipv6_with_tls(tmp_path: Path) -> None:
    try:
        socket.create_server(("::1", 0), family=socket.AF_INET6).close()
    except OSError:
        pytest.skip("this machine has no IPv6")
    authority = Authority.create(tmp_path / "certs", "test")
    for node_id in ("n1", "n2", "n3"):
        authority.issue(node_id, ["::1"], 30)
    files = {"cert_file": "certs/{id}.pem", "key_file": "certs/{id}.key", "ca_file": "certs/ca.pem"}
    async with running_cluster(tmp_path, hosts=["[::1]"] * 3, extra={"peer_tls": files}) as cluster:
        assert len(await make_sample_bookings(cluster)) == 3
        code, output = await run_deskraft(cluster, "cluster", "verify", home=tmp_path)
        assert code == 0, output
        cluster.assert_no_traceback()


@pytest.mark.nightly
async def test_peers_reconnect_after_host_name_changes_address(tmp_path: Path) -> None:
    """A node's IP address changes, as for a recreated pod. The other two nodes are neither restarted nor reconfigured.

    The nodes resolve names through a private hosts file.
    """
    hosts = tmp_path / "hosts"
    hosts.write_text("127.0.0.13 third.test\n")
    under = ("unshare", "-rm", "sh", "-c", f'mount --bind {hosts} /etc/hosts && exec "$@"', "sh")
    if (await ended([*under, "true"], os.environ, 20))[0]:
        pytest.skip("this machine allows no mount namespaces")
    names = ["127.0.0.1", "127.0.0.1", "third.test"]
    async with running_cluster(
        tmp_path, hosts=names, under_of=lambda _: under, wait_until_ready=False
    ) as cluster:
        third = cluster["n3"]
        third.url = third.url.replace("third.test", "127.0.0.13")
        await cluster.wait_until_ready()
        third.kill()
        hosts.write_text("127.0.0.14 third.test\n")
        third.url = third.url.replace("127.0.0.13", "127.0.0.14")
        third.start()
        await cluster.wait_until_ready()
        await make_sample_bookings(cluster)
        await cluster.wait_until_equal()
