"""Endpoints for the caller's own account."""
