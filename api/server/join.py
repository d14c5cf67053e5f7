"""Joining: a member that did not bootstrap the cluster, or has lost its disk, fetches the membership from the running cluster.

A node with an empty data directory requests `GET /api/v1/cluster` from the given addresses, and starts with the newest
membership that it receives. That membership must list the node at its listening addresses, as a member that is not yet bound to
a disk. It is only a starting point: the authoritative membership arrives with the Raft log, over connections that the cluster
secret authenticates.

A node with existing data sends no request. Its data directory stores the membership that it joined, and a node must be able to
start while all others are down.

A member in cluster.yml with no join file, an empty directory and no administrator password uses the same request to check whether the cluster
already exists. If so, the member was replaced and there is nothing to bootstrap.
"""

import asyncio
import logging
import time
from collections.abc import Iterable
from dataclasses import dataclass
from pathlib import Path

import aiohttp
import msgspec
from msgspec import Struct

from deskraft.api.auth.tokens import MemberTokens
from deskraft.api.core.transport.cors import schemes_of
from deskraft.name_resolution import Resolver
from deskraft.node.asyncio_driver import PROGRAM
from deskraft.node.config.cluster_file import Config, ConfigError, NodeAddress, joining_config, member_address
from deskraft.node.config.join_file import JoinFile, file_name, load_join_file
from deskraft.node.config.keyring import Keyring, SecretError
from deskraft.node.config.yaml_source import ConfigValueError
from deskraft.node.raft.membership import (
    AdmissionDecision,
    Configuration,
    ConfigurationAt,
    MemberEntry,
    why_stopped,
)
from deskraft.node.transport.certificates import trusting
from deskraft.wire.cluster import ClusterStatus
from deskraft.wire.expiries import tells_of_expiry, with_renewal_page
from deskraft.wire.learners import stays_learner
from deskraft.wire.problems import ProblemView

EXIT_FAILED = 1
EXIT_USAGE = 2
# How long a joining node retries without a usable response before it exits and its supervisor restarts it.
JOIN_SECONDS = 60.0
# How long a joining node retries while the membership does not list it. The responding node may not have applied the addition
# yet.
UNLISTED_SECONDS = 5.0
REQUEST_SECONDS = 2.5
PAUSE_SECONDS = 0.5
PROGRESS_SECONDS = 5.0
MAX_ANSWER_BYTES = 1 << 20

# The first file that `node.storage.data_directory` creates in a new data directory.
_IDENTITY = "identity.json"

log = logging.getLogger("deskraft.joining")


class JoinError(Exception):
    """The node cannot join. The message is one line, and `exit_code` distinguishes usage errors from other failures."""

    def __init__(self, exit_code: int, text: str) -> None:
        super().__init__(text)
        self.exit_code = exit_code


@dataclass(frozen=True)
class Join:
    """How a node joins: from its join file, or from the arguments of `deskraft node --join`.

    `servers` are base URLs. `file` is the other members' cluster.yml, from which `joining_config` takes some settings.
    """

    servers: tuple[str, ...]
    node_id: str
    address: NodeAddress
    data_dir: Path
    secret_file: Path
    wants_vote: bool
    file: Config | None = None


class _Known(Struct):
    """The fields of the identity file that joining needs. `node.storage.data_directory` validates the whole file later."""

    cluster: str
    node_id: str
    birth: ConfigurationAt | None = None


async def join_of(config: Config, node_id: str, data_dir: Path) -> Join | None:
    """Return how the member joins, or None if it starts from `nodes` of cluster.yml. Raises JoinError.

    A join file takes precedence over `nodes`, so that a replaced initial member needs none of the other initial members.
    """
    assert config.source is not None  # `load_config` always sets `source`.
    try:
        file = load_join_file(config.source.parent, node_id)
        if file is None and node_id in config.nodes:
            return None
        file = file or await _registered(config, node_id, data_dir)
    except ConfigError as error:
        raise JoinError(EXIT_USAGE, str(error)) from None
    except ConfigValueError as error:
        raise JoinError(EXIT_FAILED, f"the stored membership cannot be used: {error.text}") from None
    if file is None:
        raise JoinError(
            EXIT_USAGE,
            f"{config.source.name}: nodes: there is no {node_id}; known: {', '.join(config.nodes)}. A later node "
            f"needs {file_name(node_id)} beside it, from the folder that deskraft cluster add or replace writes",
        )
    return Join(file.servers, node_id, file.address, data_dir, config.secret_file, not file.learner, config)


async def _registered(config: Config, node_id: str, data_dir: Path) -> JoinFile | None:
    """Look up a later member that has no join file: in its data directory, or else at the nodes of cluster.yml."""
    identity = _known(data_dir)
    apis = [node.api for node in config.nodes.values()]
    if identity is None:
        statuses = (await running(config, apis)).values()
        memberships = [_membership_of(status) for status in statuses]
    else:
        memberships = [identity.birth] if identity.birth else []
    for membership in sorted(memberships, key=lambda membership: -membership.index):
        member = membership.configuration.by_id.get(node_id)
        if member is not None and membership.configuration.has_cluster_id:
            servers = tuple(f"{scheme}://{api}" for api in apis for scheme in schemes_of(config))
            return JoinFile(
                member_address(node_id, member.raft, member.api),
                servers,
                is_restored_learner(node_id, data_dir),
            )
    return None


def is_restored_learner(node_id: str, data_dir: Path) -> bool:
    """Return whether a restore or recovery created the data directory for a node that stays a learner."""
    try:
        identity = _known(data_dir)
    except JoinError:
        return False  # The start reports an unusable directory, with its own advice and exit status.
    if identity is None or identity.birth is None:
        return False
    configuration = identity.birth.configuration
    member = configuration.by_id.get(node_id)
    # A node that joined by itself had no registered disk in its first membership.
    return member is not None and member.incarnation != "" and stays_learner(node_id, configuration.voters)


async def config_of(join: Join) -> Config:
    """Return a joining node's configuration, from its data directory or fetched from the cluster. Raises JoinError."""
    identity = _known(join.data_dir)
    if identity is None:
        cluster, membership = await _fetch_membership(join)
    elif identity.birth is None:
        raise JoinError(
            EXIT_FAILED,
            "the directory was created before joining was supported: start the node with its cluster.yml",
        )
    else:
        cluster, membership = identity.cluster, identity.birth
    if join.file is not None and join.file.cluster != cluster:
        text = f"--config is for the cluster {join.file.cluster!r}; this node belongs to {cluster!r}"
        raise JoinError(EXIT_USAGE, text)
    own_node = (join.node_id, join.address)
    try:
        return joining_config(
            cluster,
            membership,
            own_node,
            join.data_dir,
            join.secret_file,
            join.file,
            wants_vote=join.wants_vote,
        )
    except ConfigValueError as error:
        raise JoinError(EXIT_FAILED, f"the stored membership cannot be used: {error.text}") from None


async def exists(config: Config, node_id: str) -> bool:
    """Return whether another node in cluster.yml reports that the cluster exists. Each node is queried once, without retries."""
    others = [address.api for other, address in config.nodes.items() if other != node_id]
    return any(status.founding for status in (await running(config, others)).values())


async def running(config: Config, addresses: Iterable[str]) -> dict[str, ClusterStatus]:
    """Return the status of each member of this cluster that responds at one of the API addresses (`host:port`).

    There are no retries. Raises JoinError.
    """
    urls = {f"{scheme}://{api}": api for api in addresses for scheme in schemes_of(config)}
    async with _peer_session(config.secret_file, config) as session:
        responses = await asyncio.gather(*(_request(session, url) for url in urls))
    status = zip(urls.values(), responses, strict=True)
    return {
        api: response
        for api, response in status
        if isinstance(response, ClusterStatus) and response.cluster == config.cluster
    }


def _known(data_dir: Path) -> _Known | None:
    try:
        raw = (data_dir / _IDENTITY).read_bytes()
    except FileNotFoundError:
        return None
    except OSError as error:
        raise JoinError(EXIT_FAILED, f"{data_dir / _IDENTITY} cannot be read: {error.strerror}") from None
    try:
        return msgspec.json.decode(raw, type=_Known)
    except ValueError as error:  # msgspec raises a ValueError for invalid JSON and for invalid UTF-8.
        raise JoinError(EXIT_FAILED, f"{_IDENTITY} is damaged: {error}") from None


async def _fetch_membership(join: Join) -> tuple[str, ConfigurationAt]:
    """Poll the servers until the membership lists this node. Return the cluster's name and that membership. Raises JoinError."""
    log.info("event=joining node=%s via=%s program=%s", join.node_id, ",".join(join.servers), PROGRAM.name)
    began = progress_at = time.monotonic()
    unlisted_since: float | None = None
    async with _peer_session(join.secret_file, join.file) as session:
        while True:
            responses = await asyncio.gather(*(_request(session, url) for url in join.servers))
            newest, reasons = _newest(dict(zip(join.servers, responses, strict=True)))
            now = time.monotonic()
            if newest is not None:
                if _names(newest, join):
                    return newest.cluster, _membership_of(newest)
                unlisted_since = now if unlisted_since is None else unlisted_since
                if now - unlisted_since >= UNLISTED_SECONDS:
                    raise JoinError(EXIT_USAGE, _how_to_add(join))
                reasons = (
                    f"{newest.node_id} does not know {join.node_id} (entry {newest.configuration_index})"
                )
            elif now - began >= JOIN_SECONDS:
                raise JoinError(EXIT_FAILED, f"no node to join: {reasons}")
            if now - progress_at >= PROGRESS_SECONDS:
                progress_at = now
                log.info("event=joining node=%s waiting: %s", join.node_id, reasons)
            await asyncio.sleep(PAUSE_SECONDS)


def _newest(answers: dict[str, ClusterStatus | str]) -> tuple[ClusterStatus | None, str]:
    """Return the status with the newest membership, and the reasons why the other servers gave no usable status.

    Raises JoinError if the servers belong to different clusters.
    """
    bootstrapped: list[ClusterStatus] = []
    reasons: list[str] = []
    for url, status in answers.items():
        if isinstance(status, str):
            reasons.append(f"{url}: {status}")
        elif any(member.voter is None for member in status.members):  # The public view omits `voter`.
            reasons.append(f"{url}: it does not accept this node's secret file")
        elif not status.founding:
            reasons.append(f"{url}: the cluster has not been bootstrapped yet")
        else:
            bootstrapped.append(status)
    if len({(node_status.cluster, node_status.founding) for node_status in bootstrapped}) > 1:
        raise JoinError(EXIT_USAGE, "the nodes to join belong to different clusters")
    newest = max(bootstrapped, key=lambda expected: expected.configuration_index, default=None)
    return newest, "; ".join(reasons)


def _names(record: ClusterStatus, join: Join) -> bool:
    """Return whether the membership lists this node's id. Raises JoinError if that member has other addresses or another disk."""
    member = {entry.id: entry for entry in record.members}.get(join.node_id)
    if member is None:
        return False
    if (member.raft, member.api) != (join.address.raft, join.address.api):
        raise JoinError(
            EXIT_USAGE,
            f"{join.node_id} is registered at {member.raft} (peers) and {member.api} (API): start it with "
            "these addresses, or change them with deskraft cluster move",
        )
    if member.incarnation:
        verdict = AdmissionDecision("other-disk", final=True, index=record.configuration_index)
        raise JoinError(EXIT_FAILED, why_stopped(join.node_id, verdict, had_data=False))
    return True


def _how_to_add(join: Join) -> str:
    return (
        f"the cluster has no node {join.node_id}: add it first, with deskraft cluster add {join.node_id} "
        f"--raft {join.address.raft} --api {join.address.api} --server {','.join(join.servers)}"
    )


def _membership_of(record: ClusterStatus) -> ConfigurationAt:
    entries = (
        MemberEntry(member.id, member.raft, member.api, bool(member.voter), member.incarnation or "")
        for member in record.members
    )
    configuration = Configuration(record.founding, tuple(sorted(entries, key=lambda entry: entry.id)))
    return ConfigurationAt(record.configuration_index, configuration)


def _peer_session(secret_file: Path, file: Config | None) -> aiohttp.ClientSession:
    """Return an HTTP session that sends the member token, which gives access to the full cluster status.

    The session also trusts the CA file of `peer_tls`. Raises JoinError.
    """
    ca_file = None if file is None or file.peer_tls is None else file.peer_tls.ca_file
    try:
        token = MemberTokens(Keyring.load(secret_file)).active
        connector = aiohttp.TCPConnector(ssl=trusting(ca_file), resolver=Resolver())
    except SecretError as error:
        raise JoinError(EXIT_USAGE, str(error)) from None
    except OSError as error:
        raise JoinError(
            EXIT_USAGE, f"cluster.yml: peer_tls.ca_file: {ca_file} cannot be used: {error}"
        ) from None
    return aiohttp.ClientSession(connector=connector, headers={"Authorization": f"Bearer {token}"})


async def _request(session: aiohttp.ClientSession, url: str) -> ClusterStatus | str:
    """Fetch the cluster status from the node at `url`. On failure, return the reason as a string."""
    try:
        timeout = aiohttp.ClientTimeout(total=REQUEST_SECONDS)
        async with session.get(f"{url}/api/v1/cluster", timeout=timeout, allow_redirects=False) as response:
            if response.status == 421 and url.startswith("http://"):
                return f"it accepts only HTTPS: use https://{url.removeprefix('http://')}"
            has_reason = response.status == 503 and response.content_type == "application/problem+json"
            if response.status != 200 and not has_reason:
                return f"status {response.status}"
            body = bytearray()
            async for chunk in response.content.iter_any():
                body += chunk
                if len(body) > MAX_ANSWER_BYTES:
                    return "this is not a Deskraft node"
            if has_reason:
                return msgspec.json.decode(body, type=ProblemView).detail
            return msgspec.json.decode(body, type=ClusterStatus)
    except TimeoutError:
        return "the request timed out"
    except aiohttp.ClientConnectorCertificateError as error:
        reason = f"its certificate is not trusted ({getattr(error.certificate_error, 'verify_message', '')})"
        if tells_of_expiry(reason):
            return with_renewal_page(reason)
        return f"{reason}: check peer_tls.ca_file in --config, or set SSL_CERT_FILE"
    except (aiohttp.ClientError, OSError) as error:
        return f"no connection ({type(error).__name__})"
    except msgspec.DecodeError, UnicodeDecodeError:
        return "this is not a Deskraft node"
