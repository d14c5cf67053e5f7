"""Helpers for the cluster data recorded with release a7b097a. `scripts/tools/release/format0.py` describes its history."""

import json
import lzma

from click.testing import CliRunner

from deskraft.console import main
from scripts.tools.release import fixtures
from scripts.tools.release.format0 import FIXTURES

ANSWERS = json.loads(lzma.decompress((FIXTURES / "answers.json.xz").read_bytes()))
BACKUP = FIXTURES / "backup.dkb"


def unpack(home):
    fixtures.unpack(FIXTURES / "cluster.tar.xz", home)
    return home / "data"


def deskraft(*words, status=0):
    result = CliRunner().invoke(main, [str(word) for word in words], catch_exceptions=False)
    assert result.exit_code == status, result.output
    return result


def migrate(*words):
    return json.loads(deskraft("migrate", "--json", *words).stdout)
