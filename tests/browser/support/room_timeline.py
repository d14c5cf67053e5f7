"""Shared helpers for the tests of room timeline."""


def cell(page, room, time):
    return page.locator(f"tr[data-seat={room}] td[data-time='{time}']")
