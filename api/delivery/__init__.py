"""Endpoints of what leaves the cluster: events, mails, webhooks and calendars."""
