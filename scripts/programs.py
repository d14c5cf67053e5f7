"""The system programs that the tests run. As a script, this module installs all that `scripts/nightly` needs."""

import shutil
import sys
from collections.abc import Sequence
from concurrent.futures import ThreadPoolExecutor
from typing import NamedTuple

from environment import (
    ROOT,
    SetupError,
    apt_install,
    are_programs_required,
    ensure,
    ensure_node_modules,
    ensure_program,
    find_chromiums,
)


class Program(NamedTuple):
    """A system program that some tests run."""

    name: str
    purpose: str
    users: str  # The files and folders under tests/ that use the program, separated by spaces.
    package: str = ""  # The Debian package, if it has another name.

    def is_used_in(self, argument: str) -> bool:
        """Return whether a pytest argument names a folder, file or test that uses the program."""
        chosen = ROOT / argument.partition("::")[0]
        users = [ROOT / "tests" / user for user in self.users.split()]
        return any(chosen.is_relative_to(user) or user.is_relative_to(chosen) for user in users)


_PROXY_TESTS = "browser/test_proxies.py integration/test_proxy.py integration/test_proxy_fallback.py"
CHROMIUM = Program("chromium", "the tests of the web page", "acceptance/test_journeys.py browser")
PROGRAMS = (
    CHROMIUM,
    Program("chromium-headless-shell", "quicker tests of the web page", "browser"),
    Program("firefox-esr", "the web page in Firefox", "other_browsers"),
    Program("WebKitWebDriver", "the web page in WebKit", "other_browsers", package="webkit2gtk-driver"),
    Program("Xvfb", "WebKit's screen", "other_browsers", package="xvfb"),
    Program(
        "nats-server",
        "the tests of the broker",
        "node/transports/test_broker.py integration/test_webhooks_and_broker.py integration/test_security_stream.py",
    ),
    Program(
        "nginx",
        "the tests behind a proxy",
        f"integration/test_deployed_cluster.py {_PROXY_TESTS}",
    ),
    Program("haproxy", "the tests behind a proxy", _PROXY_TESTS),
    Program("caddy", "the tests behind a proxy", _PROXY_TESTS),
    Program(
        "curl",
        "the commands of the runbook and of /docs",
        "browser/test_api_docs.py integration/test_runbook_functions.py",
    ),
    Program("jq", "the runbook's shell functions", "integration/test_runbook_functions.py"),
    Program("postfix", "the tests with a real mail server", "integration/test_postfix.py"),
    Program(
        "nft",
        "faults that drop packets",
        "chaos/test_packets.py integration/test_deployed_cluster.py",
        package="nftables",
    ),
    Program(
        "ip",
        "faults in network namespaces",
        "chaos/test_packets.py integration/test_deployed_cluster.py",
        package="iproute2",
    ),
    Program("faketime", "faults with wrong clocks", "chaos node/test_archive_scale.py"),
    Program(
        "strace",
        "faults with failing disks",
        "chaos integration/test_deploy.py integration/test_hung_disk.py",
    ),
    Program("prometheus", "the alerts and the dashboard", "integration/test_deploy.py"),
    Program("systemd-analyze", "the service's unit file", "integration/test_deploy.py", package="systemd"),
)
NIGHTLY_PROGRAMS = (Program("minisign", "a release's signature", "scripts/test_artifacts.py"),)


def install(programs: Sequence[Program]) -> None:
    """Install the system packages in parallel with the Python and Node.js packages. Raise `SetupError` on failure."""
    if find_chromiums():
        programs = [program for program in programs if program != CHROMIUM]
    apt = ThreadPoolExecutor(1)
    try:
        # One call of apt-get is quickest, but installs nothing if one package fails. So each program is then tried alone.
        together = apt.submit(apt_install, _missing_packages(programs), "the tests")
        installed = apt.map(
            lambda program: ensure_program(program.name, program.purpose, program.package), programs
        )
        ensure(frozenset({"test"}))
        ensure_node_modules()
        together.result()
        list(installed)
    finally:
        apt.shutdown(cancel_futures=True)
    if are_programs_required() and (missing := _missing_packages(programs)):
        raise SetupError(f"this run may skip no test, and could not install {', '.join(missing)}")


def _missing_packages(programs: Sequence[Program]) -> list[str]:
    return [program.package or program.name for program in programs if not shutil.which(program.name)]


if __name__ == "__main__":
    try:
        install([*PROGRAMS, *NIGHTLY_PROGRAMS])
    except SetupError as error:
        sys.exit(f"scripts/nightly: {error}")
