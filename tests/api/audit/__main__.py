"""Runs the audit on a range of seeds. The exit status is 1 if a seed violates a property."""

import argparse
import sys
from collections import Counter

from tests.api.audit.runs import play, shrink


def main():
    parser = argparse.ArgumentParser(prog="python -m tests.api.audit", description=__doc__)
    parser.add_argument("--first", type=int, default=1, help="the first seed (default: 1)")
    parser.add_argument("--seeds", type=int, default=1, help="how many seeds to play (default: 1)")
    parser.add_argument("--shrink", metavar="CHECK", help="print the fewest requests that fail this check")
    parser.add_argument("--log", action="store_true", help="print the requests of each seed that fails")
    options = parser.parse_args()
    failed, reached, exceptions = 0, Counter(), Counter()
    for seed in range(options.first, options.first + options.seeds):
        office = play(seed)
        if options.shrink in office.violations:
            office = shrink(seed, options.shrink)
        if office.violations and (options.log or options.shrink):
            print(*office.log, sep="\n")
        for check, details in office.violations.items():
            print(f"seed {seed}: {check}: {details}", flush=True)
        print(f"seed {seed}: {len(office.violations) or 'no'} violations", file=sys.stderr)
        failed += bool(office.violations)
        reached += office.reached
        exceptions.update(office.exceptions)
    print("Reached:", ", ".join(f"{name} ({count})" for name, count in sorted(reached.items())))
    print("Exceptions used:")
    for name, count in exceptions.most_common():
        print(f"{count:8} {name}")
    print(f"{failed} of {options.seeds} seeds violate a property.")
    return 1 if failed else 0


if __name__ == "__main__":
    sys.exit(main())
