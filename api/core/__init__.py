"""Shared by all endpoints: dispatch, the request context, bodies, responses, problems, OpenAPI."""
