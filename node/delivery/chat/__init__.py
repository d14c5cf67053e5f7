"""Messages for chat services."""
