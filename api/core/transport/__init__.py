"""Connections, limits, caching and responses. Knows nothing of bookings."""
