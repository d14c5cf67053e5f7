"""Declares endpoints, dispatches requests and describes them in OpenAPI."""
