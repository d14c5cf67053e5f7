"""Prices a booking again when it begins, if its owner's flat rate has begun or ended since it was made.

A change that may begin or end flat rates starts a *review*, which marks the coming bookings that the change
concerns (`reviews.py`). A marked booking has a timer at its start, which settles its new price (`rules.py`).
So a flat rate that is taken back before then costs nothing, and other bookings need no timer.
"""
