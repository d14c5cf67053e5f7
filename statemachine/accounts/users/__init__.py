"""User accounts: passwords, roles, blocks and erasure."""
