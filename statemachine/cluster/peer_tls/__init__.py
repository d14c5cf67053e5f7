"""Mandatory TLS between nodes."""
