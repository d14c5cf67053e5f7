"""The backup schedule."""
