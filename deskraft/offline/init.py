"""`deskraft init`: creates a cluster's configuration, secret and recovery key."""

import sys
from pathlib import Path

import click

from deskraft.client.cli import context, terminal
from deskraft.offline.options import (
    read_config,
    read_recovery_key,
    with_config,
    with_recovery_key,
)
lazy from deskraft import scaffold
lazy from deskraft.node.config.cluster_file import Config
lazy from deskraft.node.config.keyring import Keyring, SecretError
lazy from deskraft.node.storage.backup_key import RecoveryKey


@click.command()
@with_config
@with_recovery_key("Reuse this recovery key, for example after a restore.")
@click.option("--another", is_flag=True, help="Add a second recovery key; each one opens later backups.")
@click.option(
    "--host",
    "hosts",
    metavar="HOST[:API_PORT[:RAFT_PORT]]",
    multiple=True,
    help="A node's name or address; give 3 or 5. [default ports: 8001, 7001]",
)
@click.option("--name", help="With --host: the name of the cluster. [default: desks]")
@click.option("--public-url", metavar="URL", help="With --host: the cluster's public address.")
@click.option(
    "--registration",
    type=click.Choice(["invitation", "domain", "closed", "open"]),
    help="Who may register; written to cluster.yml. [default: open, with a warning]",
)
@click.option(
    "--domain",
    "domains",
    metavar="DOMAIN",
    multiple=True,
    help="With --registration domain: an allowed email domain.",
)
@context.everywhere
def init(
    config_path: Path,
    key_path: Path | None,
    another: bool,
    hosts: tuple[str, ...],
    name: str | None,
    public_url: str | None,
    registration: str | None,
    domains: tuple[str, ...],
) -> None:
    """Prepare a cluster: its files, secret and recovery key.

    With --host it first writes a commented cluster.yml for these hosts, their certificates and the administrator's
    first password, and finally a folder for each host, members/ID, with all that the host needs.

    It creates the secret file if that is missing, and adds the backup key to it. The recovery key is printed once,
    on standard output, and is not stored. Backups cannot be restored without it, so keep it in two places outside the
    cluster, such as on paper and in a password manager. A plain > would empty an earlier key's file before this
    command can refuse, so redirect the output as the example does.

    \b
    Examples:
      deskraft init --host 10.0.0.1 --host 10.0.0.2 --host 10.0.0.3 --registration invitation
      deskraft init
      (umask 077; test -s recovery.key && set -o noclobber; deskraft init > recovery.key)
      deskraft init --identity recovery.key
    """
    context.require_unix()
    if (registration == "domain") != bool(domains):
        raise click.UsageError("--registration domain and --domain must be used together")
    key = RecoveryKey.generate() if key_path is None else read_recovery_key(key_path)
    if hosts:
        scaffold.write(config_path, hosts, name or "desks", public_url, registration or "", domains)
    elif name or public_url:
        raise click.UsageError("--name and --public-url require --host")
    config = read_config(config_path)
    path = config.secret_file
    try:
        backup_keys = Keyring.load(path).backup_keys if path.exists() else ()
        if backup_keys and not another:
            context.fail(
                f"{path} is already set up with a recovery key ({backup_keys[0].recipient}); nothing was changed. "
                "If that key is lost, remove the backup-key line from the file and try again. To add a second key, pass --another"
            )
        if any(backup_key.line == key.backup_key.line for backup_key in backup_keys):
            context.fail(f"{path} is already set up with this recovery key")
        if not hosts:
            _choose_registration(config_path, config, registration, domains)
        if key_path is None:
            # Show the key before installing it, so that no backup depends on a key that was never shown.
            _show(key, config.cluster)
        if not path.exists():
            Keyring.create(path)
        Keyring.add_backup_key(path, key.backup_key)
    except SecretError as error:
        context.fail(str(error))
    if hosts:
        next_steps = scaffold.write_folders(config_path, config)
    else:
        next_steps = (
            f"{path} is ready. Copy it to every node, readable only by the node's account (mode 0600). "
            "If the nodes are running, then run: deskraft cluster reload"
        )
    terminal.echo(next_steps, err=True)
    if registration is None and not (config.bootstrap and config.bootstrap.registration):
        terminal.echo(
            "Warning: on a new cluster, anyone who can reach a node can register and book every seat. To prevent that, add "
            f"`registration: invitation` to bootstrap in {config_path}, or run later: deskraft registration invitation",
            err=True,
        )


def _choose_registration(
    path: Path, config: Config, registration: str | None, domains: tuple[str, ...]
) -> None:
    if registration is None:
        return
    chosen = config.bootstrap.registration if config.bootstrap else None
    if chosen is None:
        scaffold.write_registration(path, registration, domains)
    elif (chosen.registration, set(chosen.domains)) != (registration, {domain.lower() for domain in domains}):
        context.fail(
            f"{path} already sets a different bootstrap.registration; nothing was changed. Edit it in that file"
        )


def _show(key: RecoveryKey, cluster: str) -> None:
    """Print the key in age's format, so that redirecting standard output creates the file for `--identity`."""
    recipient = str(key.backup_key.recipient)
    context.show(
        {"cluster": cluster, "recovery_key": key.text, "recipient": recipient},
        f"# recovery key of the Deskraft cluster {cluster}\n# public key: {recipient}\n{key.text}",
    )
    sys.stdout.flush()
    terminal.echo(
        "\nThis is the recovery key. It is shown only once and is not stored. Backups cannot be restored without it.\n"
        "Keep it in two places outside the cluster, such as on paper and in a password manager.",
        err=True,
    )
