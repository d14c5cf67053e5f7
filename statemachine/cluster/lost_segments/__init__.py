"""Archive segments that were given up."""
