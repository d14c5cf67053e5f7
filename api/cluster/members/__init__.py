"""Membership, leadership and snapshots."""
