"""The earlier flat rates, opening hours and seats, which keep reports on finished periods unchanged."""
