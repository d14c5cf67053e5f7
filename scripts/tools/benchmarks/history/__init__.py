"""The cases `growth`, `coldstart` and `archive`: what years of past bookings cost."""
