"""Sinks and webhooks."""
