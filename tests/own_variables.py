"""A pytest plugin that keeps the variables of a contributor's shell from changing what the tests do."""

import os
import shlex
import tempfile

# Git sets these for hooks and `rebase --exec`. They would point a test's `git init` at this repository.
GIT_LOCATIONS = (
    "GIT_ALTERNATE_OBJECT_DIRECTORIES",
    "GIT_COMMON_DIR",
    "GIT_DIR",
    "GIT_INDEX_FILE",
    "GIT_OBJECT_DIRECTORY",
    "GIT_WORK_TREE",
)
# Every other variable of Deskraft belongs to the contributor's own cluster.
TEST_SETTINGS = ("DESKRAFT_PIN_TREES", "DESKRAFT_REQUIRE_PROGRAMS", "DESKRAFT_TEST_")
LOOPBACK = "localhost,127.0.0.1,::1"


def pytest_configure() -> None:
    for name in list(os.environ):
        is_product_setting = name.startswith("DESKRAFT_") and not name.startswith(TEST_SETTINGS)
        if is_product_setting or name in GIT_LOCATIONS:
            del os.environ[name]
    _bypass_proxy_on_loopback()
    _avoid_temporary_folder_that_needs_quotes()


def _bypass_proxy_on_loopback() -> None:
    """Keep the proxy itself, because some tests install packages with pip or npm."""
    hosts = os.environ.get("no_proxy") or os.environ.get("NO_PROXY")
    if not hosts:
        hosts = LOOPBACK
    elif hosts != "*":  # The star means every host only if it stands alone.
        hosts = f"{hosts},{LOOPBACK}"
    os.environ.update(no_proxy=hosts, NO_PROXY=hosts)


def _avoid_temporary_folder_that_needs_quotes() -> None:
    """Use /tmp instead, because tests write their paths into command lines and servers' configurations.

    There, a path with a space would name a neighbour of the temporary folder.
    """
    folder = tempfile.gettempdir()
    if shlex.quote(folder) != folder:
        os.environ["TMPDIR"] = tempfile.tempdir = "/tmp"
