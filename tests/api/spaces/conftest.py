"""The offices of the booking tests, for changes that meet passes and meetings."""

from tests.api.booking.conftest import mails, office, room_office

__all__ = ["mails", "office", "room_office"]
