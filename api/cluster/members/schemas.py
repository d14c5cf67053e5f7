"""Request bodies for cluster administration."""

from typing import Annotated

from msgspec import Meta

from deskraft.api.core.routing.bodies import MAX_NAME_CHARACTERS, Body, Name

MAX_ADDRESS_CHARACTERS = 300  # Fits the longest host name, plus IPv6 brackets and a port.


class AddMemberBody(Body, frozen=True):
    """A new member's id, and its listen addresses for peers (`raft`) and clients (`api`), as in cluster.yml."""

    id: Annotated[str, Meta(max_length=MAX_NAME_CHARACTERS, examples=["n4"])]
    raft: Annotated[str, Meta(max_length=MAX_ADDRESS_CHARACTERS, examples=["10.0.0.4:7001"])]
    api: Annotated[str, Meta(max_length=MAX_ADDRESS_CHARACTERS, examples=["10.0.0.4:8001"])]


class ReplaceBody(Body, frozen=True):
    """Identifies the member's disk to revoke. The body is optional."""

    incarnation: Annotated[
        Name | None, Meta(description="The request has no effect if the node already has a different disk.")
    ] = None


class TransferBody(Body, frozen=True):
    """Selects the member that should become the leader. The body is optional."""

    to: Annotated[
        Name | None, Meta(description="The voter to make the leader. Defaults to the most caught-up voter.")
    ] = None


class UpgradeBody(Body, frozen=True):
    """Whether to pin the cluster at its current version, even if all members run a newer release."""

    held: bool
