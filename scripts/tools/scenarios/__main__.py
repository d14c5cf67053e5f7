"""Run scenarios and print their traces: `python -m scripts.tools.scenarios [--update] [--sentences] [NAME…]`.

With names, print every step of those scenarios and the messages that it delivered. Without names, run all scenarios and print
one line for each. `--sentences` prints the syntax reference for README.md. `--update` rewrites the expected tables and logs
that differ from the actual ones; review the diff before you commit it.
"""

import sys

from scripts.tools.scenarios import clients, expectations, operators, steps
from scripts.tools.scenarios.scenario import FOLDER, Scenario, ScenarioError, all_scenarios, reference

__all__ = ["clients", "expectations", "operators", "steps"]


def main(arguments: list[str]) -> int:
    """Run the selected scenarios, and return exit code 1 if any failed, otherwise 0."""
    if "--sentences" in arguments:
        print("\n".join(reference()))
        return 0
    update = "--update" in arguments
    names = [argument.removesuffix(".txt") for argument in arguments if not argument.startswith("-")]
    failed = 0
    for path in [FOLDER / f"{name}.txt" for name in names] or all_scenarios():
        scenario = Scenario(path)
        print(f"{path.stem}: {scenario.title}")
        try:
            scenario.play(update=update, emit=print if names else None)
        except ScenarioError as error:
            failed += 1
            print(error, file=sys.stderr)
    return 1 if failed else 0


if __name__ == "__main__":
    sys.exit(main(sys.argv[1:]))
