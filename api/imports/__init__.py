"""Import and export of CSV tables."""
