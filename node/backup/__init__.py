"""Scheduled backups, their verification, and offline recovery."""
