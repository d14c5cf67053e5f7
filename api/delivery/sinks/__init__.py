"""Sinks of the outbox, including webhooks."""
