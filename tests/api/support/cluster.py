"""A member that can join the test cluster, and access to the services behind a node's API."""

from deskraft.api.app import SERVICES
from deskraft.api.auth.services import Services
from tests.api.conftest import Node

N4 = {"id": "n4", "raft": "127.0.0.1:7004", "api": "127.0.0.1:8004"}


def services_of(node: Node) -> Services:
    app = node.client.app
    assert app is not None
    services: Services = app[SERVICES]
    return services
