"""Sessions: log-in, refresh and log-out."""
