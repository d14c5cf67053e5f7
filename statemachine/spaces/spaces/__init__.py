"""Spaces and their seats."""
