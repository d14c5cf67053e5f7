"""Randomised testing: fresh seeds and chaos runs."""
