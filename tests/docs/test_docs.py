"""Checks that the documentation matches the code: links, quoted messages, and the names of constants and modules.

Outdated documentation is worse than none, so everything that can be compared automatically is compared here. One test runs
`scripts/make_api_samples.py --check`, which compares docs/reference/samples.md with a running cluster.
"""

import json
import re
import subprocess
import tomllib
from collections.abc import Iterator
from functools import cache
from pathlib import Path
from typing import Any

import pytest

from scripts import make_api_samples
from scripts.tools.chaos import recorded
from scripts.tools.servers.installed import require_clone
from tests.docs.support.repository import DOCS, PAGES, ROOT, TOP_LEVEL, read_page

_FENCED = re.compile(r"^```.*?^```", re.DOTALL | re.MULTILINE)
_LINK = re.compile(r"\[[^\]]*\]\(([^)\s]+)\)")


@cache
def anchors(text: str) -> set[str]:
    """Return the anchors that GitHub generates for the Markdown text's headings."""
    headings = re.findall(r"^#+ (.+)$", _FENCED.sub("", text), re.MULTILINE)
    return {re.sub(r"[^\w\- ]", "", heading.lower()).replace(" ", "-") for heading in headings}


def test_repository_root_has_only_expected_entries() -> None:
    """Only files tracked by git count, so generated and ignored files do not matter."""
    require_clone()
    listed = subprocess.run(["git", "ls-files"], cwd=ROOT, capture_output=True, text=True, check=True)
    assert {line.partition("/")[0] for line in listed.stdout.splitlines()} == TOP_LEVEL


@pytest.mark.parametrize("path", PAGES, ids=lambda path: path.name)
def test_relative_links_and_anchors_resolve(path: Path) -> None:
    text = path.read_text(encoding="utf-8")
    for target in _LINK.findall(_FENCED.sub("", text)):
        if "://" in target:
            continue
        name, _, anchor = target.partition("#")
        file = path if not name else (path.parent / name)
        assert file.exists(), f"{path.name}: {target}"
        if anchor:
            assert anchor in anchors(file.read_text(encoding="utf-8")), f"{path.name}: {target}"


def quoted_messages() -> Iterator[str]:
    """Yield the node messages that messages.md quotes in the first column of its log line, exit message and readyz tables."""
    text = read_page("messages.md")
    for heading in ("Log lines", "Exit messages", "readyz"):
        section = text.split(f"\n## {heading}\n", 1)[1].split("\n## ", 1)[0]
        for row in re.findall(r"^\| (`.*?) \| ", section, re.MULTILINE):
            yield from re.findall(r"`([^`]+)`", row)


@pytest.fixture(scope="module")
def source() -> str:
    """Return the server's source code, with string literals that span several lines joined."""
    text = "\n".join(
        file.read_text(encoding="utf-8")
        for room in ("api", "node", "statemachine", "deskraft")
        for file in (ROOT / room).rglob("*.py")
    )
    return re.sub(r"\"\s*\n\s*f?\"", "", text)


@pytest.mark.parametrize("quoted", list(quoted_messages()))
def test_documented_messages_appear_in_source(quoted: str, source: str) -> None:
    """The constant parts of each quoted message must appear in the source. Variable parts, such as ids and numbers, are skipped."""
    gaps = r"…|: |identity\.json|\.\.\.|\(host:port\)|\bN\b|\bn\d\b|\b\d+\b|\.dsk|\.seg|snapshot-|journal-|\bok\b|DESKRAFT_ADMIN_PASSWORD"
    chunks = [part.strip(" :,()") for part in re.split(gaps, quoted)]
    wanted = [part for part in chunks if len(part) > 3]
    assert wanted or quoted in ("cluster.yml: …", "journal-….seg: …"), quoted
    for chunk in wanted:
        assert chunk in source, f"{quoted!r}: {chunk!r}"


def test_constants_named_in_docs_exist() -> None:
    """Every `UPPER_CASE` name in the docs must be a constant in the source or a listed external name."""
    defined: set[str] = set()
    for room in ("statemachine", "node", "api", "client", "scripts"):
        for file in (ROOT / room).rglob("*.py"):
            defined |= set(
                re.findall(r"^([A-Z][A-Z_]+)\b.*?=", file.read_text(encoding="utf-8"), re.MULTILINE)
            )
    outside = {
        "DESKRAFT_ADMIN_PASSWORD",
        "DESKRAFT_SERVER",
        "DESKRAFT_PASSWORD",
        "DESKRAFT_SEEDS",
        "NO_COLOR",
        "CURL_CA_BUNDLE",
        "SSL_CERT_FILE",
    }
    outside |= {"PYTHONHASHSEED", "RWF_DSYNC", "PIPE_NOTIFIER_ENABLED", "LEADER_CHANGED"}
    outside |= {"DESKRAFT_TOKEN"}
    for path in set(DOCS.rglob("*.md")) - set(DOCS.glob("reference/generated/*")):
        for name in re.findall(r"`([A-Z]+_[A-Z_]+)(?:\[\d\])?`", path.read_text(encoding="utf-8")):
            assert name in defined | outside, f"{path.name}: {name}"


def test_comparison_page_cites_a_source_for_each_claim() -> None:
    """Each table cell about another system must link to a source or say "not found", and every listed source must be cited."""
    text = read_page("comparison.md")
    sources = re.findall(r"^\[([\w-]+)\]: https://\S+$", text, re.MULTILINE)
    rows = re.findall(r"^\| (?=\w)(.+) \|$", text, re.MULTILINE)
    answers = [cell for row in rows if row.count(" | ") == 7 for cell in row.split(" | ")[2:]]
    assert len(answers) > 100
    for cell in answers:
        assert cell in ("not found", "none found") or re.search(r"\]\[[\w-]+\]", cell), cell
    assert sorted(set(re.findall(r"\]\[([\w-]+)\]", text))) == sorted(sources)


def test_paths_named_in_docs_exist() -> None:
    for path in PAGES:
        for name in re.findall(
            r"`((?:statemachine|node|api|client|scripts|tests)/[\w/]+(?:\.(?:py|js))?)`",
            path.read_text(encoding="utf-8"),
        ):
            assert (ROOT / name).exists(), f"{path.name}: {name}"


def test_every_dependency_is_listed_in_decisions_page() -> None:
    project: dict[str, Any] = tomllib.loads((ROOT / "pyproject.toml").read_text(encoding="utf-8"))["project"]
    wanted = [
        *project["dependencies"],
        *(item for extra in project["optional-dependencies"].values() for item in extra),
    ]
    text = read_page("decisions.md")
    for requirement in wanted:
        name = re.split(r"[<>=;! ]", requirement)[0]
        assert name.startswith("deskraft[") or f"`{name}`" in text, name


def test_mermaid_diagrams_have_known_type_and_balanced_blocks() -> None:
    for path in PAGES:
        for block in re.findall(
            r"^```mermaid\n(.*?)^```", path.read_text(encoding="utf-8"), re.DOTALL | re.MULTILINE
        ):
            assert block.split(None, 1)[0] in ("flowchart", "sequenceDiagram", "erDiagram"), path.name
            opened = len(re.findall(r"^\s*(?:alt|par|loop|opt|subgraph)\b", block, re.MULTILINE))
            closed = len(re.findall(r"^\s*end\s*$", block, re.MULTILINE))
            assert opened == closed, path.name


@pytest.mark.system
@pytest.mark.timeout(120)
def test_api_samples_match_real_cluster() -> None:
    """A real cluster's responses to the requests in docs/reference/samples.md must match the documented ones."""
    assert make_api_samples.main(["--check"]) == 0


def test_reliability_page_matches_recorded_chaos_test_results() -> None:
    """The figures in docs/operating/reliability.md must be generated from the current records, by `./scripts/chaos --draw`."""
    for file in recorded.PAGES:
        text = file.read_text(encoding="utf-8")
        assert recorded.draw(text) == text


def page_texts(language: str) -> set[str]:
    """Return the web UI's translated strings and their first sentences, without parenthesized counts and with ASCII apostrophes."""
    known: dict[str, str | dict[str, str]] = {}
    for file in (ROOT / "api/web/locales").rglob(f"{language}.json"):
        known |= json.loads(file.read_text(encoding="utf-8"))
    texts = {text.replace("’", "'") for text in known.values() if isinstance(text, str)}
    return {re.split(r"[.:] | \(\{", text)[0].rstrip(".") for text in texts} | texts


@pytest.mark.parametrize(
    ("name", "language"),
    [
        ("guide.en.md", "en"),
        ("guide.ru.md", "ru"),
        ("staff.en.md", "en"),
        ("staff.ru.md", "ru"),
        ("owner.en.md", "en"),
        ("owner.ru.md", "ru"),
        ("privacy.md", "en"),
        ("privacy.md", "ru"),
    ],
)
def test_bold_labels_in_guides_exist_in_web_ui(name: str, language: str) -> None:
    """A guide that quotes an outdated button label would send users looking for a button that does not exist."""
    english, russian = (
        read_page(name).split("\n## Что", 1) if name == "privacy.md" else (read_page(name), read_page(name))
    )
    quoted = re.findall(r"\*\*(.+?)\*\*", " ".join((english if language == "en" else russian).split()))
    assert quoted
    assert sorted(set(quoted) - page_texts(language)) == []
