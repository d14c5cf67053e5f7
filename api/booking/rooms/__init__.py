"""Meeting rooms: search, attendees and invitations."""
