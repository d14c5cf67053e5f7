"""Deprecated: see `deskraft.client.events`."""

from deskraft.client import events
from deskraft.client.events import IDLE_SECONDS, PAGE_EVENTS, PATH, PATIENCE_SECONDS, EventPage, Events, Reset

from ._constructors import former

__all__ = ["IDLE_SECONDS", "PAGE_EVENTS", "PATH", "PATIENCE_SECONDS", "EventPage", "Events", "Reset", "Told"]

Told = former(events.Told, "id type subject time data", "source")
