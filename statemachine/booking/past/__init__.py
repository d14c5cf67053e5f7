"""The earlier flat rates, opening hours and seats, which keep the reports on finished periods from changing."""
