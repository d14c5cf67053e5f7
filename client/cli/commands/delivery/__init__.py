"""Commands for mail, calendars, events and their sinks."""
