"""Shows the progress of a large import on standard error: a bar on a terminal, otherwise one line per 25% of each step."""

import sys
from typing import Self

import click

from deskraft.client.cli import context, terminal
from deskraft.wire.tables import ImportJobView

_STEPS = {"receiving": "Sending", "reading": "Reading", "checking": "Checking", "importing": "Importing"}
_WIDTH = 24


class ProgressBar:
    """A context manager that draws an import's progress. If the import is interrupted, it prints how to resume."""

    def __init__(self, *, dry_run: bool) -> None:
        self._steps = list(_STEPS)[: -1 if dry_run else None]
        self._is_terminal = sys.stderr.isatty()
        # The last progress shown: job id, step, and completed quarters of the step.
        self._shown: tuple[str, str, int] | None = None
        self._is_partial = False

    def __enter__(self) -> Self:
        return self

    def __exit__(self, kind: type[BaseException] | None, *_: object) -> None:
        self._clear()
        if kind is not None and self._is_partial:
            terminal.echo(
                "A part of the file may be imported. Run the same command again to import the rest.", err=True
            )

    def show(self, job: ImportJobView) -> None:
        """Draw the state of a job."""
        self._is_partial = self._is_partial or job.status in ("importing", "stopped")
        if job.status not in self._steps or context.wants_json():
            return
        if self._shown is not None and self._shown[0] != job.id:
            self._clear()
            terminal.echo(
                "The connection to the node was lost. Resuming: nothing is imported twice.", err=True
            )
        share = job.done / job.total if job.total else 0.0
        bar = ("#" * int(share * _WIDTH)).ljust(_WIDTH, "-")
        rows = f"  {job.done:,} of {job.total:,} rows" if job.status in ("checking", "importing") else ""
        text = f"{self._steps.index(job.status) + 1}/{len(self._steps)} {_STEPS[job.status]:<9} [{bar}] {share:4.0%}{rows}"
        progress = job.id, job.status, int(share * 4)
        if self._is_terminal:
            click.echo(f"\r{text}\x1b[K", nl=False, err=True)
        elif progress != self._shown:
            terminal.echo(text, err=True)
        self._shown = progress

    def _clear(self) -> None:
        if self._is_terminal and self._shown is not None:
            click.echo("\r\x1b[K", nl=False, err=True)
