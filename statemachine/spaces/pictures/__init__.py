"""Floor plan images."""
