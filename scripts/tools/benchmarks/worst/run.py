"""Runs the worst cases in forked copies of one prebuilt `Office`, and prints the result table."""

import gc
import json
import multiprocessing
from argparse import Namespace
from collections.abc import Callable, Iterable, Iterator
from dataclasses import asdict
from functools import partial
from multiprocessing.connection import Connection

from deskraft.demo import log_progress
from scripts.tools.benchmarks.worst import (  # noqa: F401 - they declare cases
    account_commands,
    accounts,
    assignments,
    booking_commands,
    entries,
    operation_commands,
    past,
    questions,
    requests,
    rooms,
    service_secrets,
    time_zones,
    timers,
)
from scripts.tools.benchmarks.worst.meters import Meter, Work
from scripts.tools.benchmarks.worst.office import Office
from scripts.tools.benchmarks.worst.registry import ENTRIES, REQUESTS
from scripts.tools.benchmarks.worst.sizes import SIZES

TARGET_MS = 50.0


def names(parts: Iterable[str] = ("",)) -> list[str]:
    """Return the names of the cases that contain any of `parts`, ignoring case."""
    wanted = [part.casefold() for part in parts]
    return [name for name in (*ENTRIES, *REQUESTS) if any(part in name.casefold() for part in wanted)]


def measure(
    office: Office, chosen: list[str], meter: Meter, cpu_seconds: float = 60.0
) -> Iterator[tuple[str, Work]]:
    """Yield each case's name and measured work, without modifying `office`. A log entry case is aborted after `cpu_seconds`."""
    for name in chosen:
        if name in ENTRIES:
            yield from in_fork(partial(entries.measure, ENTRIES[name], office, meter, cpu_seconds)).items()
    if cases := [REQUESTS[name] for name in chosen if name in REQUESTS]:
        yield from in_fork(partial(requests.measure, cases, office, meter)).items()


def in_fork[Result](task: Callable[[], Result]) -> Result:
    """Run `task` in a forked copy of this process and return its result."""

    def child(pipe: Connection) -> None:
        gc.freeze()  # Exclude the state from garbage collection, as a node does.
        pipe.send(task())

    context = multiprocessing.get_context("fork")
    ours, theirs = context.Pipe(duplex=False)
    process = context.Process(target=child, args=(theirs,))
    process.start()
    theirs.close()
    with ours:
        try:
            found: Result = ours.recv()
        except EOFError:
            raise RuntimeError("a worst case raised an exception; its traceback is above") from None
        finally:
            process.join()
    return found


def main(chosen: Namespace) -> int:
    """Run the worst cases and print their table.

    Return 1 if a case had an unexpected outcome, 2 if no case name matches, and 0 otherwise. With `--check`, a missed
    target or a case that was given up also returns 1.
    """
    cases = names(chosen.only or ("",))
    if not cases:
        log_progress(f"no worst case has one of these in its name: {', '.join(chosen.only)}")
        return 2
    found: dict[str, dict[str, Work]] = {name: {} for name in cases}
    for size in chosen.sizes:
        log_progress(f"worst cases, size {size}: building the state")
        gc.disable()
        office = accounts.fill(Office(SIZES[size]))
        gc.freeze()
        gc.enable()
        for done, (name, work) in enumerate(measure(office, cases, Meter(), chosen.seconds), 1):
            found[name][size] = work
            if done % 25 == 0:
                log_progress(f"worst cases, size {size}: {done} of {len(cases)}")
    print(table(found, chosen.sizes), flush=True)
    if chosen.json is not None:
        chosen.json.write_text(json.dumps(found, default=asdict, indent=1) + "\n")
    has_problem = any(
        work.problem not in ("", entries.GAVE_UP) for works in found.values() for work in works.values()
    )
    fails_check = chosen.check and bool(over_target(found) or given_up(found))
    return int(has_problem or fails_check)


def over_target(found: dict[str, dict[str, Work]]) -> list[str]:
    """Return the cases that have a turn above the target at any size."""
    return [
        name for name, works in found.items() if any(work.longest_turn > TARGET_MS for work in works.values())
    ]


def given_up(found: dict[str, dict[str, Work]]) -> list[str]:
    """Return the cases that were not measured to their end."""
    return [
        name
        for name, works in found.items()
        if any(work.problem == entries.GAVE_UP for work in works.values())
    ]


def table(found: dict[str, dict[str, Work]], sizes: list[str]) -> str:
    """Format the cases, sorted by their longest event loop turn at the last size, and count those that miss the target."""
    last = sizes[-1]
    missed = over_target(found)
    lines = ["CPU in ms: longest turn / total (turns)", "".join(f"{size:>26}" for size in sizes)]
    for name, works in sorted(found.items(), key=lambda item: -item[1][last].longest_turn):
        cells = (f"{work.longest_turn:.0f} / {work.total:.0f} ({work.turns})" for work in works.values())
        notes = "".join(f"  [{size}: {work.problem}]" for size, work in works.items() if work.problem)
        mark = "MISS" if name in missed else ""
        lines.append(f"{''.join(f'{each:>26}' for each in cells)}  {mark:4}  {name}{notes}")
    verdict = f"{len(missed)} of {len(found)} cases have a turn above {TARGET_MS:.0f} ms"
    if unfinished := given_up(found):
        verdict += f"; NOT JUDGED to their end, for lack of --seconds: {', '.join(unfinished)}"
    return "\n".join([*lines, verdict])
