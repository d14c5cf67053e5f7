"""A pytest plugin that deletes the temporary folders of a run that has passed. A failed run keeps them.

pytest's own `tmp_path_retention_policy` deletes after each test, so later tests would reuse its paths.
"""

import shutil

import pytest


def pytest_sessionfinish(session: pytest.Session, exitstatus: int) -> None:
    # A folder given with --basetemp belongs to the caller. For a worker, that is the main process.
    if exitstatus == pytest.ExitCode.OK and not session.config.option.basetemp:
        shutil.rmtree(session.config._tmp_path_factory.getbasetemp(), ignore_errors=True)
