"""Tests of events, emails, calendars, push messages and webhooks."""
