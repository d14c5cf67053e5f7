"""Limits on confirmation mails, and opt-outs."""
