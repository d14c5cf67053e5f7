"""Custom mail templates."""
