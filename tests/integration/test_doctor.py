"""Tests on real nodes that `cluster doctor` reports faults, and that the support bundle contains no secrets."""

import json
from pathlib import Path

from scripts.tools.cluster.cluster import ADMIN_PASSWORD, running_cluster
from scripts.tools.release import fixtures
from tests.integration.support.clusters import make_sample_bookings, run_deskraft


async def test_doctor_reports_dead_node_and_support_bundle_omits_secrets(tmp_path: Path) -> None:
    home = tmp_path / "home"
    home.mkdir()
    async with running_cluster(tmp_path) as cluster:
        await make_sample_bookings(cluster)
        code, output = await run_deskraft(cluster, "cluster", "doctor", "--json", home=home)
        body = json.loads(output)
        assert code == 1 and list(body["nodes"]) == ["n1", "n2", "n3"], output
        found = [(each["member"], each["about"]) for each in body["findings"]]
        assert ("n1, n2, n3", "secret") in found  # The secret is flagged because `deskraft init` was not run.
        # A busy test machine may also cause findings about the disk, memory or files. No other finding is expected.
        unsafe = {"registration", "backup schedule"}
        assert unsafe <= {about for _, about in found} <= {"secret", "disk", "memory", "files", *unsafe}

        cluster["n3"].kill()
        code, output = await run_deskraft(cluster, "cluster", "doctor", home=home)
        assert code == 1 and f"FAULT  n3: does not answer at {cluster['n3'].url}" in output, output

        packed = tmp_path / "help.tar.gz"
        code, output = await run_deskraft(
            cluster, "cluster", "support", str(packed), "--config", str(tmp_path / "cluster.yml"),
            "--log", str(cluster["n1"].log), home=home,
        )  # fmt: skip
        assert code == 0, output
        fixtures.unpack(packed, tmp_path / "unpacked")
        texts = {path.name: path.read_text() for path in (tmp_path / "unpacked").rglob("*") if path.is_file()}
        assert "deskraft_commit_index" in texts["metrics.txt"] and "does not answer" in texts["findings.txt"]
        whole = "\n".join(texts.values())
        secrets = [
            *(tmp_path / "secret").read_text().split(),
            ADMIN_PASSWORD,
            "a long pass phrase",
            "argon2",
        ]
        assert not [secret for secret in secrets if secret in whole]

        assert "no majority" not in texts["findings.txt"]
        cluster["n2"].kill()
        code, output = await run_deskraft(cluster, "cluster", "doctor", home=home)
        assert code == 1 and output.startswith("FAULT  there is no majority: of 3 voters, n2 and n3"), output
        assert "deskraft cluster recover" in output


async def test_config_check_flag_works_while_node_is_running(tmp_path: Path) -> None:
    async with running_cluster(tmp_path) as cluster:
        check = cluster["n1"].refuses_to_start
        status, response = await check("--check")
        assert status == 0 and "are valid for n1" in response, response
        status, response = await check("--check", "--data-dir", str(cluster["n2"].data_dir))
        assert status == 2 and "belongs to node n2" in response, response
