"""The content of emails."""
