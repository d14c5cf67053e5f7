"""The programs that tests may really run when they type the runbook's commands.

A page's other commands, such as `nft` or `systemctl`, would change the machine, so each needs a stand-in.
"""

import os
import shutil
import sys
from pathlib import Path

FILE_PROGRAMS = (
    *("awk", "base64", "basenc", "bash", "cat", "cp", "cut", "date", "find", "grep", "head", "jq", "ls"),
    *("mkdir", "mv", "paste", "rm", "rmdir", "sed", "sort", "tail", "tar"),
)


def restricted_path(folder: Path, *more_programs: str) -> str:
    """Link the allowed programs into a subfolder of `folder`, and return the subfolder as a PATH."""
    links = folder / "allowed-programs"
    links.mkdir(exist_ok=True)
    search_path = os.pathsep.join([str(Path(sys.executable).parent), os.environ["PATH"]])
    for name in (*FILE_PROGRAMS, *more_programs):
        program = shutil.which(name, path=search_path)
        if program and not (links / name).exists():
            (links / name).symlink_to(program)
    return str(links)


def assert_programs_were_found(output: str) -> None:
    """Fail if bash lacked a program, because a test could take that for the failure that it expects."""
    assert "command not found" not in output, f"write a stand-in, or add to FILE_PROGRAMS:\n{output}"
