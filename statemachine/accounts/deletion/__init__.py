"""Accounts that an administrator deletes, or that lapse unused."""
