"""Tests of spaces and their seats."""
