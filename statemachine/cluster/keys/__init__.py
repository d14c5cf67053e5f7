"""Data keys and signing keys."""
