"""Moving a booking."""
