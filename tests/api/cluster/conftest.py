"""The offices of the booking tests, for what the doctor reports and what emails say of the organisation."""

from tests.api.booking.conftest import mails, room_office, team

__all__ = ["mails", "room_office", "team"]
