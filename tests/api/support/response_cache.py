"""Shared helpers for the tests of response cache."""

from __future__ import annotations

from deskraft.api.app import SERVICES
from deskraft.api.auth.services import Services
from tests.api.conftest import Node


def services_of(node: Node) -> Services:
    app = node.client.app
    assert app is not None
    services: Services = app[SERVICES]
    return services
