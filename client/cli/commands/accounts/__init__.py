"""Commands for accounts, logging in and rights."""
