"""Reads that span the state and the archive."""
