"""Endpoints of spaces and seats."""
