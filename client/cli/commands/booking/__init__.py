"""Commands that find, book and change seats."""
