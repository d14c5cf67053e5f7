"""Joining: a member that is not in cluster.yml fetches the membership from the running cluster.

With an empty directory the node asks the given addresses for `GET /api/v1/cluster` and begins with the newest record that it receives,
provided that the record names it at the addresses where it is to listen and expects its disk (an open member). The record is only a starting
point: the authoritative one comes with the log, over links that the secret authenticates. With existing data nobody is asked: the directory
knows what it joined, and a node must start while all others are down.

A member of cluster.yml with an empty directory and no password uses the same request to learn whether the cluster exists already: then
it was replaced, and there is nothing to bootstrap.
"""

from __future__ import annotations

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
from deskraft.node.asyncio_driver import PROGRAM
from deskraft.node.config.cluster_file import Config, NodeAddress, joining_config
from deskraft.node.config.keyring import Keyring, SecretError
from deskraft.node.config.yaml_source import ConfigValueError
from deskraft.node.raft.membership import Configuration, ConfigurationAt, MemberEntry, Verdict, why_stopped
from deskraft.node.transport.certificates import trusting
from deskraft.wire.cluster import ClusterStatus

EXIT_FAILED = 1
EXIT_USAGE = 2
JOIN_SECONDS = 60.0  # how long to retry without a response; the supervisor then restarts the node
UNLISTED_SECONDS = 5.0  # a node that answers may not have applied our addition yet
REQUEST_SECONDS = 2.5
PAUSE_SECONDS = 0.5
PROGRESS_SECONDS = 5.0
MAX_ANSWER_BYTES = 1 << 20

_IDENTITY = "identity.json"  # what `node.storage.data_directory` makes first of all in a new directory

log = logging.getLogger("deskraft.joining")


class JoinError(Exception):
    """The node cannot begin; `exit_code` says whose mistake it is, the text is one line."""

    def __init__(self, exit_code: int, text: str) -> None:
        super().__init__(text)
        self.exit_code = exit_code


@dataclass(frozen=True)
class Join:
    """The arguments of `deskraft node --join`. `servers` are base URLs; of `file`, the others' cluster.yml, `joining_config` takes some."""

    servers: tuple[str, ...]
    node_id: str
    address: NodeAddress
    data_dir: Path
    secret_file: Path
    wants_vote: bool
    file: Config | None = None


class _Known(Struct):
    """The required fields of an identity file; `node.storage.data_directory` reads it strictly later."""

    cluster: str
    node_id: str
    birth: ConfigurationAt | None = None


async def config_of(join: Join) -> Config:
    """The configuration to start with. Raises JoinError."""
    known = _known(join.data_dir)
    if known is None:
        cluster, membership = await _fetch_membership(join)
    elif known.birth is None:
        raise JoinError(
            EXIT_FAILED,
            "the directory was created before joining was supported: start the node with its cluster.yml",
        )
    else:
        cluster, membership = known.cluster, known.birth
    if join.file is not None and join.file.cluster != cluster:
        text = f"--config is for the cluster {join.file.cluster!r}; this member belongs to {cluster!r}"
        raise JoinError(EXIT_USAGE, text)
    own = (join.node_id, join.address)
    try:
        return joining_config(
            cluster, membership, own, join.data_dir, join.secret_file, join.file, wants_vote=join.wants_vote
        )
    except ConfigValueError as error:
        raise JoinError(EXIT_FAILED, f"the stored membership cannot be used: {error.text}") from None


async def exists(config: Config, node_id: str) -> bool:
    """Whether another node of cluster.yml says that the cluster has been founded. Asked once, without patience."""
    others = [address.api for other, address in config.nodes.items() if other != node_id]
    return any(status.founding for status in (await running(config, others)).values())


async def running(config: Config, addresses: Iterable[str]) -> dict[str, ClusterStatus]:
    """The status of this cluster's members that answer at these addresses (`host:port` of the API). No retries. Raises JoinError."""
    urls = {f"{scheme}://{api}": api for api in addresses for scheme in _schemes(config)}
    async with _peer_session(config.secret_file, config) as session:
        answers = await asyncio.gather(*(_request(session, url) for url in urls))
    status = zip(urls.values(), answers, strict=True)
    return {
        api: answer
        for api, answer in status
        if isinstance(answer, ClusterStatus) and answer.cluster == config.cluster
    }


def _schemes(config: Config) -> tuple[str, ...]:
    """How the others may be asked: in clear only where that is allowed, for the question shows the members' secret."""
    if config.tls is None:
        return ("http",)
    return ("https",) if config.tls.mode == "require" else ("https", "http")


def _known(data_dir: Path) -> _Known | None:
    try:
        raw = (data_dir / _IDENTITY).read_bytes()
    except FileNotFoundError:
        return None
    except OSError as error:
        raise JoinError(EXIT_FAILED, f"{data_dir / _IDENTITY} cannot be read: {error.strerror}") from None
    try:
        return msgspec.json.decode(raw, type=_Known)
    except ValueError as error:  # msgspec's own, or a text that is not UTF-8
        raise JoinError(EXIT_FAILED, f"{_IDENTITY} is damaged: {error}") from None


async def _fetch_membership(join: Join) -> tuple[str, ConfigurationAt]:
    """The cluster's name and its newest record, once it names this node. Raises JoinError."""
    log.info("event=joining node=%s via=%s program=%s", join.node_id, ",".join(join.servers), PROGRAM.name)
    began = progress_at = time.monotonic()
    unlisted_since: float | None = None
    async with _peer_session(join.secret_file, join.file) as session:
        while True:
            answers = await asyncio.gather(*(_request(session, url) for url in join.servers))
            newest, reasons = _newest(dict(zip(join.servers, answers, strict=True)))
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
    """The newest record of a founded cluster, and why the others gave none. Raises JoinError for two clusters."""
    bootstrapped: list[ClusterStatus] = []
    reasons: list[str] = []
    for url, status in answers.items():
        if isinstance(status, str):
            reasons.append(f"{url}: {status}")
        elif not status.founding:
            reasons.append(f"{url}: the cluster has not been bootstrapped yet")
        else:
            bootstrapped.append(status)
    if len({(node_status.cluster, node_status.founding) for node_status in bootstrapped}) > 1:
        raise JoinError(EXIT_USAGE, "the nodes of --join belong to different clusters")
    newest = max(bootstrapped, key=lambda expected: expected.configuration_index, default=None)
    return newest, "; ".join(reasons)


def _names(record: ClusterStatus, join: Join) -> bool:
    """Whether the record names this node, as it is. Raises JoinError when it names another one by its id."""
    member = {each.id: each for each in record.members}.get(join.node_id)
    if member is None:
        return False
    if (member.raft, member.api) != (join.address.raft, join.address.api):
        raise JoinError(
            EXIT_USAGE,
            f"{join.node_id} is a member at {member.raft} (peers) and {member.api} (API): start it with "
            f"--raft {member.raft} --api {member.api}, or remove it and add it again",
        )
    if member.incarnation:
        verdict = Verdict("other-disk", final=True, index=record.configuration_index)
        raise JoinError(EXIT_FAILED, why_stopped(join.node_id, verdict, had_data=False))
    return True


def _how_to_add(join: Join) -> str:
    return (
        f"the cluster has no member {join.node_id}: add it first, with deskraft cluster add {join.node_id} "
        f"--raft {join.address.raft} --api {join.address.api} --server {','.join(join.servers)}"
    )


def _membership_of(record: ClusterStatus) -> ConfigurationAt:
    entries = (
        MemberEntry(each.id, each.raft, each.api, bool(each.voter), each.incarnation or "")
        for each in record.members
    )
    configuration = Configuration(record.founding, tuple(sorted(entries, key=lambda entry: entry.id)))
    return ConfigurationAt(record.configuration_index, configuration)


def _peer_session(secret_file: Path, file: Config | None) -> aiohttp.ClientSession:
    """A session that presents the cluster secret, to get the full status. It also trusts the members' own CAs. Raises JoinError."""
    own = None if file is None or file.peer_tls is None else file.peer_tls.ca_file
    try:
        token = MemberTokens(Keyring.load(secret_file)).active
        connector = aiohttp.TCPConnector(ssl=trusting(own))
    except SecretError as error:
        raise JoinError(EXIT_USAGE, str(error)) from None
    except OSError as error:
        raise JoinError(EXIT_USAGE, f"cluster.yml: peer_tls.ca_file: {own} cannot be used: {error}") from None
    return aiohttp.ClientSession(connector=connector, headers={"Authorization": f"Bearer {token}"})


async def _request(session: aiohttp.ClientSession, url: str) -> ClusterStatus | str:
    """That node's cluster status, or the reason why it is unavailable."""
    try:
        timeout = aiohttp.ClientTimeout(total=REQUEST_SECONDS)
        async with session.get(f"{url}/api/v1/cluster", timeout=timeout, allow_redirects=False) as answer:
            if answer.status != 200:
                return f"status {answer.status}"
            body = bytearray()
            async for chunk in answer.content.iter_any():
                body += chunk
                if len(body) > MAX_ANSWER_BYTES:
                    return "this is not a Deskraft node"
            return msgspec.json.decode(body, type=ClusterStatus)
    except TimeoutError:
        return "the request timed out"
    except (aiohttp.ClientError, OSError) as error:
        return f"no connection ({type(error).__name__})"
    except (msgspec.DecodeError, UnicodeDecodeError):
        return "this is not a Deskraft node"
