"""The example bodies that the routes declare."""

from deskraft.api.app import API_CALLS


def example_of(method, path):
    return next(call.example for call in API_CALLS if (call.method, call.path) == (method, path))
