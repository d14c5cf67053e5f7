"""Backoff after failed log-ins."""
