"""Tests of HTTP, routing, caching and the limits that apply to every request."""
