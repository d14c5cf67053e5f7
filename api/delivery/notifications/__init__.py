"""Notifications by mail and by Web Push."""
