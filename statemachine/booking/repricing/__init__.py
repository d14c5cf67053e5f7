"""Prices a coming booking again when its owner's flat rate or fixed desk begins or ends.

    reviews.py   a *review* follows such a change, and marks the coming bookings that the change concerns
    rounds.py    a *round* refunds marked bookings, and pays for them as far as the passes reach
    marks.py     starts a round whenever a marked booking may have become payable
    rules.py     the new price, and the timer that charges on credit what is unpaid at the booking's start

A settled booking loses its mark. Other changes of the rules, such as requiring passes, mark nothing.
"""
