"""Randomised testing: fresh seeds, chaos runs, mutation testing."""
