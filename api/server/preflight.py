"""The checks of the data directory and listening addresses that `deskraft node --check` runs. They write nothing."""

import errno
import os
import socket
from pathlib import Path

from deskraft.api.server.own_names import unresolved
from deskraft.name_resolution import listening_addresses
from deskraft.node.config.cluster_file import Config
from deskraft.node.errors import DivergedDataError, StorageError
from deskraft.node.storage import diverged_mark
from deskraft.node.storage.data_directory import is_new, owner_of
from deskraft.node.storage.read_only_disk import ReadOnlyDisk


def check_start(config: Config, node_id: str, data_dir: Path) -> str:
    """Return a one-line reason why the node could not start on this machine, or an empty string if no problem is found."""
    existing = next(path for path in (data_dir, *data_dir.parents) if os.path.lexists(path))
    if not existing.is_dir() or not os.access(existing, os.R_OK | os.W_OK | os.X_OK):
        return f"cannot write to {data_dir}: {existing} is not a writable folder"
    # Do not lock the directory: the node is often running, and the check must not block a node that is starting.
    is_used = existing == data_dir and not is_new(ReadOnlyDisk(data_dir, lock=False))
    if is_used:
        try:
            disk = ReadOnlyDisk(data_dir, lock=False)
            diverged_mark.refuse_start(disk, data_dir, node_id)
            owner = owner_of(disk)
        except DivergedDataError as error:
            return str(error)
        except (StorageError, OSError) as error:
            return f"{data_dir}: {error}"
        if (owner.cluster, owner.node_id) != (config.cluster, node_id):
            return f"{data_dir} belongs to node {owner.node_id} of cluster {owner.cluster}, not to {node_id} of {config.cluster}"
    address = config.nodes[node_id]
    for host, port in filter(None, (config.listens_raft(node_id), address.listens_api, config.web.metrics)):
        try:
            _try_binding(host.strip("[]"), port)
        except (socket.gaierror, UnicodeError) as error:
            return unresolved(host, error)
        except OSError as error:
            # A port in use is not an error if the directory has data, because this node itself may be running.
            if not (is_used and error.errno == errno.EADDRINUSE):
                return f"cannot listen on {host}:{port}: {error.strerror}"
    return ""


def _try_binding(host: str, port: int) -> None:
    infos = socket.getaddrinfo(host, port, type=socket.SOCK_STREAM)
    family, kind, protocol, _, address = listening_addresses(infos)[0]
    with socket.socket(family, kind, protocol) as probe:
        probe.setsockopt(socket.SOL_SOCKET, socket.SO_REUSEADDR, 1)
        probe.bind(address)
