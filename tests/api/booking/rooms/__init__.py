"""Tests of meeting rooms, their attendees and the invitations."""
