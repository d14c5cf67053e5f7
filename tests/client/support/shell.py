"""Runs the command line in the test's process."""

from pathlib import Path

from click.testing import CliRunner, Result

from deskraft.console import main


class Shell:
    """Runs the `deskraft` CLI in this process with an isolated configuration folder."""

    def __init__(self, folder: Path, server: str) -> None:
        self.file = folder / "deskraft" / "session.json"
        self._environment = {
            "XDG_CONFIG_HOME": str(folder),
            "DESKRAFT_SERVER": server,
            "DESKRAFT_PASSWORD": "a long pass phrase",
            "COLUMNS": "120",
        }

    def __call__(
        self, *arguments: str, typed: str | bytes | None = None, **environment: str | None
    ) -> Result:
        merged = {**self._environment, **environment}
        return CliRunner().invoke(main, arguments, input=typed, env=merged, catch_exceptions=False)


def stdout_of(result: Result) -> str:
    assert result.exit_code == 0, result.output
    return result.stdout
