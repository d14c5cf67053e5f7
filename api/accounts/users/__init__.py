"""Users: one's own account, and the administration of all."""
