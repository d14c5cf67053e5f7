"""Tests of what all routes share to identify a caller and to limit what the caller may do."""
