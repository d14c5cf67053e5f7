"""Adding and removing the attendees of meetings."""
