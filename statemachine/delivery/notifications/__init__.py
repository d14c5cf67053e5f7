"""Notifications by mail and push."""
