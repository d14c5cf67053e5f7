"""The event feed: one encoder, and one hub for all open streams."""
