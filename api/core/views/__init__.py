"""Turns records of the state into response types."""
