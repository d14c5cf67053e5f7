"""The documents say what the code says: links, messages, and the names they lean on.

A document that has drifted is worse than none, so whatever can be compared is compared here. The samples of docs/reference/samples.md are
compared with a running cluster by `scripts/make_api_samples.py --check`, which the last test runs.
"""

from __future__ import annotations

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

ROOT = Path(__file__).resolve().parents[2]
DOCS = ROOT / "docs"
PAGES = [*sorted(ROOT.glob("*.md")), *sorted(DOCS.rglob("*.md"))]
TOP_LEVEL = {
    *("README.md", "LICENSE", "CHANGELOG.md", "CONTRIBUTING.md", "SECURITY.md"),
    *("cluster.yml", "pyproject.toml"),
    *(".ci", ".editorconfig", ".github", ".gitignore", ".pre-commit-config.yaml"),
    *("biome.json", "package.json", "package-lock.json", "tsconfig.json"),  # the checks of the web page
    *("api", "client", "deploy", "deskraft", "docs", "node", "scripts", "statemachine", "tests"),
}
_FENCED = re.compile(r"^```.*?^```", re.DOTALL | re.MULTILINE)
_LINK = re.compile(r"\[[^\]]*\]\(([^)\s]+)\)")


def page(name: str) -> str:
    (found,) = DOCS.rglob(name)
    return found.read_text(encoding="utf-8")


@cache
def anchors(text: str) -> set[str]:
    """The anchors of the headings, as GitHub makes them."""
    headings = re.findall(r"^#+ (.+)$", _FENCED.sub("", text), re.MULTILINE)
    return {re.sub(r"[^\w\- ]", "", heading.lower()).replace(" ", "-") for heading in headings}


def test_the_top_level_holds_what_belongs_there() -> None:
    """By what git knows; what a run leaves behind is ignored by it."""
    listed = subprocess.run(["git", "ls-files"], cwd=ROOT, capture_output=True, text=True, check=False)
    if listed.returncode:
        pytest.skip(f"git does not tell: {listed.stderr.strip()}")
    assert {line.partition("/")[0] for line in listed.stdout.splitlines()} == TOP_LEVEL


@pytest.mark.parametrize("path", PAGES, ids=lambda path: path.name)
def test_relative_links_lead_somewhere(path: Path) -> None:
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
    """What messages.md quotes of a node: the first columns of its tables of log lines, messages and reasons."""
    text = page("messages.md")
    for heading in ("Log lines", "Exit messages", "readyz"):
        section = text.split(f"\n## {heading}\n", 1)[1].split("\n## ", 1)[0]
        for row in re.findall(r"^\| (`.*?) \| ", section, re.MULTILINE):
            yield from re.findall(r"`([^`]+)`", row)


@pytest.fixture(scope="module")
def source() -> str:
    """The server's code, with strings that continue on the next line joined."""
    text = "\n".join(
        file.read_text(encoding="utf-8")
        for room in ("api", "node", "statemachine", "deskraft")
        for file in (ROOT / room).rglob("*.py")
    )
    return re.sub(r"\"\s*\n\s*f?\"", "", text)


@pytest.mark.parametrize("quoted", list(quoted_messages()))
def test_quoted_messages_are_those_of_the_code(quoted: str, source: str) -> None:
    """The fixed chunks of each message stand in the code; what varies is a gap on both sides."""
    gaps = r"…|: |identity\.json|\.\.\.|\(host:port\)|\bN\b|\bn\d\b|\b\d+\b|\.dsk|\.seg|snapshot-|journal-|\bok\b|DESKRAFT_ADMIN_PASSWORD"
    chunks = [part.strip(" :,()") for part in re.split(gaps, quoted)]
    wanted = [part for part in chunks if len(part) > 3]
    assert wanted or quoted in ("cluster.yml: …", "journal-….seg: …"), quoted
    for chunk in wanted:
        assert chunk in source, f"{quoted!r}: {chunk!r}"


def test_constants_named_in_the_text_exist() -> None:
    """Every `UPPER_CASE` name of the documents is a constant somewhere in the rooms."""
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
        "SSL_CERT_FILE",
    }
    outside |= {"PYTHONHASHSEED", "RWF_DSYNC", "PIPE_NOTIFIER_ENABLED", "LEADER_CHANGED"}
    outside |= {"DESKRAFT_TOKEN"}
    for path in set(DOCS.rglob("*.md")) - set(DOCS.glob("reference/generated/*")):
        for name in re.findall(r"`([A-Z]+_[A-Z_]+)(?:\[\d\])?`", path.read_text(encoding="utf-8")):
            assert name in defined | outside, f"{path.name}: {name}"


def test_the_comparison_says_where_each_answer_was_looked_up() -> None:
    """A cell about another system is a link to a source, or says that nothing was found; no source is left over."""
    text = page("comparison.md")
    sources = re.findall(r"^\[([\w-]+)\]: https://\S+$", text, re.MULTILINE)
    rows = re.findall(r"^\| (?=\w)(.+) \|$", text, re.MULTILINE)
    answers = [cell for row in rows if row.count(" | ") == 7 for cell in row.split(" | ")[2:]]
    assert len(answers) > 100
    for cell in answers:
        assert cell in ("not found", "none found") or re.search(r"\]\[[\w-]+\]", cell), cell
    assert sorted(set(re.findall(r"\]\[([\w-]+)\]", text))) == sorted(sources)


def test_modules_named_in_the_text_exist() -> None:
    for path in PAGES:
        for name in re.findall(
            r"`((?:statemachine|node|api|client|scripts|tests)/[\w/]+(?:\.(?:py|js))?)`",
            path.read_text(encoding="utf-8"),
        ):
            assert (ROOT / name).exists(), f"{path.name}: {name}"


def test_every_dependency_is_told() -> None:
    project: dict[str, Any] = tomllib.loads((ROOT / "pyproject.toml").read_text(encoding="utf-8"))["project"]
    wanted = [
        *project["dependencies"],
        *(item for extra in project["optional-dependencies"].values() for item in extra),
    ]
    text = page("decisions.md")
    for requirement in wanted:
        name = re.split(r"[<>=;! ]", requirement)[0]
        assert name.startswith("deskraft[") or f"`{name}`" in text, name


def test_the_manual_stays_short() -> None:
    """All Markdown of the repository outside docs/reference counts, in words as `wc -w` counts them."""
    folders = (ROOT / name for name in TOP_LEVEL)
    pages = {*ROOT.glob("*.md"), *(path.resolve() for folder in folders for path in folder.rglob("*.md"))}
    pages -= set((DOCS / "reference").rglob("*.md"))
    assert sum(len(path.read_text(encoding="utf-8").split()) for path in pages) <= 55_000


def test_mermaid_blocks_are_closed_and_of_known_kinds() -> None:
    for path in PAGES:
        for block in re.findall(
            r"^```mermaid\n(.*?)^```", path.read_text(encoding="utf-8"), re.DOTALL | re.MULTILINE
        ):
            assert block.split(None, 1)[0] in ("flowchart", "sequenceDiagram"), path.name
            opened = len(re.findall(r"^\s*(?:alt|par|loop|opt|subgraph)\b", block, re.MULTILINE))
            closed = len(re.findall(r"^\s*end\s*$", block, re.MULTILINE))
            assert opened == closed, path.name


@pytest.mark.members
@pytest.mark.timeout(120)
def test_the_samples_are_true() -> None:
    """The requests of docs/reference/samples.md, sent to a real cluster, are answered as it is written there."""
    assert make_api_samples.main(["--check"]) == 0


def test_reliability_is_drawn_from_the_records() -> None:
    """Nobody writes a figure of docs/operating/reliability.md by hand, and none is older than its record: `./scripts/chaos --draw`."""
    text = recorded.RELIABILITY.read_text(encoding="utf-8")
    assert recorded.draw(text) == text


def page_texts(language: str) -> set[str]:
    """The texts of the page and their first sentences, without counts in brackets; apostrophes as one types them."""
    known: dict[str, str | dict[str, str]] = {}
    for file in (ROOT / "api/web/locales").rglob(f"{language}.json"):
        known |= json.loads(file.read_text(encoding="utf-8"))
    texts = {text.replace("’", "'") for text in known.values() if isinstance(text, str)}
    return {re.split(r"[.:] | \(\{", text)[0].rstrip(".") for text in texts} | texts


@pytest.mark.parametrize(
    ("name", "language"),
    [("guide.en.md", "en"), ("guide.ru.md", "ru"), ("privacy.md", "en"), ("privacy.md", "ru")],
)
def test_what_is_bold_in_the_guides_is_said_on_the_page(name: str, language: str) -> None:
    """A guide that quotes a button by its old name sends people looking for it."""
    english, russian = page(name).split("\n## Что", 1) if name == "privacy.md" else (page(name), page(name))
    quoted = re.findall(r"\*\*(.+?)\*\*", " ".join((english if language == "en" else russian).split()))
    assert quoted
    assert sorted(set(quoted) - page_texts(language)) == []
