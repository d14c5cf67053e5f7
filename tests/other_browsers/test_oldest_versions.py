"""The page's scripts use nothing that the oldest supported browsers lack, and the manual names those browsers."""

import json
import re
import subprocess
from pathlib import Path

import pytest

ROOT = Path(__file__).parents[2]
TOO_NEW = {
    "any": "AbortSignal.any([]);",
    "groupBy": "Object.groupBy([], String);",
    "withResolvers": "Promise.withResolvers();",
    "checkVisibility": "export const isShown = (untyped) => untyped.checkVisibility();",
    "map": "new Map().values().map(String);",
    "requestIdleCallback": "requestIdleCallback(() => {});",
    "URLPattern": "new URLPattern();",
    "currentCSSZoom": "document.body.currentCSSZoom;",
}
SUPPORTED = ["[].map(String).toSorted();", "document.body.checkVisibility?.();", "Map.groupBy([], String);"]


def check(*files: str) -> subprocess.CompletedProcess:
    script = str(ROOT / "scripts/check_browser_support.mjs")
    return subprocess.run(["node", script, *files], capture_output=True, text=True)


def test_scripts_use_only_what_the_oldest_browsers_have() -> None:
    result = check()
    assert result.returncode == 0, result.stdout + result.stderr


def test_check_reports_each_planted_feature(tmp_path: Path) -> None:
    script = tmp_path / "planted.js"
    script.write_text("\n".join([*TOO_NEW.values(), *SUPPORTED]))
    result = check(str(script))
    assert re.findall(r": (\w+) is missing", result.stdout) == list(TOO_NEW), result.stderr
    assert result.returncode == 1


@pytest.mark.parametrize("page", ["README.md", "docs/user/guide.en.md", "docs/user/guide.ru.md"])
def test_manual_names_the_oldest_browsers(page: str) -> None:
    oldest = json.loads((ROOT / "package.json").read_text())["oldestBrowsers"]
    text = (ROOT / page).read_text(encoding="utf-8")
    assert [
        name for name in ("Safari", "Chrome", "Firefox") if f"{name} {oldest[name.lower()]}" not in text
    ] == []
