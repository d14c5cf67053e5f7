"""Imports a staff list: matches its rows with accounts, and plans what changes for each person."""
