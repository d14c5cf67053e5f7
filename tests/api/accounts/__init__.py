"""Tests of accounts: registration, sign-in, second factors, tokens, groups and privacy."""
