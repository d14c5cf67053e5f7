"""Find the simulator seeds that expose the planted defects, and pin them.

    python -m scripts.tools.planted_defects.search          replace every seed in seeds.json that no longer exposes its defect
    python -m scripts.tools.planted_defects.search NAME     only print a seed that exposes this defect, and the failure

A seed reproduces a run only while the code that consumes its random numbers is unchanged. After a change to the product or the
simulator, a defect's test falls back to its budget of seeds, which is slow and may find none. This search goes beyond the budget.
"""

import argparse
import re
import sys
from collections.abc import Sequence
from concurrent.futures import ProcessPoolExecutor
from functools import partial

from scripts.tools.planted_defects.planted import CONTROLS
from scripts.tools.planted_defects.registry import CAUGHT, Control, InWorld, pin, pinned_seeds

DEFAULT_SEEDS = 200


def complaint(by: InWorld, seed: int, *, guarded: bool) -> str | None:
    """Run the simulation with this seed and return its failure message, or None if it passes."""
    try:
        by.run(seed, guarded=guarded)
    except CAUGHT as error:
        return str(error) or type(error).__name__
    return None


def search(control: Control, by: InWorld, seeds: int) -> tuple[int, str] | None:
    """Return the first seed that exposes the defect and its failure message, or None. The pinned seed is tried first."""
    pinned = pinned_seeds().get(control.name, 0)
    for seed in (pinned, *(seed for seed in range(seeds) if seed != pinned)):
        found = complaint(by, seed, guarded=False)
        if found is not None and re.search(control.expected_text, found):
            return seed, found
        if found is not None:
            print(f"{control.name}: seed {seed} fails for another reason: {found}")
    return None


def _find_seed(name: str, seeds: int) -> tuple[int | None, str]:
    """Return a seed that may be pinned, or None, and a line about the search."""
    control = CONTROLS[name]
    assert isinstance(control.by, InWorld)
    exposure = search(control, control.by, seeds)
    if exposure is None:
        return None, f"NOT FOUND in {seeds} seeds; its checker may be blind"
    seed, failure = exposure
    is_new = seed != pinned_seeds().get(name)
    if is_new and (real_failure := complaint(control.by, seed, guarded=True)):
        return None, f"seed {seed} FAILS WITHOUT THE DEFECT too: {real_failure}"
    return seed, f"seed {seed}: {failure[:140]}"


def _arguments(argv: Sequence[str] | None) -> argparse.Namespace:
    parser = argparse.ArgumentParser(
        prog="python -m scripts.tools.planted_defects.search",
        description=__doc__,
        formatter_class=argparse.RawDescriptionHelpFormatter,
    )
    parser.add_argument("names", nargs="*", metavar="NAME", help="without a name, the default is --all --pin")
    parser.add_argument(
        "--all",
        action="store_true",
        help="search for every planted defect that is caught in simulated clusters",
    )
    parser.add_argument(
        "--seeds", type=int, default=DEFAULT_SEEDS, help="how many seeds to try (default %(default)s)"
    )
    parser.add_argument("--pin", action="store_true", help="write the seeds found to seeds.json")
    arguments = parser.parse_args(argv)
    if unknown := [name for name in arguments.names if name not in CONTROLS]:
        parser.error(f"no such planted defect: {', '.join(unknown)}")
    if not arguments.all and not arguments.names:
        arguments.all = arguments.pin = True
    return arguments


def main(argv: Sequence[str] | None = None) -> int:
    """Search on all cores. Return 0 if every selected defect has a seed, otherwise 1."""
    arguments = _arguments(argv)
    simulated = [name for name, control in CONTROLS.items() if isinstance(control.by, InWorld)]
    for name in arguments.names:
        if name not in simulated:
            print(f"{name} is not detected by simulation: {type(CONTROLS[name].by).__name__}")
    names = [name for name in simulated if arguments.all or name in arguments.names]
    seeds = {}
    with ProcessPoolExecutor() as pool:
        results = pool.map(partial(_find_seed, seeds=arguments.seeds), names)
        for name, (seed, line) in zip(names, results, strict=True):
            print(f"{name}: {line}", flush=True)
            if seed is not None:
                seeds[name] = seed
    if arguments.pin:  # The workers read the file, so it is written after they have ended.
        pin(seeds)
    print(f"{len(seeds)} of {len(names)} planted defects have a seed")
    return int(len(seeds) < len(names))


if __name__ == "__main__":
    sys.exit(main())
