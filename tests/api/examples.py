"""The example bodies that the routes declare."""

from deskraft.api.app import API_ROUTES


def example_of(method, path):
    return next(call.example for call in API_ROUTES if (call.method, call.path) == (method, path))
