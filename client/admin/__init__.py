"""Calls that only administrators may make."""
