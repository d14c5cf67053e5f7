"""The archive on a member: its files, their upkeep and transfer, and the index. See docs/internals/storage.md."""
