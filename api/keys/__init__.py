"""Data keys, and the keys that sign access tokens."""
