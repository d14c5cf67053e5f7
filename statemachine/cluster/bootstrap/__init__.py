"""The bootstrap of a cluster."""
