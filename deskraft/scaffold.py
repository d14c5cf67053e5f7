"""The files that `deskraft init --host` writes for a new cluster: a commented cluster.yml, certificates, the administrator's
first password, and a folder for each host.
"""

import json
import re
import secrets
import tempfile
from collections.abc import Iterator, Sequence
from pathlib import Path
from string import Template

from deskraft.certs import hosts_of
from deskraft.client.cli import context, terminal
from deskraft.client.cli.commands.cluster.addresses import API_PORT, RAFT_PORT, split_host
from deskraft.client.cli.commands.cluster.joining import FolderError
from deskraft.client.private_files import write_private
from deskraft.member_folder import HOW_TO_START, MemberFolder, list_addresses
from deskraft.node.config import placeholder
from deskraft.node.config.authority import DEFAULT_DAYS, Authority, AuthorityError
from deskraft.node.config.cluster_file import Config, ConfigError, joined, load_config
from deskraft.operating_system import keeps_permissions, no_permissions_text, shell_word
from deskraft.wire.expiries import RENEWAL_PAGE

_TEMPLATE = Template("""\
# The same file goes to every host. Relative paths count from its folder. All keys: docs/reference/configuration.md.
cluster: $name  # cannot be changed later

# The first nodes; change them later with `deskraft cluster add`, `remove` and `move`, run in this folder.
# raft is for the other nodes, api for clients. Behind NAT add bind: {raft: "0.0.0.0:7001", api: "0.0.0.0:8001"}.
nodes:
$nodes

data_dir: /var/lib/deskraft  # each node uses data_dir/<id>
secret_file: secret          # authenticates nodes and signs tokens

# {id} is the id of the node. Browsers do not trust the private authority: use a proxy, or a public certificate for tls.
tls: {cert_file: "certs/{id}.pem", key_file: "certs/{id}.key"}
peer_tls: {cert_file: "certs/{id}.pem", key_file: "certs/{id}.key", ca_file: certs/ca.pem}

# The public address, and the proxies whose X-Forwarded-For is trusted.
$public_url
# trusted_proxies: [10.0.0.10]

# Applied once, at the first start. The space is a placeholder: the setup guide on the page replaces it.
bootstrap:
  admin: {login: admin, password_env: DESKRAFT_ADMIN_PASSWORD}
  spaces:
    - id: $space_id
      name: $space_name
      timezone: UTC  # an IANA name, such as Europe/Berlin
      opens: "08:00"
      closes: "22:00"
      slot_minutes: 60
      seats: [$seats]
""")


def write(
    path: Path,
    hosts: Sequence[str],
    name: str,
    public_url: str | None,
    registration: str = "",
    domains: Sequence[str] = (),
) -> None:
    """Write cluster.yml to `path`, with `certs` and `environment` beside it.

    Exits with status 2, before changing anything, if the input is invalid or one of the files already exists.
    """
    certs, environment = path.parent / "certs", path.parent / "environment"
    for target in (path, certs, environment, path.parent / "secret"):
        if target.exists():
            context.fail(f"{target} already exists, and nothing was changed: --host needs a new folder")
    text = _text(hosts, name, public_url)
    if registration:
        text = _with_registration(text, registration, domains)
    try:
        with tempfile.TemporaryDirectory(prefix="deskraft-") as folder:
            draft = Path(folder) / path.name
            draft.write_text(text, encoding="utf-8")
            config = load_config(draft)
        authority = Authority.create(certs, config.cluster)
        issued = [
            authority.issue(node_id, hosts_of(config, node_id), DEFAULT_DAYS) for node_id in config.nodes
        ]
        write_private(environment, f"DESKRAFT_ADMIN_PASSWORD={secrets.token_urlsafe(18)}\n".encode())
        path.write_text(text, encoding="utf-8")
    except ConfigError as error:
        context.fail(f"these options would produce an invalid {error}")
    except (AuthorityError, OSError) as error:
        context.fail(str(error))
    terminal.echo(
        f"Wrote {path} for {', '.join(config.nodes)}. The administrator's password is in {environment}.\n"
        f"Keep {certs / 'ca.key'} away from the hosts.\n"
        f"The nodes' certificates expire on {issued[0].ends_at:%Y-%m-%d}, and the cluster then stops serving. "
        f"Put their renewal in your calendar: {RENEWAL_PAGE}",
        err=True,
    )


def write_folders(path: Path, config: Config) -> str:
    """Write the folders of a new cluster's members beside cluster.yml, and return the operator's next steps."""
    parent = path.parent / "members"
    try:
        folders = [MemberFolder(path, None, node_id, config.cluster, {}) for node_id in config.nodes]
        list_addresses(parent, config)
        for folder in folders:
            folder.write_initial()
    except (FolderError, OSError) as error:
        if not keeps_permissions(path.parent):
            return (
                f"No folders were written for the hosts, because {no_permissions_text(path.parent)}.\n"
                "Run this command again in a new folder in your Linux home folder, and use the files and the "
                "recovery key that it gives there. "
                f"Delete {path.name}, certs, environment and secret from the drive."
            )
        return (
            f"No folders were written for the hosts ({error}). Each host needs {path.name}, environment, secret, "
            f"ca.pem, and its own certificate and key.\n{_first_status(path, config)}"
        )
    return (
        f"Wrote {', '.join(str(parent / node_id) for node_id in config.nodes)}, which hold secrets. "
        f"If you edit {path.name}, copy it into each of them.\n{HOW_TO_START}\n"
        "The first start needs the variable in the file environment. The systemd unit reads it; "
        "in a shell, run first: export $(cat environment)\n"
        f"{_first_status(path, config)}\n"
        "Then open the page and log in as admin: a guide sets up your office."
    )


def _first_status(path: Path, config: Config) -> str:
    """Return the shell lines that point the command line at the new cluster."""
    servers = ",".join(f"https://{address.api}" for address in config.nodes.values())
    return (
        "When the nodes run, check them from here:\n"
        f"  export {context.SERVER_ENV}={shell_word(servers)}\n"
        f"  export SSL_CERT_FILE={shell_word(path.parent.resolve() / 'certs' / 'ca.pem')}\n"
        "  deskraft cluster status"
    )


def write_registration(path: Path, registration: str, domains: Sequence[str]) -> None:
    """Add the registration mode to an existing cluster.yml, keeping its comments. Exit with status 2, changing nothing, if that fails."""
    try:
        text = _with_registration(path.read_text(encoding="utf-8"), registration, domains)
        with tempfile.NamedTemporaryFile("w", encoding="utf-8", dir=path.parent, suffix=".yml") as draft:
            draft.write(text)
            draft.flush()
            load_config(Path(draft.name))
        path.write_text(text, encoding="utf-8")
    except ConfigError as error:
        context.fail(f"these options would produce an invalid {error}")
    except OSError as error:
        context.fail(str(error))
    terminal.echo(f"Wrote the registration rule to {path}. Copy that file to every node.", err=True)


def _with_registration(text: str, registration: str, domains: Sequence[str]) -> str:
    header = re.search(r"^bootstrap:[ \t]*(?:#.*)?\n(?=(?:[ \t]*(?:#.*)?\n)*( +))", text, re.MULTILINE)
    if header is None:
        context.fail(
            f"cannot edit this cluster.yml: add registration: {registration} to its bootstrap by hand"
        )
    lines = f"{header[1]}registration: {registration}  # change it later with `deskraft registration`\n"
    if domains:
        lines += f"{header[1]}registration_domains: {json.dumps(list(domains))}\n"
    return text[: header.end()] + lines + text[header.end() :]


def _node_lines(hosts: Sequence[str]) -> Iterator[str]:
    """Yield an entry of `nodes` for each `HOST[:API_PORT[:RAFT_PORT]]`. Members on one host get consecutive default Raft ports."""
    earlier: list[str] = []
    for number, text in enumerate(hosts, start=1):
        host, api_port, raft_port = split_host(text)
        ports = (raft_port or RAFT_PORT + earlier.count(host), api_port or API_PORT)
        earlier.append(host)
        # A JSON string is also a valid YAML string.
        raft, api = (json.dumps(joined(host, int(port))) for port in ports)
        yield f"  n{number}: {{raft: {raft}, api: {api}}}"


def _text(hosts: Sequence[str], name: str, public_url: str | None) -> str:
    return _TEMPLATE.substitute(
        name=json.dumps(name),
        space_id=placeholder.ID,
        space_name=placeholder.NAME,
        seats=", ".join(placeholder.SEAT_IDS),
        nodes="\n".join(_node_lines(hosts)),
        public_url=f"public_url: {json.dumps(public_url, ensure_ascii=False)}"
        if public_url
        else "# public_url: https://desks.example.org",
    )
