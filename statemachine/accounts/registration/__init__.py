"""Registration and invitations."""
