"""Fault injection in a cluster of real processes, and checks of the client history."""
