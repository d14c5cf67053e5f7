"""Tests of the choice between the system's time zone database and the `tzdata` package."""

import zoneinfo
from datetime import datetime, timedelta
from importlib.resources import files
from pathlib import Path

import pytest
import tzdata
from click.testing import CliRunner

from deskraft.console import main
from deskraft.node.time_zones import offsets_of
from deskraft.statemachine.record import CELL_SECONDS
from deskraft.timezone_data import (
    prefer_newer_timezone_data,
    timezone_data,
    timezone_release,
    zone_with_offsets,
)


@pytest.mark.parametrize(
    ("system", "explicit", "uses_system"),
    [("2011a", False, False), ("2999a", False, True), ("2011a", True, True)],
)
def test_newer_time_zone_database_is_used_unless_path_is_set(
    system: str, explicit: bool, uses_system: bool, tmp_path: Path, monkeypatch: pytest.MonkeyPatch
) -> None:
    """The fake system database maps Tokyo to UTC, and has one zone that the `tzdata` package lacks."""
    (tmp_path / "tzdata.zi").write_text(f"# version {system}\n", encoding="utf-8")
    (tmp_path / "Asia").mkdir()
    for name in ("Asia/Tokyo", "Asia/Own"):
        (tmp_path / name).write_bytes((files("tzdata") / "zoneinfo" / "UTC").read_bytes())
    monkeypatch.setattr("deskraft.timezone_data.HOST_FOLDER", tmp_path)
    monkeypatch.delenv("PYTHONTZPATH", raising=False)
    if explicit:
        monkeypatch.setenv("PYTHONTZPATH", str(tmp_path))
    before = zoneinfo.TZPATH
    zoneinfo.reset_tzpath([tmp_path])
    try:
        prefer_newer_timezone_data()
        assert (timezone_data() == system) == uses_system
        offset = datetime(2027, 1, 1, tzinfo=zoneinfo.ZoneInfo.no_cache("Asia/Tokyo")).utcoffset()
        assert offset == timedelta(hours=0 if uses_system else 9)
        assert zoneinfo.ZoneInfo.no_cache("Asia/Own").key == "Asia/Own"
    finally:
        zoneinfo.reset_tzpath(before)


@pytest.mark.parametrize("explicit", [False, True])
def test_version_stays_that_of_the_start_when_the_files_are_updated(
    explicit: bool, tmp_path: Path, monkeypatch: pytest.MonkeyPatch
) -> None:
    (tmp_path / "tzdata.zi").write_text("# version 2999a\n", encoding="utf-8")
    monkeypatch.delenv("PYTHONTZPATH", raising=False)
    if explicit:
        monkeypatch.setenv("PYTHONTZPATH", str(tmp_path))
    before = zoneinfo.TZPATH
    zoneinfo.reset_tzpath([tmp_path])
    try:
        prefer_newer_timezone_data()
        (tmp_path / "tzdata.zi").write_text("# version 2999b\n", encoding="utf-8")
        assert timezone_data() == "2999a"
    finally:
        zoneinfo.reset_tzpath(before)


@pytest.mark.parametrize(
    ("host", "explicit", "used"),
    [("2999c", False, "2999c"), ("2999a", False, "2999b"), ("2999c", True, "2999b")],
)
def test_newer_data_of_the_host_is_used_by_a_python_that_has_its_own(
    host: str, explicit: bool, used: str, tmp_path: Path, monkeypatch: pytest.MonkeyPatch
) -> None:
    for name, release in (("host", host), ("python", "2999b")):
        (tmp_path / name).mkdir()
        (tmp_path / name / "tzdata.zi").write_text(f"# version {release}\n", encoding="utf-8")
    monkeypatch.setattr("deskraft.timezone_data.HOST_FOLDER", tmp_path / "host")
    monkeypatch.delenv("PYTHONTZPATH", raising=False)
    if explicit:
        monkeypatch.setenv("PYTHONTZPATH", str(tmp_path / "python"))
    before = zoneinfo.TZPATH
    zoneinfo.reset_tzpath([tmp_path / "python"])
    try:
        prefer_newer_timezone_data()
        assert timezone_data() == used
    finally:
        zoneinfo.reset_tzpath(before)


def test_cli_also_prefers_newer_time_zone_database(monkeypatch: pytest.MonkeyPatch) -> None:
    calls = []
    monkeypatch.setattr("deskraft.console.prefer_newer_timezone_data", lambda: calls.append(1))
    assert CliRunner().invoke(main, ["seats", "--help"]).exit_code == 0
    assert calls == [1]


@pytest.mark.parametrize(
    "name",
    ["UTC", "Europe/Berlin", "Africa/Casablanca", "Australia/Lord_Howe", "America/Sao_Paulo", "Pacific/Apia"],
)
def test_zone_built_from_offsets_agrees_with_the_database_around_every_change(name):
    real = zoneinfo.ZoneInfo(name)
    changes = [(cell * CELL_SECONDS, offset * CELL_SECONDS) for cell, offset in offsets_of(real)]
    built = zone_with_offsets(name, changes)
    assert str(built) == name
    for since in (1_000_000_000, *(since for since, _ in changes[1:])):
        for second in range(since - 7_200, since + 7_200, 1_800):
            assert (
                datetime.fromtimestamp(second, built).isoformat()
                == datetime.fromtimestamp(second, real).isoformat()
            )
            for fold in (0, 1):
                wall = (datetime.fromtimestamp(since - 1, real) + timedelta(seconds=second - since)).replace(
                    fold=fold
                )
                assert wall.replace(tzinfo=built).utcoffset() == wall.utcoffset()


@pytest.mark.parametrize(
    ("version", "release"), [("2026b", "2026b"), ("2026b-14-g1a2b3c4", "2026b"), ("unknown", ""), ("", "")]
)
def test_release_is_read_from_the_database_that_has_the_zone(tmp_path, monkeypatch, version, release):
    if version:
        (tmp_path / "tzdata.zi").write_text(f"# version {version}\n", encoding="utf-8")
    (tmp_path / "Iceland").touch()
    with monkeypatch.context() as patch:
        patch.setenv("PYTHONTZPATH", str(tmp_path))
        patch.setattr(zoneinfo, "TZPATH", (str(tmp_path),))
        prefer_newer_timezone_data()
        releases = timezone_release("Iceland"), timezone_release("Europe/Berlin")
    timezone_data.cache_clear()
    timezone_release.cache_clear()
    assert releases == (release, tzdata.IANA_VERSION)
