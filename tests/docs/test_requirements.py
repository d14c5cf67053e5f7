"""Checks, without contacting a package index, that the versions pinned in `scripts/requirements` satisfy pyproject.toml."""

import re
import tomllib
from collections.abc import Iterator
from pathlib import Path
from typing import Any

import pytest
from packaging.requirements import Requirement
from packaging.utils import canonicalize_name

ROOT = Path(__file__).resolve().parents[2]
REQUIREMENTS = ROOT / "scripts" / "requirements"
PROJECT: dict[str, Any] = tomllib.loads((ROOT / "pyproject.toml").read_text(encoding="utf-8"))


def asked_for(*extras: str) -> Iterator[Requirement]:
    """Yield the requirements in pyproject.toml for these extras, expanding references to the project's own extras."""
    optional = PROJECT["project"]["optional-dependencies"]
    for line in (
        *PROJECT["project"]["dependencies"],
        *(line for extra in extras for line in optional[extra]),
    ):
        requirement = Requirement(line)
        if requirement.name == PROJECT["project"]["name"]:
            yield from asked_for(*requirement.extras)
        else:
            yield requirement


def pinned(name: str) -> dict[str, set[str]]:
    """Return the pinned versions of each package in the file. A package has several if its pin depends on the Python version."""
    versions: dict[str, set[str]] = {}
    for line in (REQUIREMENTS / name).read_text(encoding="utf-8").splitlines():
        if found := re.match(r"([\w.-]+)==([^\s;]+)", line):
            versions.setdefault(canonicalize_name(found[1]), set()).add(found[2])
    return versions


@pytest.mark.parametrize(
    ("name", "wanted"),
    [
        ("build.txt", [Requirement(line) for line in PROJECT["build-system"]["requires"]]),
        ("run.txt", list(asked_for())),
        ("test.txt", list(asked_for("test"))),
        ("package.txt", list(asked_for(*PROJECT["project"]["optional-dependencies"].keys() - {"test"}))),
    ],
    ids=["build", "run", "test", "package"],
)
def test_pinned_versions_satisfy_pyproject(name: str, wanted: list[Requirement]) -> None:
    versions = pinned(name)
    for requirement in wanted:
        found = versions.get(canonicalize_name(requirement.name), set())
        assert found, f"{name} lacks {requirement}: run ./scripts/lock"
        assert all(requirement.specifier.contains(version) for version in found), (
            f"{name} has {found}, and not {requirement}: run ./scripts/lock"
        )


def test_test_requirements_pin_same_versions_as_production() -> None:
    tested = pinned("test.txt")
    assert {name: tested.get(name) for name in pinned("run.txt")} == pinned("run.txt")
    assert {name: tested.get(name) for name in pinned("package.txt")} == pinned("package.txt")


@pytest.mark.parametrize("name", ["build.txt", "run.txt", "test.txt", "package.txt"])
def test_requirements_have_hashes_and_no_index_urls(name: str) -> None:
    """A URL would tie everyone to the lock author's package index, and one missing hash makes pip reject the whole file."""
    text = (REQUIREMENTS / name).read_text(encoding="utf-8")
    assert "://" not in text
    lines = [line for line in text.replace("\\\n", "").splitlines() if not line.startswith("#")]
    assert all("--hash=sha256:" in line for line in lines)


def test_aiohttp_is_allowed_up_to_its_next_major_version() -> None:
    """aiohttp's security fixes must be installable. Its older releases lack limits that the server relies on."""
    (allowed,) = (each.specifier for each in asked_for() if each.name == "aiohttp")
    (version,) = pinned("run.txt")["aiohttp"]
    major, minor = map(int, version.split(".")[:2])
    older, newer, next_major = f"{major}.{minor - 1}.99", f"{major}.{minor + 1}.0", f"{major + 1}.0.0"
    assert list(allowed.filter([older, version, newer, next_major])) == [version, newer]
