"""Record or check the logs that pin the released rules."""

import argparse
import sys
import tempfile
from pathlib import Path

from scripts.tools.pinned_rules.probes import install


def main() -> int:
    """Return 0 if the recordings pin the rules, and 1 if they have a gap or the rules have drifted."""
    parser = argparse.ArgumentParser(prog="python -m scripts.tools.pinned_rules", description=__doc__)
    commands = parser.add_subparsers(dest="command", required=True)
    commands.add_parser(
        "check", help="measure the coverage of the recordings, and force every version branch"
    )
    recording = commands.add_parser("record", help="record the logs of the tests with a release's wheel")
    recording.add_argument("release", help="a folder's name in tests/fixtures")
    recording.add_argument(
        "--logs", type=Path, metavar="DIR", help="use logs collected earlier; run no tests"
    )
    args = parser.parse_args()

    probes = install()
    # These modules import the state machine, so they must come after its probes.
    from scripts.tools.pinned_rules import check, record
    from scripts.tools.release import fixtures

    if args.command == "check":
        problems = list(check.problems(probes))
        print(
            *(f"FAILED {problem}" for problem in problems),
            f"{len(probes.branches)} version branches, {len(problems)} problems",
            sep="\n",
        )
        return int(bool(problems))
    with tempfile.TemporaryDirectory(prefix="deskraft-logs-") as folder:
        if args.logs is None:
            record.collect_logs(Path(folder))
        return int(record.record(probes, fixtures.KEPT / args.release, args.logs or Path(folder)) > 0)


if __name__ == "__main__":
    sys.exit(main())
