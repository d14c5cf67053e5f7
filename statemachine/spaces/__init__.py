"""Spaces, their seats, and what belongs to a space."""
