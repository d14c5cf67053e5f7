"""The end of a membership: its last day, the block that follows, and the freeing of its desks."""
