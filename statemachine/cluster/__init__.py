"""The cluster's own settings."""
