"""Runs the documentation's code blocks verbatim, in page order and from a fresh clone, and checks that they work.

A block that cannot be run here gives the reason in a comment directly above it: `<!-- not run: the reason -->`. Recorded
samples, generated pages and the webhook receivers of events.md are skipped, because other tests check them.
"""

import asyncio
import json
import os
import re
import shutil
import signal
import time
import urllib.request
from collections.abc import Callable, Collection
from contextlib import closing
from pathlib import Path

import pytest
import trustme

from deskraft.node.config.cluster_file import load_config
from scripts.tools.release import manual
from scripts.tools.servers.mail_server import MailServer, mail_server
from scripts.tools.servers.receiver import receiving
from tests.docs.reading import UUID, Block, Reader, blocks, blocks_in, clone
from tests.docs.support.repository import DOCS, PAGES, ROOT, TOP_LEVEL

MAIL_SECONDS = 30.0
STOP_SECONDS = 20.0
REMOVE_LEARNER = "deskraft cluster remove n6"
MACHINE_PATH = re.compile(r"(?<![\w.~/])/(?:etc|home|media|mnt|opt|root|run|srv|tmp|usr|var)/")
BLOCKS = {str(page.relative_to(ROOT)): list(blocks(page)) for page in PAGES}
FIRST = ("README.md", "docs/integrating/client.md", "docs/user/command-line.md", "docs/design.ru.md")
# The order matters: install.md reloads every node, and backup.md leaves one node stopped.
OPERATING = ("docs/operating/install.md", "docs/operating/cluster.md", "docs/operating/backup.md")
# These pages need hosts with systemd, so test_runbook.py runs them in the operator drill.
RUNBOOK = "docs/operating/runbook/"


def in_reading_order(pages: Collection[str]) -> list[str]:
    ordered = dict.fromkeys((*FIRST, *OPERATING, *pages))
    return [name for name in ordered if name in pages and not name.startswith(RUNBOOK)]


def released_samples() -> dict[str, list[Block]]:
    """Return the blocks of the last release's manual, without its outputs, whose wording is not promised."""
    return {
        name: [block for block in blocks_in(name, text) if not block.expected_text]
        for name, text in manual.of_last_release().items()
    }


def own_paths(folder: Path) -> dict[str, Callable[[], str]]:
    """Return the test's replacements for the paths of a real installation. Backups go into `folder`."""
    return {
        "/etc/deskraft/secret": lambda: "data/secret",
        "/var/lib/deskraft/": lambda: "data/",
        "/var/backups/deskraft": lambda: f"{folder}/backups",
    }


def test_blocks_that_run_name_no_path_of_the_machine() -> None:
    """Such a path needs a replacement in `own_paths`, or its block needs a `not run` comment."""
    reader = Reader(Path("own"), {}, own_paths(Path("own")))
    for name in in_reading_order(BLOCKS):
        for block in BLOCKS[name]:
            if block.language in ("sh", "python") and not block.not_run:
                assert not MACHINE_PATH.search(reader.own_words(block.text)), str(block)


def test_port_number_inside_id_is_not_replaced(tmp_path: Path) -> None:
    series_id = "01a2ad06-9f0a-7004-8001-e99b8cb1b835"
    reader = Reader(tmp_path, {"7004": 27004, "8001": 28001}, {r"\bSERIES\b": lambda: series_id})
    assert reader.own_words("SERIES 10.0.0.4:7001 :8001") == f"{series_id} 127.0.0.1:27004 :28001"


def test_documented_count_of_code_blocks_not_run_is_correct() -> None:
    """docs/internals/testing.md states how many blocks are not run, so that no block is skipped unnoticed."""
    reasons = [block for page in BLOCKS.values() for block in page if block.not_run]
    output = re.search(
        r"(\d+) blocks that are not run", (DOCS / "internals/testing.md").read_text(encoding="utf-8")
    )
    assert output and int(output[1]) == len(reasons), [str(block) for block in reasons]


@pytest.mark.parametrize("page", [name for name in BLOCKS if name == "README.md" or "docs/user/" in name])
def test_shell_blocks_for_users_have_no_comments(page: str) -> None:
    """An interactive zsh passes a comment to the command as arguments, and waits if it has an apostrophe."""
    for block in BLOCKS[page]:
        assert block.language != "sh" or not re.search(r"(?:^|\s)#", block.text), str(block)


def test_every_code_block_uses_a_checked_language() -> None:
    """Only known languages are allowed, and every `http` block must be a recorded sample or be marked as not run.

    `text` blocks show program output and file contents. test_docs.py checks the diagrams, and make_api_samples.py sends the requests.
    """
    for name, page in BLOCKS.items():
        known = {"sh", "python", "json", "yaml", "text", "mermaid", "http"}
        assert {block.language for block in page} <= known, name
        if any(block.language == "http" for block in page):
            text = re.sub(
                r"^<!-- sample: .*?^<!-- /sample -->$",
                "",
                (ROOT / name).read_text("utf-8"),
                flags=re.S | re.M,
            )
            assert text.count("```http") == sum(
                bool(block.not_run) for block in page if block.language == "http"
            )


@pytest.mark.parametrize(
    "block", [each for page in BLOCKS.values() for each in page if each.language == "yaml"], ids=str
)
def test_documented_yaml_settings_are_accepted(block: Block, tmp_path: Path) -> None:
    """Each YAML block, appended to the demo's cluster.yml, must be accepted by `load_config`."""
    text = (ROOT / "cluster.yml").read_text(encoding="utf-8")
    (tmp_path / "cluster.yml").write_text(f"{text}\n{block.text}", encoding="utf-8")
    for name in re.findall(r"ca_file: (\S+)", block.text):
        (tmp_path / name).parent.mkdir(exist_ok=True)
        trustme.CA().cert_pem.write_to_path(tmp_path / name)
    load_config(tmp_path / "cluster.yml")  # This raises an error for an unknown key.


@pytest.mark.system
@pytest.mark.timeout(900)
@pytest.mark.parametrize("edition", ["current", "released"])
@pytest.mark.parametrize("extent", ["first", pytest.param("all", marks=pytest.mark.nightly)])
async def test_documented_code_blocks_run_successfully(tmp_path: Path, edition: str, extent: str) -> None:
    """Run the pages against one cluster of the working tree, started as the README describes.

    The most-read pages run on every commit, and all pages nightly. So do those of the last release.
    """
    samples = BLOCKS if edition == "current" else released_samples()
    pages = {name: samples[name] for name in in_reading_order(samples) if extent == "all" or name in FIRST}
    folder = tmp_path / "deskraft"
    folder.mkdir()
    (tmp_path / "backups/scheduled").mkdir(parents=True)
    ports = clone(folder, TOP_LEVEL)
    async with mail_server() as mails, receiving() as receiver:
        reader = Reader(folder, ports, own_paths(tmp_path))
        reader.own |= {
            rf"(?<=cancel ){UUID}|\bBOOKING\b": lambda: reader.last(
                rf"(?:Booked .*  |deskraft cancel )({UUID})"
            ),
            r"\bSERIES\b": lambda: reader.last(rf"deskraft series cancel ({UUID})"),
            r"\bannie\b": lambda: "bob",
            r"7K2M9-QX4TD": lambda: _code(mails),
            r"https://example\.org/hook|\bURL\b": lambda: receiver.url,
            r"\bID\b": lambda: reader.last(rf"Added ({UUID})"),
            r"(?<=--identity )recovery\.key": lambda: "data/recovery.key",
            r"4711 7b69\w+": lambda: _receipt(ports["8001"]),
        }
        reader.before |= {
            REMOVE_LEARNER: reader.interrupt,
            "deskraft cluster replace n2": lambda: _lose(reader, "n2"),
            "deskraft cluster verify --data-dir data/n1": lambda: _stop(reader, "n1"),
        }
        config = folder / "cluster.yml"
        extra = f'smtp: {{host: 127.0.0.1, port: {mails.port}, security: none, from: "desk@example.org"}}\noutbox: {{webhook_allow: [127.0.0.1]}}\n'
        config.write_text(reader.own_words(config.read_text(encoding="utf-8")) + extra, encoding="utf-8")
        await asyncio.to_thread(_read, reader, pages)
    assert not reader.stumbles, "\n\n".join(reader.stumbles)


@pytest.mark.system
@pytest.mark.timeout(300)
def test_readme_adds_and_removes_its_node_twice_and_leaves_the_demo_as_it_was(tmp_path: Path) -> None:
    reader = Reader(tmp_path, clone(tmp_path, TOP_LEVEL), {})
    reader.before[REMOVE_LEARNER] = reader.interrupt
    config = tmp_path / "cluster.yml"
    config.write_text(reader.own_words(config.read_text(encoding="utf-8")), encoding="utf-8")
    add, remove = (block for block in BLOCKS["README.md"] if re.search(r"cluster (add|remove)", block.text))
    demo = {"n1": True, "n2": True, "n3": True}

    def votes() -> dict[str, bool]:
        members = json.loads(window.type("deskraft cluster members --json")[1])["members"]
        return {member["id"]: member["voter"] for member in members}

    with closing(reader):
        window = reader.window()
        reader.type(window, Block("", 0, "sh", "./scripts/run\n. .venv/bin/activate"))
        for _ in range(2):
            reader.type(window, add)
            window.type(reader.own_words("until curl -fs http://127.0.0.1:8006/readyz; do sleep 0.2; done"))
            assert votes() == demo | {"n6": False}
            status, refusal = window.type("./scripts/run cut")
            assert status == 1 and "n6, which was added by hand" in refusal
            reader.type(window, remove)
            assert votes() == demo
            assert not list(tmp_path.glob("*/n6"))
    assert not reader.stumbles, "\n\n".join(reader.stumbles)


def _code(mails: MailServer) -> str:
    """Wait for an email with a confirmation code, and return the newest code."""
    give_up_at = time.monotonic() + MAIL_SECONDS
    while time.monotonic() < give_up_at:
        for mail in reversed(mails.received):
            if found := re.search(r"^ {4}([0-9A-Z]{5}-[0-9A-Z]{5})$", mail.body("plain"), re.MULTILINE):
                return found[1]
        time.sleep(0.05)
    raise TimeoutError("no mail with a code has come")


def _receipt(port: int) -> str:
    """Return a node's current applied index and digest, as arguments for a receipt check."""
    with urllib.request.urlopen(f"http://127.0.0.1:{port}/api/v1/cluster") as answer:
        body = json.load(answer)
    return f"{body['applied_index']} {body['digest']}"


def _stop(reader: Reader, node: str) -> None:
    """Stop a node that `./scripts/run` started, with SIGTERM, and wait for it to exit."""
    pid = int(reader.last(rf"{node}  http.*process (\d+)"))
    os.kill(pid, signal.SIGTERM)
    give_up_at = time.monotonic() + STOP_SECONDS
    while Path(f"/proc/{pid}").exists() and time.monotonic() < give_up_at:
        time.sleep(0.05)


def _lose(reader: Reader, node: str) -> None:
    """Simulate a lost disk: stop the node and delete its data directory."""
    _stop(reader, node)
    shutil.rmtree(reader.folder / "data" / node)


def _read(reader: Reader, pages: dict[str, list[Block]]) -> None:
    try:
        for name, page in pages.items():
            window = reader.window()
            if name != "README.md":
                window.type(". .venv/bin/activate")  # The other pages assume this step from the README.
            for block in page:
                if block.not_run:
                    if block.language == "sh":
                        reader.look_up(window, block)
                elif block.language == "sh":
                    reader.type(window, block)
                elif block.expected_text:
                    reader.compare(window, block)
                elif block.language == "python" and name != "docs/integrating/events.md":
                    reader.run(window, block)
    finally:
        reader.close()
