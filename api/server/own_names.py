"""Checks that a node's own host names resolve."""

import logging
from collections.abc import Iterable

from deskraft.name_resolution import Query, Resolver, is_ip
from deskraft.node.config.cluster_file import Config, NodeAddress

log = logging.getLogger("deskraft.node")


async def check_listening_names(config: Config, node_id: str) -> str:
    """Return a one-line error if the node must listen on a name that does not resolve, otherwise an empty string."""
    address = config.nodes[node_id]
    listeners = filter(None, (config.listens_raft(node_id), address.listens_api, config.web.metrics))
    return await _first_failure(host.strip("[]") for host, _ in listeners)


async def warn_of_advertised_names(address: NodeAddress) -> None:
    """Log an advertised name that does not resolve. A node with `bind` runs anyway, because the name may resolve on other hosts."""
    if failure := await _first_failure((address.raft_host, address.api_host)):
        log.warning("event=own-name-unresolved: %s", failure)


def unresolved(host: str, error: OSError | UnicodeError) -> str:
    """Return the message for a failed look-up of the node's own name."""
    reason = error.strerror if isinstance(error, OSError) else "not a valid host name"
    return f"this node's name {host} does not resolve ({reason}): check its spelling, or add it to DNS or /etc/hosts"


async def _first_failure(hosts: Iterable[str]) -> str:
    for name in dict.fromkeys(host for host in hosts if not is_ip(host)):
        try:
            await Resolver().look_up(Query(name, None))
        except (OSError, UnicodeError) as error:
            return unresolved(name, error)
    return ""
