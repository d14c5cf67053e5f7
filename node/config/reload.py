"""The single definition of which cluster.yml settings a running node can reload.

Changes to all other settings are reported as needing a restart, except `bootstrap`, which applies only once, to a new cluster.
For `tls` and `peer_tls`, changed files and modes are reloaded, but enabling or disabling TLS needs a restart.
"""

from dataclasses import replace
from typing import NamedTuple

from deskraft.node.config.cluster_file import Config, with_urls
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
TAKEN_UP_OF_NODES = ".url"  # The key suffix of the only per-node setting in `nodes` that can be reloaded.
# Settings that can be reloaded only if they are set both before and after the change.
_IF_THERE = ("peer_tls", "tls")


class Reread(NamedTuple):
    """The result of a reload: the new configuration, the settings that were `changed`, and the changed settings that need a `restart`."""

    config: Config
    changed: list[str]
    restart: list[str]


def reread(now: Config, file: Config) -> Reread:
    """Apply the reloadable settings of `file` to the running configuration `now`. Raise `ConfigValueError` if the file is for
    another cluster.
    """
    if file.cluster != now.cluster:
        raise ConfigValueError("cluster", f"this node belongs to {now.cluster}, not to {file.cluster}")
    joined = now.joined_by is not None
    nodes = with_urls(now.nodes, file)
    before = _settings(now, joined=joined)
    after = _settings(replace(file, nodes=nodes) if joined else file, joined=joined)
    differing = sorted(key for key in before | after if before.get(key) != after.get(key))
    reloadable_tls = {key for key in _IF_THERE if before[key] is not None and after[key] is not None}
    changed = [
        key
        for key in differing
        if key in TAKEN_UP or key in reloadable_tls or key.endswith(TAKEN_UP_OF_NODES)
    ]
    config = replace(
        now,
        nodes=nodes,
        outbox=file.outbox,
        web=replace(
            file.web,
            metrics=now.web.metrics,
            bundled=now.web.bundled,
            limits=now.web.limits,
            tracing=now.web.tracing,
        ),
        s3=file.s3,
        tls=file.tls if "tls" in reloadable_tls else now.tls,
        peer_tls=file.peer_tls if "peer_tls" in reloadable_tls else now.peer_tls,
    )
    return Reread(config, changed, [key for key in differing if key not in changed])


def _settings(config: Config, *, joined: bool) -> dict[str, object]:
    """Return the settings by their names in cluster.yml. For a member that joined later, omit addresses and paths."""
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
        "snapshot_every_entries": config.snapshot_every_entries,
        "syslog": outbox.syslog,
        "tls": config.tls,
        "tracing": web.tracing,
        "trusted_proxies": web.trusted_proxies,
    }
    settings |= {f"nodes.{member_id}.url": node.url or None for member_id, node in config.nodes.items()}
    if joined:
        return settings
    for member_id, node in config.nodes.items():
        settings[f"nodes.{member_id}.raft"] = node.raft
        settings[f"nodes.{member_id}.api"] = node.api
        settings[f"nodes.{member_id}.bind"] = (node.bind_raft, node.bind_api)
    return settings | {"data_dir": config.data_dir, "secret_file": config.secret_file}
