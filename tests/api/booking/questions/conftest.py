"""The office of the tests of an owner's questions."""

import pytest

from scripts.tools.model.snapshot_roundtrip import differences
from tests.api.support.questions import AskingOffice


@pytest.fixture
async def office(node):
    """Yield an office without questions. Afterwards, its state must survive a snapshot."""
    yield await AskingOffice(node).open()
    assert differences(node.replica.state) == []
