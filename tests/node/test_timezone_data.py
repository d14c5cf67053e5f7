"""Tests of the choice between the system's time zone database and the `tzdata` package."""

import zoneinfo
from datetime import datetime, timedelta
from importlib.resources import files
from pathlib import Path

import pytest
from click.testing import CliRunner

from deskraft.console import main
from deskraft.timezone_data import prefer_newer_timezone_data, timezone_data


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


def test_cli_also_prefers_newer_time_zone_database(monkeypatch: pytest.MonkeyPatch) -> None:
    calls = []
    monkeypatch.setattr("deskraft.timezone_data.prefer_newer_timezone_data", lambda: calls.append(1))
    assert CliRunner().invoke(main, ["seats", "--help"]).exit_code == 0
    assert calls == [1]
