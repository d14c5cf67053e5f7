"""The benchmark `growth`, which measures the cost of live and archived bookings."""
