"""Passes: balances, the ledger, grants and costs."""
