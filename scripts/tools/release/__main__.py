"""`./scripts/release`: sets the version, freezes the rules, and records the release's compatibility fixtures."""

import argparse
import asyncio
import logging
import os
import re
import shutil
import subprocess
import sys
import tempfile
from collections.abc import Sequence
from datetime import UTC, datetime
from pathlib import Path

from deskraft.node.asyncio_driver import PROGRAM
from deskraft.statemachine import released
from deskraft.statemachine.versions import MIN_VERSION, VERSION
from scripts.tools.cluster.cluster import ROOT
from scripts.tools.release import (
    artifacts,
    checksums,
    cluster_fixture,
    fixtures,
    manual,
    record_fixtures,
    wheel,
)
from scripts.tools.release.evidence import record as evidence
from scripts.tools.release.evidence.run import make as make_evidence
from scripts.tools.release.surface import recording, session

VERSION_TEXT = re.compile(r"\d+\.\d+\.\d+")
DEVELOPMENT = r"\.dev\d+"  # The suffix of a development version between releases.
# The files that state the version, with the text before and after it. In CHANGELOG.md only the newest dated heading
# counts; in the other files every occurrence is updated.
VERSION_PATTERNS = {
    "pyproject.toml": ('\nversion = "', '"\n'),
    "README.md": ("| **Status** | version ", ", "),
    "docs/reference/samples.md": ('"program": "', '"'),
    "CHANGELOG.md": ("\n## [", "] - "),
}
# The recorded figures, and the pages that are drawn from them.
EVIDENCE_FILES = (
    "docs/results/*",
    "README.md",
    "docs/operating/performance.md",
    "docs/operating/reliability.md",
)
SCRIPT = ROOT / "scripts" / "release"
UNRELEASED = "\n## [Unreleased]\n"
RUNS = f"runs versions {MIN_VERSION} to {VERSION}"


def read_versions(root: Path = ROOT) -> dict[str, str]:
    """Return the version that each file states, by file name, or "" for a file that states none."""
    found = {}
    for name, (before, behind) in VERSION_PATTERNS.items():
        text = (root / name).read_text(encoding="utf-8")
        match = re.search(
            f"{re.escape(before)}({VERSION_TEXT.pattern}(?:{DEVELOPMENT})?){re.escape(behind)}", text
        )
        found[name] = match[1] if match else ""
    return found


def write_version(version: str, today: str, root: Path = ROOT) -> None:
    """Write the version into every file that states a different one. In CHANGELOG.md, the unreleased entries become this release."""
    for name, old in read_versions(root).items():
        if old == version:
            continue
        before, behind = VERSION_PATTERNS[name]
        path = root / name
        text = path.read_text(encoding="utf-8")
        if name == "CHANGELOG.md":
            text = text.replace(UNRELEASED, f"{UNRELEASED}{before}{version}{behind}{today}\n", 1)
        else:
            text = text.replace(before + old + behind, before + version + behind)
        path.write_text(text, encoding="utf-8")


def name_evidence(version: str, root: Path = ROOT) -> None:
    """Put the release's number on its figures, which were measured on the same code before that number was set."""
    for pattern in EVIDENCE_FILES:
        for path in root.glob(pattern):
            named = re.sub((re.escape(version) + DEVELOPMENT).encode(), version.encode(), path.read_bytes())
            path.write_bytes(named)


def close_rules() -> None:
    """Freeze the newest rules version by recording its fingerprint in `released.py`. Nodes then report that fixed fingerprint."""
    known = {**released.RELEASED, VERSION: PROGRAM.rules[-1]}
    path = Path(str(released.__file__))
    head, _, _ = path.read_text(encoding="utf-8").partition("RELEASED")
    lines = "".join(f'    {version}: "{each}",\n' for version, each in known.items())
    path.write_text(f"{head}RELEASED: dict[int, str] = {{\n{lines}}}\n", encoding="utf-8")


def _arguments(argv: Sequence[str] | None) -> argparse.Namespace:
    parser = argparse.ArgumentParser(
        prog="./scripts/release",
        description="Release the working tree: freeze the rules version, build the wheel, and record the fixtures in tests/fixtures that later "
        "releases are tested against. Nothing is committed, tagged or published; the remaining steps are printed. "
        "It may be repeated until the tag is set. "
        "It refuses while a step of --evidence is open.",
    )
    parser.add_argument(
        "version", nargs="?", default="",
        help="write this version into pyproject.toml, README.md and CHANGELOG.md first; without it, " "those files must name the same version",
    )  # fmt: skip
    parser.add_argument(
        "--evidence", action="store_true",
        help="only run the checks that every release needs, on an idle machine; "
        "repeat it to continue after a failed step",
    )  # fmt: skip
    parser.add_argument(
        "--long", action="store_true",
        help="with --evidence: an hour of faults, and also the operator's drill, the failover tables and the benchmarks",
    )  # fmt: skip
    parser.add_argument(
        "--unaffected", type=lambda text: text.split(","), default=[], metavar="STEPS",
        help="with --evidence: keep the results of these steps, separated by commas, because the edits since cannot affect them",
    )  # fmt: skip
    parser.add_argument(
        "--artifacts", type=Path, metavar="DIR",
        help="only build what is published, from the tree as it is: wheel, Debian package, SBOM, pip-audit's report, signed CHECKSUMS",
    )  # fmt: skip
    parser.add_argument(
        "--key", type=Path, default=Path.home() / ".minisign/minisign.key", metavar="FILE",
        help="with --artifacts: the secret key of minisign (default: ~/.minisign/minisign.key)",
    )  # fmt: skip
    parser.add_argument("--no-audit", action="store_true", help="with --artifacts: leave out pip-audit")
    parser.add_argument(
        "--audit", action="store_true", help="only check the pinned dependencies for known vulnerabilities"
    )
    given = parser.parse_args(argv)
    if given.artifacts and given.version:
        parser.error("--artifacts takes no version: make the release first")
    if given.version and not VERSION_TEXT.fullmatch(given.version):
        parser.error(f"{given.version} is no version such as 1.2.3")
    if (given.long or given.unaffected) and not given.evidence:
        parser.error("--long and --unaffected go with --evidence")
    if given.evidence and sys.platform != "linux":
        parser.error("--evidence needs Linux")
    return given


def main(argv: Sequence[str] | None = None) -> int:
    """Make the release. Return 0 on success, or 1 if a precondition or check fails."""
    given = _arguments(argv)
    if given.audit:
        return _audit()
    if given.artifacts:
        return _artifacts(given.artifacts, given.key, audited=not given.no_audit)
    version = given.version
    upcoming = version or re.sub(DEVELOPMENT, "", read_versions()["pyproject.toml"])
    if given.evidence:
        return _evidence(upcoming, given.unaffected, is_long=given.long)
    if open_steps := evidence.load(upcoming).open_steps():
        listed = ", ".join(step.name for step in open_steps)
        return _refuse(f"this code has not passed {listed}: run ./scripts/release {upcoming} --evidence")
    if version:
        if _is_tagged(version):
            return _refuse(f"v{version} is released already")
        write_version(version, datetime.now(UTC).date().isoformat())
        name_evidence(version)
        # The fixtures take their version from the installed package. Restart the script without a version argument,
        # so that it reinstalls the package and continues with the updated files.
        sys.stdout.flush()
        os.execv(SCRIPT, [str(SCRIPT)])
    found = read_versions()
    if len(set(found.values())) > 1:
        listed = ", ".join(f"{name} says {each or 'nothing'}" for name, each in found.items())
        return _refuse(f"{listed}: name the version that is meant, and they will agree")
    version = found["pyproject.toml"]
    if _is_tagged(version):
        return _refuse(f"v{version} is released already: name the next version")
    if RUNS not in _changes(version):
        return _refuse(
            f'CHANGELOG.md has to say of {version} that it "{RUNS}" of the rules, and how it is upgraded'
        )
    if missing := fixtures.unheard(fixtures.logs_of(record_fixtures.RECORDED_LOGS.parent)):
        return _refuse(
            f"no recorded log has {', '.join(sorted(missing))}: add the tests of it by "
            "python -m tests.statemachine.outcomes --record TEST…"
        )
    close_rules()
    logging.disable()  # Silence the nodes that are started only to record fixtures.
    folder = fixtures.KEPT / version
    shutil.rmtree(folder, ignore_errors=True)
    folder.mkdir(parents=True)
    if untried := recording.record(ROOT, folder / recording.FILE_NAME).untried:
        shutil.rmtree(folder)
        return _refuse(
            f"nothing would guard {', '.join(untried)}: add commands to session.txt and keys to every_key.yml, "
            "both in scripts/tools/release/surface"
        )
    session.mark_release(version)
    with tempfile.TemporaryDirectory(prefix="deskraft-wheel-") as made:
        shutil.copy(wheel.build(Path(made)), folder)
        asyncio.run(cluster_fixture.record(folder, VERSION, Path(made)))
    record_fixtures.make(folder, version)
    manual.record(ROOT, folder)
    if not _pin_rules(version):
        shutil.rmtree(folder)
        return _refuse(
            "the recorded logs would not pin the rules: add tests for the gaps that are listed above"
        )
    checksums.add_new(replacing=version, dropped=fixtures.drop_replaced(fixtures.releases()[-2]))
    size_kib = sum(file.stat().st_size for file in folder.iterdir()) >> 10
    print(
        f"{folder.relative_to(ROOT)}: {size_kib} KiB. Empty PERMITTED in "
        "scripts/tools/release/surface/permitted.py, and run ./scripts/test all; then\n"
        f"  git add --all && git commit -m 'Release {version}'\n"
        f"  git tag --annotate v{version} --message 'Deskraft {version}'\n"
        f"  ./scripts/release --artifacts build/{version}"
    )
    return 0


def _evidence(version: str, unaffected: Sequence[str], *, is_long: bool) -> int:
    attempts = evidence.load(version)
    attempts.is_long |= is_long
    try:
        attempts.declare_unaffected(unaffected)
    except ValueError as error:
        return _refuse(str(error))
    return make_evidence(attempts)


def _pin_rules(version: str) -> bool:
    """Record logs with the release's wheel, and return whether they pass the `pinned_rules` check.

    The logs must cover the state machine's rules, and give different results if any version check is forced the other way.
    """
    tool = [sys.executable, "-m", "scripts.tools.pinned_rules"]
    return all(
        subprocess.run([*tool, *args], cwd=ROOT, check=False).returncode == 0
        for args in (["record", version], ["check"])
    )


def _artifacts(folder: Path, key: Path, *, audited: bool) -> int:
    try:
        artifacts.make(folder, key, audited=audited)
    except artifacts.ArtifactError as error:
        return _refuse(str(error))
    print(f"{folder}: {', '.join(sorted(os.listdir(folder)))}{'' if audited else '; NOT audited'}")
    return 0


def _audit() -> int:
    folder = ROOT / "build" / "audit"
    folder.mkdir(parents=True, exist_ok=True)
    try:
        for requirements in sorted(artifacts.PINNED.parent.glob("*.txt")):
            print(requirements.relative_to(ROOT), flush=True)
            artifacts.audit(requirements, folder / f"{requirements.stem}.json")
    except artifacts.ArtifactError as error:
        return _refuse(str(error))
    return 0


def _is_tagged(version: str) -> bool:
    tags = subprocess.run(
        ["git", "tag", "--list", f"v{version}"], cwd=ROOT, capture_output=True, text=True, check=True
    )
    return bool(tags.stdout.strip())


def _changes(version: str) -> str:
    """Return the release's section of CHANGELOG.md."""
    text = (ROOT / "CHANGELOG.md").read_text(encoding="utf-8")
    return text.partition(f"\n## [{version}]")[2].partition("\n## [")[0]


def _refuse(why: str) -> int:
    print(f"scripts/release: {why}", file=sys.stderr)
    return 1


if __name__ == "__main__":
    try:
        sys.exit(main())
    except KeyboardInterrupt:
        print("scripts/release: interrupted; run the same command again", file=sys.stderr)
        sys.exit(130)
