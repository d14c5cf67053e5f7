"""Checkers of client histories: linearizability and session guarantees."""
