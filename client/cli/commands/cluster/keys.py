"""`deskraft key …`: the keys that sign access tokens, and the data keys."""

import click

from deskraft.client.cli import context, hints, render


@click.group()
@context.everywhere
def key() -> None:
    """See and rotate the cluster's keys.

    \b
    Examples:
      deskraft key rotate
      deskraft key list
    """


@key.command("list")
@context.everywhere
def list_keys() -> None:
    """Show the signing keys and the data keys.

    \b
    Example:
      deskraft key list
    """
    keys = context.run(lambda client: client.cluster_keys(), explain=hints.advise)
    table = render.table("Id", "Kind", "Status", "Note", whole="Id")
    for signing_key in keys.signing_keys:
        age = f", for {signing_key.max_age_days} days" if signing_key.max_age_days else ""
        table.add_row(
            signing_key.id,
            signing_key.algorithm,
            signing_key.status,
            f"from {render.utc(signing_key.signs_from)} UTC{age}",
        )
    for data_key in keys.data_keys:
        table.add_row(
            data_key.id, "data", data_key.status, "" if data_key.recoverable else "no recovery key opens it"
        )
    hint = "" if keys.signing_keys else "The secret file signs access tokens. For EdDSA: deskraft key rotate"
    context.show(keys, table if keys.signing_keys or keys.data_keys else "No keys.", hint=hint)


@key.command()
@click.option(
    "--algorithm",
    type=click.Choice(("EdDSA", "HS256")),
    help="The signing algorithm. [default: unchanged; initially EdDSA]",
)
@click.option(
    "--days",
    type=click.IntRange(0, 366),
    help="Rotate the key automatically after this many days; 0: never. Initially 90.",
)
@click.option("--revoke", is_flag=True, help="After a leak: refuse tokens signed by earlier keys.")
@context.writing
def rotate(algorithm: str | None, days: int | None, revoke: bool) -> None:
    """Sign access tokens with a new key. Sessions stay valid.

    \b
    Example:
      deskraft key rotate --days 30
    """
    context.run(
        lambda client: client.rotate_signing_key(algorithm=algorithm, max_age_days=days, revoke=revoke),
        explain=hints.advise,
    )
    context.show({"rotated": True}, "A new key signs access tokens.")


@key.command()
@context.everywhere
def public() -> None:
    """Show the public keys; with --json as a JSON Web Key Set.

    \b
    Example:
      deskraft key public --json
    """
    jwks = context.run(lambda client: client.jwks())
    context.show(jwks, "\n".join(f"{jwk.kid} {jwk.x}" for jwk in jwks.keys) or "No public keys.")
