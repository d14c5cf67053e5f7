"""The migration of format 0, on files alone."""
