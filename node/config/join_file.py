"""`ID.join.yml`: the file beside cluster.yml that makes member ID join the running cluster instead of bootstrapping one.

It holds what differs between hosts, so cluster.yml stays the same on all of them and can be replaced at any time.
"""

import json
import re
from dataclasses import dataclass, replace
from pathlib import Path

from deskraft.node.config.cluster_file import ConfigError, NodeAddress, joined, member_address, take_bind
from deskraft.node.config.yaml_source import (
    ConfigValueError,
    Section,
    read_document,
    take_flag,
    take_items,
)

_SERVER = re.compile(r"https?://\S*[^\s/]")


@dataclass(frozen=True)
class JoinFile:
    """A member's own addresses, the base URLs of the members that it asks at its first start, and whether it never votes."""

    address: NodeAddress
    servers: tuple[str, ...]
    learner: bool = False

    def text(self) -> str:
        """Return the content of the file. JSON values are valid YAML."""
        binds = {"raft": self.address.bind_raft, "api": self.address.bind_api}
        bind = {name: joined(*address) for name, address in binds.items() if address}
        return (
            "# Keep this file next to cluster.yml. With it, the node joins the running cluster and never starts a new one.\n"
            f"raft: {json.dumps(self.address.raft)}\n"
            f"api: {json.dumps(self.address.api)}\n"
            f'bind: {json.dumps(bind)}  # behind NAT: {{raft: "0.0.0.0:7001", api: "0.0.0.0:8001"}}\n'
            f"learner: {json.dumps(self.learner)}  # a learner serves requests, but never votes\n"
            f"servers: {json.dumps(self.servers)}  # asked only while the data folder is empty\n"
        )


def file_name(node_id: str) -> str:
    """Return the name of a member's join file."""
    return f"{node_id}.join.yml"


def load_join_file(folder: Path, node_id: str) -> JoinFile | None:
    """Read the member's join file in `folder`, or return None if there is none. Raises `ConfigError`."""
    path = folder / file_name(node_id)
    if not path.exists():
        return None
    try:
        top = Section("", read_document(path))
        address = member_address(node_id, top.take("raft")[1], top.take("api")[1])
        bind_raft, bind_api = top.optional("bind", (None, None), take_bind)
        learner = top.optional("learner", False, take_flag)
        servers = _servers(*top.take("servers"))
        top.close()
    except ConfigValueError as error:
        raise ConfigError.in_file(path, error) from None
    return JoinFile(replace(address, bind_raft=bind_raft, bind_api=bind_api), servers, learner)


def _servers(key: str, value: object) -> tuple[str, ...]:
    items = take_items(key, value)
    servers = tuple(item for item in items if isinstance(item, str) and _SERVER.fullmatch(item))
    if not items or len(servers) < len(items):
        raise ConfigValueError(key, "one or more URLs such as https://10.0.0.1:8001 expected")
    return servers
