"""Shared helpers for the tests of directory."""

SETTINGS, LISTING = "/api/v1/admin/settings", "/api/v1/me/directory"
