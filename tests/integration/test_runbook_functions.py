"""The runbook's `each` follows the members of a real cluster, and warns if it cannot."""

from __future__ import annotations

import asyncio
import os
from pathlib import Path

from deskraft.node.config.authority import Authority
from scripts.tools.cluster.cluster import ROOT, running_cluster
from scripts.tools.servers.proxies import certificates
from tests.integration.support.proxies import installed


async def test_each_refreshes_members_despite_company_ca_or_warns(tmp_path: Path) -> None:
    installed("curl")
    installed("jq")
    Authority.create(tmp_path / "company", "company")

    async def each() -> tuple[list[str], str]:
        shell = await asyncio.create_subprocess_exec(
            *("bash", "-euc", '. "$0"; each echo', ROOT / "deploy/runbook.sh"),
            cwd=tmp_path,
            env={"PATH": os.environ["PATH"], "CURL_CA_BUNDLE": str(tmp_path / "company/ca.pem")},
            stdout=asyncio.subprocess.PIPE,
            stderr=asyncio.subprocess.PIPE,
        )
        output, warnings = await shell.communicate()
        return output.decode().split(), warnings.decode()

    async with running_cluster(tmp_path, extra=certificates(tmp_path)) as cluster:
        (tmp_path / "members").mkdir()
        (tmp_path / "members/addresses").write_text(f"n1 {cluster['n1'].api}\n")
        assert await each() == (["n1", "n2", "n3"], "")
    members, warnings = await each()
    assert members == ["n1", "n2", "n3"]
    assert "may be out of date" in warnings
    assert f"{cluster['n3'].api}: curl:" in warnings
