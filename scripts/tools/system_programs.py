"""Finds programs such as `mkfs.ext4`, `nft` and `nginx`, which Debian keeps off an ordinary user's PATH."""

import os
import shutil

FOLDERS = ("/usr/local/sbin", "/usr/sbin", "/sbin")


def environment() -> dict[str, str]:
    """Return this process's environment, with the system's folders at the end of the PATH."""
    return os.environ | {"PATH": os.pathsep.join([*os.get_exec_path(), *FOLDERS])}


def path_of(name: str) -> str | None:
    """Return the path of a program, or None if it is not installed."""
    return shutil.which(name, path=environment()["PATH"])
