"""Measures the demo page's load time: with Lighthouse as a phone and as a desktop, and on a throttled network.

The first run installs Lighthouse into `build/lighthouse`. These timings depend on the machine, so they are a report on
demand; machine-independent figures (requests, bytes, layout shift) are tested in `tests/browser/test_first_visit.py`.

`python -m scripts.tools.nightly.first_visit` prints the medians as one line of JSON, then the verdict. `--record` also writes
them to `docs/results/first-visit.json`. The exit status is 0 if all goals are met.
"""

import argparse
import asyncio
import json
import os
import platform
import shutil
import subprocess
import sys
import tempfile
from collections.abc import Sequence
from datetime import UTC, datetime
from pathlib import Path
from statistics import median
from typing import Any

import yaml
from playwright.async_api import async_playwright

from deskraft.demo import SAMPLE
from deskraft.demo.world import furnish
from scripts.tools.cluster.cluster import ADMIN_LOGIN, ADMIN_PASSWORD, running_cluster
from scripts.tools.measuring import measuring

ROOT = Path(__file__).resolve().parents[3]
FOLDER = ROOT / "build" / "lighthouse"
LIGHTHOUSE = "lighthouse@13.9.1"
RECORD = ROOT / "docs" / "results" / "first-visit.json"
# Prefer the headless shell: full Chromium builds its toolbars while the page loads, which inflates the timings on two cores.
CHROMIUM = next(filter(None, map(shutil.which, ("chromium", "chromium-browser", "google-chrome"))), None)
BROWSER = shutil.which("chromium-headless-shell") or CHROMIUM
RUNS = 5
# The minimum Lighthouse scores.
SCORES = {"performance": 98, "accessibility": 100, "best-practices": 100, "seo": 100}
DESKTOP_SCORES = {**SCORES, "performance": 99}
INFORMATIVE = (
    "first-contentful-paint",
    "total-blocking-time",
    "speed-index",
    "total-byte-weight",
)  # These metrics are reported but have no target.
# Upper limits: milliseconds for the paint, a unitless score for the layout shift.
FIGURES = {"largest-contentful-paint": 2_000, "cumulative-layout-shift": 0.02}
# The throttled network: latency in milliseconds, throughput in bytes per second.
SLOW = {
    "offline": False,
    "latency": 400,
    "downloadThroughput": 50_000,
    "uploadThroughput": 50_000,
}
SLOWER_PROCESSOR = 4
FRAME_MS, DAY_MS = 2_000, 4_000  # The time limits for the first paint and for showing the day's free seats.
SETTLE_SECONDS = 2  # Wait this long before measuring, because a new browser is still busy starting up.
# This script records, inside the page, when free seats are first painted. Polling from outside would add the polling interval.
NOTE_THE_DAY = """
globalThis.dayShown = new Promise((done) => new MutationObserver((_, observer) => {
    if (!document.querySelector("[data-state=free]")) return;
    observer.disconnect();
    requestAnimationFrame(() => setTimeout(() => done(performance.now())));
}).observe(document, { childList: true, subtree: true }));
"""
FIRST_PAINT = """new Promise((done) => new PerformanceObserver((list) => {
    for (const each of list.getEntriesByName("first-contentful-paint")) done(each.startTime);
}).observe({ type: "paint", buffered: true }))"""
WAIT_MS = 60_000


def main() -> int:
    """Measure the page. Return 0 if every goal is met, and 1 if a goal is missed or nothing could be measured."""
    parser = argparse.ArgumentParser(
        description="Measure how fast the page loads on a first visit. Run this on an idle machine."
    )
    parser.add_argument(
        "--runs", type=int, choices=range(1, 10), default=RUNS, help="the number of runs of each measurement"
    )
    parser.add_argument("--record", action="store_true", help=f"write {RECORD.relative_to(ROOT)}")
    chosen = parser.parse_args()
    if CHROMIUM is None:
        print("no Chromium on this machine (apt-get install chromium)")
        return 1
    _install()
    setting = {
        "date": datetime.now(UTC).date().isoformat(),
        "machine": f"{os.cpu_count()} cores, {platform.system()} {platform.machine()}",
        "load_average": round(os.getloadavg()[0], 1),
        "tool": LIGHTHOUSE,
        "browser": Path(str(BROWSER)).name,
        "runs": chosen.runs,
    }
    results, missed = asyncio.run(_measured(chosen.runs))
    if chosen.record:
        RECORD.write_text(
            json.dumps({**setting, **results, "missed": missed}, indent=1) + "\n", encoding="utf-8"
        )
    print(json.dumps(results))
    print(f"missed: {'; '.join(missed)}" if missed else "the page is there in time")
    return 1 if missed else 0


def _install() -> None:
    if (FOLDER / "node_modules" / "lighthouse").exists():
        return
    FOLDER.mkdir(parents=True, exist_ok=True)
    words = ["install", "--prefix", str(FOLDER), "--ignore-scripts", "--no-audit", "--no-fund", LIGHTHOUSE]
    subprocess.run(["npm", *words], cwd=FOLDER, check=True)


async def _measured(runs: int) -> tuple[dict[str, Any], list[str]]:
    """Measure the page on a demo cluster. Return the medians and a description of each missed goal."""
    results: dict[str, Any] = {}
    missed: list[str] = []
    sample = yaml.safe_load(SAMPLE.read_text(encoding="utf-8"))
    spaces, name = sample["bootstrap"]["spaces"], {"cluster": sample["cluster"]}
    with tempfile.TemporaryDirectory(prefix="deskraft-page-") as folder:
        async with running_cluster(Path(folder), spaces=spaces, extra=name) as cluster:
            (node, *_) = cluster
            await furnish([node.url], ADMIN_LOGIN, ADMIN_PASSWORD)
            for device, scores in (("phone", SCORES), ("desktop", DESKTOP_SCORES)):
                reports = [await asyncio.to_thread(_lighthouse, node.url, device) for _ in range(runs)]
                results[device] = _medians(reports)
                missed += [f"{device}: {each}" for each in _missed(results[device], scores)]
                print(f"{device}: {results[device]}", flush=True)
            frame, day = await _slowly(node.url, runs)
            results["slow network"] = {"frame_ms": frame, "day_ms": day}
            if frame > FRAME_MS or day > DAY_MS:
                missed.append(f"slow network: frame {frame} ms of {FRAME_MS}, day {day} ms of {DAY_MS}")
    return results, missed


def _lighthouse(url: str, device: str) -> dict[str, Any]:
    """Run Lighthouse once and return its report."""
    # Chromium's sandbox does not work as root.
    flags = "--headless=new" + (" --no-sandbox" if os.getuid() == 0 else "")
    words: Sequence[str] = ("--preset=desktop",) if device == "desktop" else ()
    script = FOLDER / "node_modules" / "lighthouse" / "cli" / "index.js"
    done = subprocess.run(
        ["node", str(script), url, "--quiet", "--output=json", "--disable-full-page-screenshot", f"--chrome-flags={flags}", *words],
        env={**os.environ, "CHROME_PATH": str(BROWSER)}, stdout=subprocess.PIPE, check=True,
    )  # fmt: skip
    # Keep the latest report, to help diagnose a missed goal.
    (FOLDER / f"{device}.json").write_bytes(done.stdout)
    report: dict[str, Any] = json.loads(done.stdout)
    return report


def _medians(reports: Sequence[dict[str, Any]]) -> dict[str, float]:
    """Return the medians of the Lighthouse scores (in percent), of the metrics, and of the machine's benchmark index."""
    return {
        **{name: median(round(100 * (each["categories"][name]["score"] or 0)) for each in reports) for name in SCORES},
        **{name: round(median(each["audits"][name]["numericValue"] for each in reports), 3) for name in (*FIGURES, *INFORMATIVE)},
        "benchmark_index": median(each["environment"]["benchmarkIndex"] for each in reports),
    }  # fmt: skip


def _missed(medians: dict[str, float], scores: dict[str, int]) -> list[str]:
    low = [f"{name} {medians[name]:g} of {goal}" for name, goal in scores.items() if medians[name] < goal]
    return low + [
        f"{name} {medians[name]:g}, {goal} at most" for name, goal in FIGURES.items() if medians[name] > goal
    ]


async def _slowly(url: str, runs: int) -> tuple[int, int]:
    """Return the median milliseconds until the first paint and until free seats are shown, at 400 kbit/s with a phone-speed CPU."""
    async with async_playwright() as playwright:
        browser = await playwright.chromium.launch(executable_path=BROWSER, chromium_sandbox=os.getuid() != 0)
        frames, days = [], []
        for _ in range(runs):
            # Each new page starts with an empty cache.
            page = await browser.new_page(viewport={"width": 360, "height": 740})
            await page.add_init_script(NOTE_THE_DAY)
            await asyncio.sleep(SETTLE_SECONDS)
            devtools = await page.context.new_cdp_session(page)
            await devtools.send("Network.enable")
            await devtools.send("Network.emulateNetworkConditions", SLOW)
            await devtools.send("Emulation.setCPUThrottlingRate", {"rate": SLOWER_PROCESSOR})
            await page.goto(url, wait_until="commit", timeout=WAIT_MS)
            days.append(await asyncio.wait_for(page.evaluate("dayShown"), WAIT_MS / 1000))
            frames.append(await page.evaluate(FIRST_PAINT))
            await page.close()
        await browser.close()
        return round(median(frames)), round(median(days))


if __name__ == "__main__":
    with measuring():
        sys.exit(main())
