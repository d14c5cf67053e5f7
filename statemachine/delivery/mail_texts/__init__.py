"""Custom mail texts."""
