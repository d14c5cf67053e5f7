"""Passes: desk days and room hours that bookings spend."""
