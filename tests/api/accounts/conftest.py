"""An identity provider for the tests of single sign-on, and the offices of the booking tests."""

import pytest

from tests.api.booking.conftest import office, room_office, team
from tests.api.identity_provider import identity_provider

__all__ = ["office", "room_office", "team"]


@pytest.fixture
async def idp(node):
    async with identity_provider(node) as made:
        yield made
