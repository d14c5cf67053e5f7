"""Simulated clients, and the checks of what they were promised."""
