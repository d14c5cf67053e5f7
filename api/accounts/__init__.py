"""Endpoints of users, their credentials and their sessions."""
