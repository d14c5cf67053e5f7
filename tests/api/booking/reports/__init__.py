"""Tests of the administrator's reports."""
