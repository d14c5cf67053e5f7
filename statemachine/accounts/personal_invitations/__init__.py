"""Invitations into accounts that exist already, such as imported ones."""
