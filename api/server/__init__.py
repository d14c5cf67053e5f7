"""The node's process lifecycle: start, bootstrap or join, serve, shut down."""
