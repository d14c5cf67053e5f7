"""`deskraft cluster certs`: a private certificate authority for clusters without their own. It works on local files only."""

from collections.abc import Callable
from pathlib import Path
lazy from urllib.parse import urlsplit

import click

from deskraft.client.cli import context, terminal
from deskraft.wire.expiries import NEW_AUTHORITY_PAGE, RENEWAL_PAGE
lazy from deskraft.node.config.authority import Authority, AuthorityError, Issued
lazy from deskraft.node.config.cluster_file import Config, member_address
lazy from deskraft.node.config.yaml_source import ConfigValueError
lazy from deskraft.offline.options import read_config

DEFAULT_DAYS, MAX_DAYS = 397, 825  # Duplicated from `node.config.authority`, which is slow to import.

_LOOPBACK = ("127.0.0.1", "::1")


_with_folder = context.stacked(
    click.option(
        "--dir",
        "folder",
        type=click.Path(path_type=Path, file_okay=False),
        default=Path("certs"),
        show_default=True,
        help="The CA's folder.",
    ),
    click.option(
        "--days",
        type=click.IntRange(1, MAX_DAYS),
        default=DEFAULT_DAYS,
        show_default=True,
        help="How many days the nodes' certificates are valid.",
    ),
)


@click.group()
@context.everywhere
def certs() -> None:
    """Create node certificates with a private CA.

    For clusters that have no CA of their own. Keep its folder off the nodes: the holder of ca.key can impersonate
    any of them.

    \b
    Examples:
      deskraft cluster certs init
      deskraft cluster certs renew
    """


@certs.command("init")
@context.config_option(help="The configuration whose nodes get certificates.")
@_with_folder
@context.everywhere
def init(config_path: Path, folder: Path, days: int) -> None:
    """Create a CA and the nodes' certificates.

    Each node in cluster.yml gets a certificate for the hosts in its addresses, valid for both tls and peer_tls.
    A folder with ca.key is refused. A ca.pem without its key is kept as ca.pem.old-NUMBER.

    \b
    Example:
      deskraft cluster certs init --config cluster.yml --dir certs
    """
    context.require_unix()
    config = read_config(config_path)

    def make() -> list[Issued]:
        authority = Authority.create(folder, config.cluster)
        if earlier := authority.earlier_certificate:
            terminal.echo(
                f"Warning: {folder} had a CA without its ca.key. That CA's certificate is kept as {earlier}. "
                "Running nodes do not trust the new CA. To return to the earlier one, copy that file to "
                f"{folder / 'ca.pem'}, put its ca.key back, and run: deskraft cluster certs renew",
                err=True,
            )
        return [authority.issue(node_id, hosts_of(config, node_id), days) for node_id in config.nodes]

    _show(
        _done(make),
        f"Keep {folder / 'ca.key'} away from the nodes. Copy ca.pem and a node's own two files to each machine, and add to cluster.yml:",
        f'  peer_tls: {{cert_file: "{folder}/{{id}}.pem", key_file: "{folder}/{{id}}.key", ca_file: {folder}/ca.pem, mode: accept}}',
        f'  tls: {{cert_file: "{folder}/{{id}}.pem", key_file: "{folder}/{{id}}.key", mode: accept}}',
        "Restart the nodes one at a time. Then set mode: require and run: deskraft cluster reload",
    )


@certs.command()
@click.argument("node_id", metavar="ID")
@click.option(
    "--host",
    "hosts",
    multiple=True,
    required=True,
    help="A host name or IP address of the node. Can be repeated.",
)
@_with_folder
@context.everywhere
def issue(node_id: str, hosts: tuple[str, ...], folder: Path, days: int) -> None:
    """Issue a certificate for a new node, or for other hosts.

    \b
    Example:
      deskraft cluster certs issue n4 --host 10.0.0.4 --host n4.example.org
    """
    context.require_unix()
    try:
        for host in hosts:
            bracketed = f"[{host}]" if ":" in host else host
            member_address(node_id, f"{bracketed}:1", f"{bracketed}:2")
    except ConfigValueError as error:
        raise click.UsageError(error.text) from None
    _show(_issued_by(folder, lambda authority: [authority.issue(node_id, hosts, days)]))


@certs.command()
@click.argument("node_ids", metavar="[ID]...", nargs=-1)
@_with_folder
@context.everywhere
def renew(node_ids: tuple[str, ...], folder: Path, days: int) -> None:
    """Issue new certificates and keys for the same hosts.

    Renews the named nodes, or by default all nodes that have a certificate of this CA. It needs ca.key in the
    CA's folder. Copy the files to the machines, then run deskraft cluster reload; no restart is needed. No
    certificate outlasts the CA, which is valid for ten years.

    \b
    Examples:
      deskraft cluster certs renew
      deskraft cluster certs renew n2 --days 90
    """
    context.require_unix()

    def make(authority: Authority) -> list[Issued]:
        return [authority.renew(node_id, days) for node_id in node_ids or _own_node_ids(authority)]

    _show(
        _issued_by(folder, make),
        "Copy them to the nodes, then run deskraft cluster reload.",
        f"If the old ones have expired, follow {RENEWAL_PAGE}",
    )


def _own_node_ids(authority: Authority) -> list[str]:
    """Return the ids of the CA's own certificates, and name the folder's other ones on standard error."""
    node_ids = []
    for node_id in authority.node_ids():
        if authority.is_foreign(node_id):
            terminal.echo(
                f"{authority.folder / node_id}.pem is not renewed, because another CA issued it.", err=True
            )
        else:
            node_ids.append(node_id)
    return node_ids


def _issued_by(folder: Path, make: Callable[[Authority], list[Issued]]) -> list[Issued]:
    """Issue certificates with the CA in `folder`, and warn if the CA's own end has cut them short."""
    authority = _done(lambda: Authority.open(folder))
    made = _done(lambda: make(authority))
    if any(certificate.ends_at == authority.ends_at for certificate in made):
        terminal.echo(
            f"Warning: the CA in {folder} expires on {authority.ends_at:%Y-%m-%d %H:%M} UTC, and these "
            f"certificates with it. Replace the CA before then: {NEW_AUTHORITY_PAGE}",
            err=True,
        )
    return made


def _done[T](make: Callable[[], T]) -> T:
    try:
        return make()
    except AuthorityError as error:
        context.fail(str(error))


def hosts_of(config: Config, node_id: str) -> list[str]:
    """Return the host names and addresses at which peers and clients reach the node."""
    node = config.nodes[node_id]
    hosts = [node.raft_host, node.api_host]
    hosts += [urlsplit(url).hostname or "" for url in (node.url, config.web.public_url) if url]
    return [*hosts, *(["localhost"] if node.api_host in _LOOPBACK else [])]


def _show(made: list[Issued], *then: str) -> None:
    certificates = [
        {
            "id": certificate.node_id,
            "hosts": certificate.hosts,
            "ends_at": certificate.ends_at,
            "cert_file": str(certificate.cert_file),
            "key_file": str(certificate.key_file),
        }
        for certificate in made
    ]
    lines = [
        f"{certificate.cert_file}, until {certificate.ends_at:%Y-%m-%d}: {', '.join(certificate.hosts)}"
        for certificate in made
    ]
    context.show({"certificates": certificates}, *lines, *then)
