"""Starts the machine's Chromium, and says why if none starts."""

import os
import re
import shutil

from playwright.async_api import Error

from scripts.environment import find_chromiums

LAUNCH_MS = 40_000
ADVICE = "On Debian: sudo apt-get install chromium. On Ubuntu and macOS, install Google Chrome"
# Playwright quotes the browser's standard error in lines of this form.
BROWSER_ERROR = re.compile(r"\[pid=\d+\]\[err\] *(\S.*)")


class NoChromiumError(Exception):
    """No installed Chromium starts. The message gives the reason for each one."""


def quickest_first():
    """Return the installed browsers. The headless shell opens a page with a fifth of the full browser's CPU time."""
    return list(filter(None, [shutil.which("chromium-headless-shell"), *find_chromiums()]))


async def launch_first_usable(playwright, paths, args=()):
    """Return the first of these browsers that starts. A browser without a usable sandbox is not started without one."""
    reasons = []
    for path in paths:
        try:
            return await playwright.chromium.launch(
                executable_path=path,
                chromium_sandbox=os.getuid() != 0,  # The sandbox does not work for root.
                args=args,
                timeout=LAUNCH_MS,
            )
        except Error as error:
            said = BROWSER_ERROR.findall(error.message) or error.message.splitlines()
            reasons.append(f"{path} does not start: {said[0][:200].rstrip('.')}")
    raise NoChromiumError(f"{'; '.join(reasons) or 'Chromium is missing'}. {ADVICE}")
