"""The single definition of which cluster.yml settings a running node can reload.

All others wait for the next start of the node and are named, except `bootstrap`, which counts once, when the cluster is born. Of `tls` and `peer_tls`
other files and another mode are taken up; a port that begins or ceases to speak TLS is opened anew, at the next start.
"""

from __future__ import annotations

from dataclasses import replace
from typing import NamedTuple

from deskraft.node.config.cluster_file import Config
from deskraft.node.config.yaml_source import ConfigValueError

TAKEN_UP = frozenset(
    {
        "access_log",
        "authentication",
        "log_format",
        "log_level",
        "rate_limit",
        "s3",
        "nats",
        "outbox.webhook_allow",
        "public_url",
        "smtp",
        "syslog",
        "trusted_proxies",
    }
)
TAKEN_UP_OF_NODES = ".url"  # of each in `nodes`
_IF_THERE = ("peer_tls", "tls")  # before and after


class Reread(NamedTuple):
    """The configuration from now on, and the names of what differs in the file: taken up, and waiting for the next start."""

    config: Config
    changed: list[str]
    restart: list[str]


def reread(now: Config, file: Config) -> Reread:
    """Compare the running configuration `now` with the current file. Raises `ConfigValueError` when it is another cluster's."""
    if file.cluster != now.cluster:
        raise ConfigValueError("cluster", f"this node belongs to {now.cluster}, not to {file.cluster}")
    joined = now.joined_by is not None
    before, after = _settings(now, joined=joined), _settings(file, joined=joined)
    differ = sorted(key for key in before | after if before.get(key) != after.get(key))
    there = {key for key in _IF_THERE if before[key] is not None and after[key] is not None}
    changed = [key for key in differ if key in TAKEN_UP or key in there or key.endswith(TAKEN_UP_OF_NODES)]
    nodes = {
        member_id: replace(node, url=file.nodes[member_id].url) if member_id in file.nodes else node
        for member_id, node in now.nodes.items()
    }
    config = replace(
        now,
        nodes=now.nodes if joined else nodes,
        outbox=file.outbox,
        web=replace(
            file.web,
            metrics=now.web.metrics,
            bundled=now.web.bundled,
            limits=now.web.limits,
            tracing=now.web.tracing,
        ),
        s3=file.s3,
        tls=file.tls if "tls" in there else now.tls,
        peer_tls=file.peer_tls if "peer_tls" in there else now.peer_tls,
    )
    return Reread(config, changed, [key for key in differ if key not in changed])


def _settings(config: Config, *, joined: bool) -> dict[str, object]:
    """By their names in the file. One that joined was given the file for its mail, pages and certificates alone."""
    web, outbox = config.web, config.outbox
    settings: dict[str, object] = {
        "access_log": web.access_log,
        "authentication": web.authentication,
        "limits": web.limits,
        "log_format": web.log_format,
        "log_level": web.log_level,
        "metrics": web.metrics,
        "nats": outbox.nats,
        "outbox.webhook_allow": outbox.webhook_allow,
        "peer_tls": config.peer_tls,
        "public_url": web.public_url,
        "rate_limit": web.rate_limit,
        "s3": config.s3,
        "smtp": outbox.smtp,
        "syslog": outbox.syslog,
        "tls": config.tls,
        "tracing": web.tracing,
        "trusted_proxies": web.trusted_proxies,
    }
    if joined:
        return settings
    for member_id, node in config.nodes.items():
        settings[f"nodes.{member_id}.raft"] = node.raft
        settings[f"nodes.{member_id}.api"] = node.api
        settings[f"nodes.{member_id}.url"] = node.url or None
        settings[f"nodes.{member_id}.bind"] = (node.bind_raft, node.bind_api)
    return settings | {
        "data_dir": config.data_dir,
        "secret_file": config.secret_file,
        "snapshot_every_entries": config.snapshot_every_entries,
    }
