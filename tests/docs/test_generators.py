"""Checks that third-party generators produce working clients from the OpenAPI document, without warnings.

These tests run nightly, because they install the generators first.
"""

import json
import os
import re
import subprocess
import sys
from pathlib import Path

import pytest

from deskraft.api.app import API_ROUTES
from deskraft.api.core.routing.openapi import document
from scripts.tools.cluster.cluster import ADMIN_LOGIN, ADMIN_PASSWORD, ROOT, running_cluster

PYTHON_GENERATOR = "openapi-python-client>=0.29,<0.30"
TYPESCRIPT_GENERATOR = ("openapi-typescript@7", "typescript@5")
MANUAL = (ROOT / "docs/integrating/api.md").read_text("utf-8")
SETTINGS = "\n".join(re.findall(r"`((?:content_type_overrides|post_hooks): .*)`", MANUAL))
MAX_LINES = 200_000  # A copy of the error type for each response would make over a million.
PROGRAM = """
import sys
from datetime import datetime
from io import BytesIO
from zipfile import ZipFile

from desk import AuthenticatedClient, Client, models
from desk.api.admin import get_admin_export, get_admin_reports_people
from desk.api.auth import post_auth_login, post_auth_register
from desk.api.bookings import post_bookings
from desk.models import BookingBody, LoginBody, RegisterBody

server, who = Client(sys.argv[1]), {"login": "ada", "password": "a long pass phrase"}
post_auth_register.sync(client=server, body=RegisterBody(**who))
tokens = post_auth_login.sync(client=server, body=LoginBody(**who))
starts_at = datetime.fromisoformat("2030-12-02T10:00:00+03:00")
booking = post_bookings.sync(
    client=AuthenticatedClient(sys.argv[1], tokens.access_token),
    body=BookingBody(space_id="hq", seat_id="A1", starts_at=starts_at),
)
assert booking.starts_at == starts_at
assert type(booking).from_dict(booking.to_dict() | {"status": "a-later-word"}).status == "a-later-word"
assert type(post_auth_register.sync(client=server, body=RegisterBody(**who))) is models.ProblemView

tokens = post_auth_login.sync(client=server, body=LoginBody(login=sys.argv[2], password=sys.argv[3]))
admin = AuthenticatedClient(sys.argv[1], tokens.access_token)
export = get_admin_export.sync(
    client=admin, what=models.GetAdminExportWhat.PEOPLE, format_=models.GetAdminExportFormat.XLSX
)
query = {"client": admin, "from_": starts_at.date(), "to": starts_at.date()}
formats = models.GetAdminReportsPeopleFormat
report = get_admin_reports_people.sync_detailed(**query, format_=formats.XLSX)
for workbook in map(ZipFile, (export.payload, BytesIO(report.content))):
    assert any(b">ada<" in workbook.read(name) for name in workbook.namelist())
assert b"ada" in get_admin_reports_people.sync_detailed(**query, format_=formats.CSV).content
assert "ada" in str(get_admin_reports_people.sync(**query).to_dict())
print(booking.status)
"""
LATER_WORDS = """
import type { components } from "./api";
export const status: components["schemas"]["BookingView"]["status"] = "a-later-word";
export const slots: components["schemas"]["SeatDayView"]["slots"] = ["a-later-word"];
"""
REQUEST = """
import type { paths } from "./api";
export const body: paths["/book"]["post"]["requestBody"]["content"]["application/json"] =
"""
pytestmark = [pytest.mark.nightly, pytest.mark.timeout(900)]


def run(*command: str | Path, folder: Path) -> str:
    """Run a command, assert that it succeeds, and return its combined stdout and stderr."""
    # The generator needs ruff, which is in this directory.
    path = os.pathsep.join([str(Path(sys.executable).parent), os.environ["PATH"]])
    ended = subprocess.run(
        command,
        cwd=folder,
        env={**os.environ, "PATH": path},
        stdout=subprocess.PIPE,
        stderr=subprocess.STDOUT,
        text=True,
        check=False,
    )
    assert ended.returncode == 0, ended.stdout
    return ended.stdout


def install(*command: str | Path, folder: Path) -> None:
    """Run an install command, and skip the test if it fails, as it does without access to a package registry."""
    ended = subprocess.run(command, cwd=folder, capture_output=True, text=True, check=False)
    if ended.returncode:
        pytest.skip(f"no registry gives {command[-1]}: {ended.stderr.strip()[-300:]}")


@pytest.fixture
def folder(tmp_path: Path) -> Path:
    """Return a directory that contains openapi.json and a new virtual environment."""
    (tmp_path / "openapi.json").write_text(json.dumps(document(API_ROUTES, "test")), encoding="utf-8")
    run(sys.executable, "-m", "venv", "tools", folder=tmp_path)
    return tmp_path


async def test_generated_python_client_is_small_and_can_book_and_download_workbooks(folder: Path) -> None:
    tools = folder / "tools" / "bin"
    install(tools / "pip", "install", "-q", PYTHON_GENERATOR, folder=folder)
    (folder / "config.yml").write_text(SETTINGS, encoding="utf-8")
    (folder / "program.py").write_text(PROGRAM, encoding="utf-8")
    words = ["--path", "openapi.json", "--config", "config.yml", "--meta", "none", "--output-path", "desk"]
    output = run(tools / "openapi-python-client", "generate", "--fail-on-warning", *words, folder=folder)
    assert "arning" not in output
    assert sum(path.read_bytes().count(b"\n") for path in (folder / "desk").rglob("*.py")) < MAX_LINES
    (folder / "cluster").mkdir()
    async with running_cluster(folder / "cluster") as cluster:
        arguments = cluster.urls[0], ADMIN_LOGIN, ADMIN_PASSWORD
        assert run(tools / "python", "program.py", *arguments, folder=folder) == "confirmed\n"


def test_generated_typescript_types_compile_with_the_readmes_request(folder: Path) -> None:
    install("npm", "install", "--no-audit", "--no-fund", *TYPESCRIPT_GENERATOR, folder=folder)
    (command,) = re.findall(r"`(openapi-typescript .*?)`", MANUAL)
    output = run("npm", "exec", "--", *command.split(), folder=folder)
    assert "arn" not in output, output
    (folder / "later.ts").write_text(LATER_WORDS, encoding="utf-8")
    (body,) = re.findall(r"-d '(.*)' \S+/book$", (ROOT / "README.md").read_text("utf-8"), re.MULTILINE)
    (folder / "request.ts").write_text(REQUEST + body, encoding="utf-8")
    run("npm", "exec", "--", "tsc", "--noEmit", "--strict", "api.ts", "later.ts", "request.ts", folder=folder)
