"""The cluster's version."""
